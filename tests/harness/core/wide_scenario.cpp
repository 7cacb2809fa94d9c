// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/core/wide_scenario.hpp"

#include <algorithm>

namespace quorate::testing {

namespace {

duration draw_milliseconds(prng& random, std::uint64_t least, std::uint64_t most) {
  return std::chrono::milliseconds(random.between(least, most));
}

void draw_wide_faults(scenario& s, std::size_t nodes, prng& random) {
  const auto longest = s.network.distances.longest_round_trip();
  const auto longest_ms = static_cast<std::uint64_t>(longest / 1ms);
  const auto when = [&] {
    const auto span = static_cast<std::uint64_t>(s.faults_for.count());
    return time_point{static_cast<std::int64_t>(random.between(span / 3, span))};
  };
  const auto some_node = [&] { return node_id{static_cast<std::uint32_t>(random.between(1, nodes))}; };
  for (auto left = random.below(4); left > 0; --left)
    s.faults.push_back(
        {when(), {}, fault_kind::reroute, {some_node(), some_node()}, random.below(longest_ms + 1)});
  for (auto left = random.below(3); left > 0; --left)
    s.faults.push_back(
        {when(), draw_milliseconds(random, 5, 400), fault_kind::clock_stands, {some_node()}, 0});
  // Its lane is revoked and the others write above its next slot, which tests the bound of a read.
  for (auto left = random.between(1, 3); left > 0; --left) {
    const auto at = when();
    const auto lasts = 4 * longest + draw_milliseconds(random, 40, 250);
    const auto node = some_node();
    s.faults.push_back({at, lasts, random.chance(70) ? fault_kind::cut_off : fault_kind::one_way, {node}, 0});
    if (s.faults.back().kind == fault_kind::one_way)
      s.faults.back().nodes.push_back(some_node());
    if (random.chance(50))
      s.faults.push_back({at, lasts * 3 / 4, fault_kind::clock_stands, {node}, 0});
    else
      s.faults.push_back({at + lasts / 8, {}, fault_kind::clock, {some_node()}, random.between(50, 500)});
  }
}

}  // namespace

scenario calm_wide_scenario(const delay_matrix& distances, int per_second, time_point until) {
  scenario s;
  s.seed = 1;
  s.members = distances.sites();
  s.faults_for = until;
  s.settle = 2 * distances.longest_round_trip();
  s.network.distances = distances;
  s.network.delay_min = s.network.delay_max = 20us;
  s.network.reorder = false;
  s.sync_min = s.sync_max = 200us;
  s.clients.operations_max = s.clients.window = 1'000'000;
  s.clients.think_max = duration{1s} / per_second;
  s.clients.timeout_min = s.clients.timeout_max = 5s;
  s.clients.reads = 50;
  s.clients.local_reads = 0;
  return s;
}

void draw_wide(scenario& s) {
  prng random{s.seed * 31 + s.members + 17'011};
  const auto nodes = s.members + s.spares + s.observers;
  // Around 10 ms, some members are wide and others are not.
  const auto longest = random.chance(25)  ? draw_milliseconds(random, 6, 16)
                       : random.chance(5) ? draw_milliseconds(random, 100, 300)
                                          : draw_milliseconds(random, 16, 60);
  s.network.distances = delay_matrix::random(nodes, longest, random.chance(50), random);
  s.network.jitter = random.chance(50) ? static_cast<double>(random.between(1, 50)) : 0;
  s.clock_drift = random.chance(50) ? static_cast<double>(random.between(1, 50)) : 0;
  if (random.chance(25))
    s.options["pace"] = random.chance(80) ? "on" : "off";
  // A slow catch-up gives a barrier with too low a target the time to be reached.
  if (random.chance(40))
    s.memory.set("learner.answer_batches_max", random.between(1, 3));

  const auto span = std::min<duration>(s.faults_for, draw_milliseconds(random, 900, 1'500)) + 6 * longest;
  std::erase_if(s.faults, [](const fault& f) { return f.kind == fault_kind::flood && f.amount > 1'000; });
  // Scaled, so that the faults keep their order and their overlaps.
  const auto scale = static_cast<double>(span.count()) / static_cast<double>(s.faults_for.count());
  for (auto& f : s.faults) {
    f.at = std::chrono::duration_cast<duration>(f.at * scale);
    f.lasts = std::chrono::duration_cast<duration>(f.lasts * scale);
  }
  s.faults_for = span;
  draw_wide_faults(s, nodes, random);
  std::ranges::stable_sort(s.faults, {}, &fault::at);

  s.clients.reads = static_cast<double>(random.between(20, 60));
  s.clients.value_bytes_max = std::min<std::uint64_t>(s.clients.value_bytes_max, 4'000);
  // The operations are spread over the whole time of faults.
  s.clients.operations_max = random.between(30, 60) * s.clients.burst;
  s.clients.think_max = span / 25;
  s.clients.window += 8;
  s.clients.timeout_max += 4 * longest;
  // A node that has missed its removal needs longer to find out.
  const auto removes = std::ranges::count(s.faults, fault_kind::set_members, &fault::kind) > 0;
  s.settle = (removes ? s.settle : 1s) + 8 * longest;
  s.answer_within += 2s + 40 * longest;
  s.converge_within += 40 * longest;
  // A server of a state copy that gives up within a round trip never sees the second request.
  const auto idle_min = static_cast<std::uint64_t>(4 * (longest + 2 * s.network.delay_max) / 1ms);
  if (s.memory.of("sync.serving_idle_max_ms", idle_min) < idle_min)
    s.memory.set("sync.serving_idle_max_ms", idle_min);
  allow_for_state_copies(s, longest + 2 * s.network.delay_max);
}

}  // namespace quorate::testing
