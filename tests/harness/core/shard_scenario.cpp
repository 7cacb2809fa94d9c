// SPDX-License-Identifier: BSD-3-Clause
// Draws the keyspaces of a scenario, and what happens to them.
#include "protocols/registry.hpp"
#include "tests/harness/core/scenario.hpp"

#include <algorithm>
#include <utility>

namespace quorate::testing {

namespace {

class shard_draw {
public:
  explicit shard_draw(scenario& s) : s_(s), random_(s.seed * 31 + s.members + 17'011) {}

  /// \pre three members and no keyspaces
  void draw_short() {
    s_.observers = random_.chance(80) ? 1 : 2;
    set_span(span_ms(1'200, 1'600));
    for (auto& f : s_.faults)
      f.lasts /= 3;
    limit_load(8, 12);
    draw_settings();
    s_.shards.sleep_after = span_ms(250, 350);
    draw_keyspace("first", 2);
    if (s_.observers == 2)
      add(fault_kind::join, node_id{5});
    if (s_.keyspaces.front().replicas == 3 && random_.chance(25)) {
      const auto node = any_node();
      const auto at = add(fault_kind::kill, node).at;
      add(fault_kind::remove_node, node).at = std::min(at + span_ms(0, 300), s_.faults_for - 1ms);
    } else {
      draw_resizing(500);
      // The first change is to any number from 1 to 4 but the current one.
      s_.faults[s_.faults.size() - 2].amount = (s_.keyspaces.front().replicas + random_.below(3)) % 4 + 1;
      draw_operator(random_.below(2));
    }
    std::ranges::stable_sort(s_.faults, {}, &fault::at);
  }

  void draw() {
    const std::size_t least = s_.members < 3 ? 3 - s_.members : 0;
    s_.observers = least + (s_.members > 4 ? random_.below(2) : random_.between(1, 3));
    set_span(std::min<duration>(s_.faults_for, 2s) + span_ms(1'500, 2'500));
    limit_load(15, 40);
    draw_settings();
    if (s_.keyspaces.empty())
      draw_keyspaces();
    for (auto place = s_.members + least + 1; place <= nodes(); ++place)
      if (random_.chance(70))
        add(fault_kind::join, node_id{static_cast<std::uint32_t>(place)});
    if (random_.chance(25))
      draw_loss();
    else
      draw_operator(random_.between(1, 4));
    if (random_.chance(15))
      add(fault_kind::set_protocol, node_id{1}).amount = random_.below(all_protocols().size());
    std::ranges::stable_sort(s_.faults, {}, &fault::at);
  }

private:
  [[nodiscard]] std::size_t nodes() const { return s_.members + s_.observers; }
  duration span_ms(std::uint64_t least, std::uint64_t most) {
    return std::chrono::milliseconds(random_.between(least, most));
  }
  node_id any_node() { return node_id{static_cast<std::uint32_t>(random_.between(1, nodes()))}; }

  /// Adds a fault at a time when the keyspaces usually exist.
  fault& add(fault_kind kind, node_id node) {
    const duration first = 600ms;
    const auto at =
        first + duration{random_.below(static_cast<std::uint64_t>((s_.faults_for - first).count()))};
    return s_.faults.emplace_back(fault{at, {}, kind, {node}, 0});
  }
  fault& add_for_keyspace(fault_kind kind) {
    auto& added = add(kind, node_id{1});
    added.keyspace = s_.keyspaces[random_.below(s_.keyspaces.size())].name;
    return added;
  }

  void set_span(duration faults_for) {
    s_.sessions.open_max += s_.observers;
    s_.settle = 1s;
    s_.converge_within = 20s;
    spread_faults(std::exchange(s_.faults_for, faults_for));
  }

  void spread_faults(duration span_before) {
    std::erase_if(s_.faults, [](const fault& f) { return f.kind == fault_kind::flood && f.amount > 20; });
    const auto stretch =
        static_cast<double>((s_.faults_for - 300ms).count()) / static_cast<double>(span_before.count());
    for (auto& f : s_.faults) {
      f.at = 300ms + duration{static_cast<std::int64_t>(static_cast<double>(f.at.count()) * stretch)};
      const auto hits_all =
          f.nodes.size() == s_.members && (s_.members > 2 || f.kind == fault_kind::blackout);
      if (hits_all && random_.chance(70))
        while (f.nodes.size() < nodes())
          f.nodes.emplace_back(static_cast<std::uint32_t>(f.nodes.size() + 1));
      const auto shift = random_.below(nodes());
      for (auto& node : f.nodes)
        node = node_id{static_cast<std::uint32_t>((node.value - 1 + shift) % nodes() + 1)};
    }
  }

  /// Many groups make a run expensive, so clients do little, but during all of it.
  void limit_load(std::uint64_t operations_min, std::uint64_t operations_max) {
    auto& clients = s_.clients;
    clients.operations_max = std::clamp(clients.operations_max, operations_min, operations_max);
    clients.burst = std::min<std::uint64_t>(clients.burst, 4);
    clients.value_bytes_max = std::min<std::uint64_t>(clients.value_bytes_max, 200);
    clients.think_max = s_.faults_for * static_cast<std::int64_t>(clients.burst + 1) /
                        static_cast<std::int64_t>(clients.operations_max);
    // Longer pauses let shards fall asleep between requests.
    if (random_.chance(25))
      clients.think_max *= 4;
    if (const auto beat = s_.options.find("heartbeat_ms");
        beat != s_.options.end() && std::stoi(beat->second) < 20)
      s_.options.clear();
  }

  void draw_settings() {
    auto& shards = s_.shards;
    shards.sleep_after = span_ms(250, 700);
    shards.rules_valid_for = span_ms(300, 1'000);
    shards.give_up_after = span_ms(300, 2'000);
    shards.zones = random_.chance(25) ? random_.between(2, 3) : 0;
    shards.routers = nodes() > 4 && random_.chance(15) ? 1 : 0;
    shards.crashes_in_moves = random_.chance(35) ? static_cast<double>(random_.between(10, 50)) : 0;
    if (random_.chance(30))
      shards.map_delay_max = span_ms(10, 1'500);
    if (random_.chance(15))
      shards.move_bytes = random_.between(10'000, 100'000);
    if (random_.chance(30))
      s_.timings.replace_after = span_ms(300, 1'500);
    if (random_.chance(12))
      s_.users = 2;
    if (random_.chance(25))
      s_.subscribers = std::max<std::uint64_t>(s_.subscribers, 1);
  }

  void draw_keyspaces() {
    const auto count = random_.chance(20) ? 2 : 1;
    for (auto i = 0; i < count; ++i)
      draw_keyspace(i == 0 ? "first" : "second", count == 1 ? 3 : 2);
  }

  void draw_keyspace(std::string name, std::uint64_t shards_max) {
    keyspace_spec& k = s_.keyspaces.emplace_back();
    k.name = std::move(name);
    k.shards = static_cast<std::uint32_t>(random_.between(1, shards_max));
    k.replicas = static_cast<std::uint32_t>(random_.chance(70) ? 3 : random_.between(1, 2));
    k.machine = random_.chance(75) ? "key_value" : "append_log";
    if (random_.chance(20))
      k.protocol = all_protocols()[random_.below(all_protocols().size())].name;
  }

  /// A node is lost. It stays in the map, is replaced after `replace_after`, or is removed by the operator.
  void draw_loss() {
    const auto node = any_node();
    const auto at = add(fault_kind::kill, node).at;
    if (random_.chance(50))
      add(fault_kind::remove_node, node).at = std::min(at + span_ms(0, 1'000), s_.faults_for - 1ms);
    if (random_.chance(40))
      add_for_keyspace(fault_kind::set_shard_protocol).amount = random_.below(all_protocols().size());
  }

  /// Two changes of the number of replicas. Down and up again returns replicas to nodes that have erased
  /// them.
  void draw_resizing(std::uint64_t pause_max_ms) {
    auto back = add_for_keyspace(fault_kind::set_replicas);
    s_.faults.back().amount = random_.between(1, 4);
    back.at += random_.chance(40) ? span_ms(1, 150) : span_ms(150, pause_max_ms);
    back.amount = random_.between(2, 4);
    s_.faults.push_back(std::move(back));
  }

  void draw_operator(std::uint64_t requests) {
    for (auto left = requests; left > 0; --left) {
      const auto what = random_.below(10);
      if (what < 5) {
        draw_resizing(1'200);
      } else if (what < 7) {
        add(fault_kind::remove_node, any_node());
      } else if (what < 9) {
        add_for_keyspace(fault_kind::set_shard_protocol).amount = random_.below(all_protocols().size());
      } else {
        const auto again = random_.chance(75) ? span_ms(1, 300) : duration{};
        add_for_keyspace(fault_kind::drop_keyspace).lasts = again;
      }
    }
  }

  scenario& s_;
  prng random_;
};

}  // namespace

void draw_shard_changes(scenario& s) {
  shard_draw{s}.draw();
}

void draw_splits(scenario& s) {
  prng random{s.seed * 41 + 29'003};
  const auto up_to = [&](duration most) {
    return duration{random.below(static_cast<std::uint64_t>(most.count()))};
  };
  const auto add = [&](duration at, fault_kind kind, const keyspace_spec& keyspace, std::uint64_t shards) {
    s.faults.push_back({std::min(at, s.faults_for - 1ms), {}, kind, {node_id{1}}, shards, keyspace.name});
  };
  for (const auto& keyspace : s.keyspaces) {
    const auto at = 500ms + up_to(s.faults_for / 2);
    const auto shards = std::uint64_t{keyspace.shards} * (keyspace.shards == 1 && random.chance(40) ? 4 : 2);
    add(at, fault_kind::split_keyspace, keyspace, shards);
    if (!random.chance(30))
      continue;
    const auto cancelled_at = at + up_to(random.chance(50) ? 20ms : 300ms);
    add(cancelled_at, fault_kind::cancel_split, keyspace, 0);
    if (random.chance(70))
      add(cancelled_at + up_to(300ms), fault_kind::split_keyspace, keyspace, shards);
  }
  std::ranges::stable_sort(s.faults, {}, &fault::at);
  s.shards.keep_parents_for = s.clients.timeout_max + 1s;
  s.converge_within += 20s;
  if (random.chance(40))
    s.subscribers = std::max<std::uint64_t>(s.subscribers, 1);
}

bool has_splits(const scenario& s) {
  return std::ranges::count(s.faults, fault_kind::split_keyspace, &fault::kind) > 0;
}

scenario short_shard_scenario(std::uint64_t seed, std::string_view protocol) {
  auto s = scenario::from_seed(seed, 3, protocol);
  shard_draw{s}.draw_short();
  return s;
}

}  // namespace quorate::testing
