// SPDX-License-Identifier: BSD-3-Clause
// failover: what the clients of two nodes notice when something happens to the third one.
//
//   failover --systems=paxos,raft --disturbances=kill,freeze,cut,slow_cpu,slow_disk,leave,join,replace,protocol --runs=10 --clients=8
//   --bytes=100 --freeze-seconds=10 --memory-minutes=10 --output=DIR [--metrics] [--apart] [--smoke]
//
// Three processes in network namespaces of their own, `clients` clients on each. The victim is the leader, or
// else each node in turn. Each run is compared with an undisturbed one of the same length before
// it. With --metrics the gaps are compared with what the nodes say of them, a minute longer each run. With --memory-minutes only this: full load while one node is frozen. Writes failover.md and failover.svg.
// With --apart the victim has a core to itself, and all else shares another: what it computes is not taken from the others.

#include "tests/bench/parts/disturbance.hpp"
#include "tests/bench/parts/endurance.hpp"
#include "tests/bench/parts/picture.hpp"
#include "tests/bench/parts/scratch.hpp"
#include "tests/bench/parts/words.hpp"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

namespace {

using namespace quorate::bench;
using quorate::testing::private_network;
using std::chrono::milliseconds;

struct plan {
  std::vector<std::string> systems;
  std::vector<disturbance> what;
  bool smoke = false;
  std::size_t runs = 10;
  std::size_t clients = 8;  ///< on each node
  std::size_t bytes = 100;
  bool metrics = false;        ///< compares the gaps with what the nodes say of them
  std::vector<int> cores;      ///< with --apart: of all others, and of the victim
  milliseconds lead{2'000};    ///< before it happens
  milliseconds settle{1'000};  ///< after it, before throughput is measured
  milliseconds away{5'000};    ///< how long it lasts
  milliseconds frozen{10'000};
  milliseconds tail{2'000};  ///< after it is over
  /// Before a cluster of two is measured: a young one does not shorten its log yet.
  milliseconds grow_up{20'000};
  milliseconds beside{3'000};  ///< it is measured before and after each run: the machine's speed drifts

  [[nodiscard]] milliseconds lasts(disturbance d) const { return d == disturbance::freeze ? frozen : away; }
};

/// A cluster with what it runs in.
struct context {
  const plan& settings;
  private_network* network;  ///< null: loopback
  const scratch own;

  [[nodiscard]] std::string control(std::size_t n) const { return own.path() / ("slow" + std::to_string(n)); }
  [[nodiscard]] std::unique_ptr<subject> make(const std::string& system, std::size_t nodes, bool slowable,
                                              std::size_t hosts_before = 0) const {
    subject_plan p{.system = system, .nodes = nodes};
    p.places.resize(nodes);
    for (std::size_t n = 1; n <= nodes; ++n) {
      auto& place = p.places[n - 1];
      if (network != nullptr) {
        place.host = network->host(hosts_before + n);
        place.context.network = network->descriptor(hosts_before + n);
      }
      if (slowable)
        make_slowable(place, control(n));
    }
    return make_subject(p);
  }
};

struct run {
  std::size_t victim = 0;
  nanoseconds quiet_gap{};  ///< the longest time without an acknowledgement of either other node, undisturbed
  nanoseconds gap{};
  std::optional<nanoseconds> told_gap;  ///< the longest, with the undisturbed one, as the other nodes say
  nanoseconds gap_after{};              ///< of it, once the disturbance is over
  nanoseconds gap_of_both{};            ///< the longest time without an acknowledgement of any of them
  double per_second = 0;                ///< of the other two, after `settle` and while it lasts
  double all_per_second = 0;            ///< with the victim's
  double quiet_per_second = 0;          ///< of the other two, undisturbed
  double two_per_second = 0;            ///< of a cluster of two nodes with as many clients on each
  nanoseconds quiet_p50{};
  nanoseconds p50{};
  load_results seen;  ///< for the picture
  steady::time_point happened;
};

std::vector<int> usable_cores() {
  cpu_set_t set{};
  ::sched_getaffinity(0, sizeof set, &set);
  std::vector<int> cores;
  for (int core = 0; core < CPU_SETSIZE; ++core)
    if (CPU_ISSET(core, &set))
      cores.push_back(core);
  return cores;
}

/// All its threads, and what they start from now on.
void pin(pid_t process, int core) {
  cpu_set_t set{};
  CPU_SET(core, &set);
  std::error_code gone;
  for (const auto& task :
       std::filesystem::directory_iterator{"/proc/" + std::to_string(process) + "/task", gone})
    ::sched_setaffinity(std::stoi(task.path().filename()), sizeof set, &set);
}

nanoseconds longest_gap(const load_results& seen, const std::vector<std::uint32_t>& nodes,
                        milliseconds skip) {
  nanoseconds longest{};
  for (const auto node : nodes)
    longest = std::max(longest, seen.longest_gap({node}, seen.start + skip, seen.end));
  return longest;
}

/// The victim is back and has executed what the others have.
bool whole_again(subject& cluster) {
  if (!cluster.start())
    return false;
  const auto deadline = steady::now() + std::chrono::seconds{30};
  for (;;) {
    std::uint64_t least = UINT64_MAX;
    std::uint64_t most = 0;
    for (std::size_t n = 1; n <= cluster.size(); ++n) {
      const auto applied = cluster.applied(n).value_or(0);
      least = std::min(least, applied);
      most = std::max(most, applied);
    }
    if (least > 0 && most - least < 100)
      return true;
    if (steady::now() > deadline)
      return false;
    std::this_thread::sleep_for(milliseconds{100});
  }
}

run measure(const context& around, subject& cluster, subject& two, disturbance what, std::size_t victim) {
  const auto& p = around.settings;
  run r;
  r.victim = victim;
  std::vector<std::uint32_t> others;
  for (std::uint32_t node = 0; node < cluster.size(); ++node)
    if (node + 1 != victim)
      others.push_back(node);
  const auto load = cluster.load(p.clients * cluster.size(), p.bytes);
  const auto length = p.lead + p.lasts(what) + (what == disturbance::kill ? milliseconds{0} : p.tail);
  const auto skip = p.lead / 4;  // connections are made, caches are cold
  for (std::size_t n = 1; !p.cores.empty() && n <= cluster.size(); ++n)
    pin(cluster.id(n), n == victim ? p.cores.back() : p.cores.front());
  disturber::prepare(cluster, what, victim);
  const auto quiet = run_load(load, length);
  r.quiet_gap = longest_gap(quiet, others, skip);
  const auto undisturbed = quiet.between(quiet.start + skip, quiet.end, others);
  r.quiet_p50 = undisturbed.p50;
  r.quiet_per_second = undisturbed.per_second;
  const auto rate_of_two = [&] {
    const auto seen = run_load(two.load(2 * p.clients, p.bytes), p.beside);
    return seen.between(seen.start + p.beside / 10, seen.end).per_second;
  };
  const auto two_before = rate_of_two();

  http_load disturbed{load};
  std::this_thread::sleep_for(p.lead);
  {
    r.happened = steady::now();
    const disturber d{cluster, around.network, what, victim, around.control(victim)};
    std::this_thread::sleep_for(p.lasts(what));
  }
  const auto over = steady::now();
  if (what != disturbance::kill)
    std::this_thread::sleep_for(p.tail);
  r.seen = disturbed.stop(milliseconds{1'000});
  r.gap = longest_gap(r.seen, others, skip);
  for (const auto node : others)
    r.gap_after = std::max(r.gap_after, r.seen.longest_gap({node}, over, r.seen.end));
  if (p.metrics)
    for (const auto node : others)
      r.told_gap = std::max(r.told_gap, cluster.told_gap(node + 1));
  r.gap_of_both = r.seen.longest_gap(others, r.seen.start + skip, r.seen.end);
  r.per_second = r.seen.between(r.happened + p.settle, over, others).per_second;
  r.p50 = r.seen.between(r.happened, over, others).p50;
  r.all_per_second = r.seen.between(r.happened + p.settle, over).per_second;
  r.two_per_second = (two_before + rate_of_two()) / 2;
  return r;
}

/// Everything that was measured of one system under one kind of disturbance.
struct series {
  std::string system;
  disturbance what;
  std::vector<run> runs;
};

/// Nothing where the cluster does not start or does not come back.
bool measure(const context& around, subject& two, series& all) {
  const auto& p = around.settings;
  const auto cluster = around.make(all.system, 3, all.what == disturbance::slow_disk);
  auto good = cluster->start();
  for (std::size_t i = 0; good && i < p.runs; ++i) {
    // Nodes say how long the longest gap of the last minute was: it is to be of this run.
    if (p.metrics)
      std::this_thread::sleep_for(std::chrono::seconds{61});
    const auto leader = cluster->leader();
    auto r = measure(around, *cluster, two, all.what, leader > 0 ? leader : i % cluster->size() + 1);
    const auto name = std::string{to_string(all.what)};
    if (all.what == disturbance::slow_cpu || all.what == disturbance::slow_disk)
      std::printf("%s, %s n%zu, run %zu: p50 of the others %.2f ms, undisturbed %.2f ms\n",
                  all.system.c_str(), name.c_str(), r.victim, i + 1, in_ms(r.p50), in_ms(r.quiet_p50));
    else
      std::printf("%s, %s n%zu, run %zu: longest gap %.0f ms, after the fault %.0f ms, undisturbed %.0f ms; "
                  "during the fault %.0f/s, two-node cluster %.0f/s\n",
                  all.system.c_str(), name.c_str(), r.victim, i + 1, in_ms(r.gap), in_ms(r.gap_after),
                  in_ms(r.quiet_gap), r.per_second, r.two_per_second);
    if (r.told_gap)
      std::printf("  longest gap reported by the nodes: %.1f ms, observed by clients: %.1f ms\n",
                  in_ms(*r.told_gap), in_ms(std::max(r.gap, r.quiet_gap)));
    std::fflush(stdout);
    if (i > 0)
      r.seen.acknowledged = {};
    all.runs.push_back(std::move(r));
    good = whole_again(*cluster);
  }
  if (!good)
    std::fprintf(stderr, "%s failed to start or to recover\n%s\n", all.system.c_str(),
                 cluster->report().c_str());
  return good;
}

/// Null where it does not start.
std::unique_ptr<subject> grown_two(const context& around, const std::string& system) {
  auto cluster = around.make(system, 2, false, 3);
  if (!cluster->start())
    return nullptr;
  const auto& p = around.settings;
  static_cast<void>(run_load(cluster->load(2 * p.clients, p.bytes), p.grow_up));
  return cluster;
}

std::string written(const plan& p, const std::vector<series>& all) {
  std::vector<std::vector<std::string>> runs{{"system", "fault", "victim", "gap ms", "joint gap ms",
                                              "undisturbed ms", "added gap ms", "afterwards/s",
                                              "vs two-node cluster", "p50 ms", "undisturbed p50 ms"}};
  std::vector<std::vector<std::string>> summary{
      {"system", "fault", "runs", "added gap ms, worst", "median", "joint gap ms, worst",
       "throughput vs two-node cluster, worst", "median", "with the victim's writes",
       "vs same nodes undisturbed", "p50 ratio, worst", "median"}};
  for (const auto& s : all) {
    std::vector<double> more;
    std::vector<double> both;
    std::vector<double> part;
    std::vector<double> with_victim;
    std::vector<double> of_before;
    std::vector<double> slower;
    for (const auto& r : s.runs) {
      more.push_back(in_ms(r.gap - r.quiet_gap));
      both.push_back(in_ms(r.gap_of_both));
      part.push_back(r.per_second / std::max(r.two_per_second, 1.0));
      with_victim.push_back(r.all_per_second / std::max(r.two_per_second, 1.0));
      of_before.push_back(r.per_second / std::max(r.quiet_per_second, 1.0));
      slower.push_back(in_ms(r.p50) / std::max(in_ms(r.quiet_p50), 0.001));
      runs.push_back({s.system, std::string{to_string(s.what)}, "n" + std::to_string(r.victim),
                      number(in_ms(r.gap)), number(in_ms(r.gap_of_both)), number(in_ms(r.quiet_gap)),
                      number(more.back()), number(r.per_second), number(100 * part.back()) + " %",
                      number(in_ms(r.p50), 2), number(in_ms(r.quiet_p50), 2)});
    }
    if (s.runs.empty())
      continue;
    summary.push_back(
        {s.system, std::string{to_string(s.what)}, std::to_string(s.runs.size()),
         number(*std::max_element(more.begin(), more.end())), number(median(more)),
         number(*std::max_element(both.begin(), both.end())),
         number(100 * *std::min_element(part.begin(), part.end())) + " %", number(100 * median(part)) + " %",
         number(100 * median(with_victim)) + " %", number(100 * median(of_before)) + " %",
         number(*std::max_element(slower.begin(), slower.end()), 2), number(median(slower), 2)});
  }
  return "Three processes, " + std::to_string(p.clients) + " clients on each, writes of " +
         std::to_string(p.bytes) +
         " bytes over HTTP. Gap: the longest time in which one of the two other nodes acknowledged no write. "
         "Joint gap: the longest time in which neither did. The victim is the leader, or each node in turn "
         "if "
         "there is none. The two-node reference cluster has run long enough to truncate its log, and "
         "is measured before and after each run.\n\n" +
         table(summary) + "\nAll runs:\n\n" + table(runs);
}

/// Acknowledgements of the two others around the first kill (or whatever was done first).
std::string drawn(const plan& p, const std::vector<series>& all) {
  constexpr milliseconds bin{25};
  picture out;
  const auto what = p.what.front();
  out.title = "Acknowledged writes of the two other nodes around: " + std::string{to_string(what)};
  out.x = "seconds";
  out.y = "writes/s";
  out.marks = {{0, std::string{to_string(what)}}};
  for (const auto& s : all) {
    if (s.what != what || s.runs.empty())
      continue;
    const auto& r = s.runs.front();
    curve c{s.system, {}};
    const auto end = r.happened + std::min(p.lasts(what), milliseconds{4'000});
    for (auto at = r.happened - std::min(p.lead / 2, milliseconds{1'000}); at < end; at += bin) {
      const auto count =
          std::count_if(r.seen.acknowledged.begin(), r.seen.acknowledged.end(), [&](const auto& a) {
            return a.node + 1 != r.victim && a.at >= at && a.at < at + bin;
          });
      c.points.emplace_back(in_ms(at - r.happened) / 1'000, static_cast<double>(count) * 1'000 / in_ms(bin));
    }
    out.curves.push_back(std::move(c));
  }
  return svg(out);
}

bool measure_memory(const context& around, const endurance_plan& e, const std::string& output) {
  std::vector<std::vector<std::string>> rows{
      {"system", "frozen s", "writes/s", "RSS before MiB", "peak MiB", "growth MiB", "caught up after s"}};
  for (const auto& system : around.settings.systems) {
    const auto cluster = around.make(system, 3, false);
    if (!cluster->start()) {
      std::fprintf(stderr, "%s failed to start\n%s\n", system.c_str(), cluster->report().c_str());
      return false;
    }
    const auto r = endure(*cluster, e);
    rows.push_back({system, number(in_ms(e.frozen) / 1'000), number(r.per_second), number(r.rss_before_mib),
                    number(r.rss_highest_mib), number(r.rss_highest_mib - r.rss_before_mib),
                    r.caught_up ? number(in_ms(r.catch_up) / 1'000, 1) : "never"});
  }
  const auto page =
      "Full load (" + std::to_string(e.clients_per_node) +
      " clients on each node) while one node is frozen; RSS of the other node that grew most.\n\n" +
      table(rows);
  std::printf("\n%s", page.c_str());
  return write_file(output + "/memory.md", page);
}

int measure(const context& around, const std::string& output) {
  const auto& p = around.settings;
  std::vector<series> all;
  for (const auto& system : p.systems) {
    const auto two = grown_two(around, system);
    if (!two) {
      std::fprintf(stderr, "failover: the two-node %s cluster failed to start\n", system.c_str());
      return 1;
    }
    for (const auto what : p.what) {
      all.push_back({system, what, {}});
      if (!measure(around, *two, all.back()))
        return 1;
    }
  }
  const auto page = written(p, all);
  std::printf("\n%s", page.c_str());
  return write_file(output + "/failover.md", page) && write_file(output + "/failover.svg", drawn(p, all)) ? 0
                                                                                                          : 1;
}

}  // namespace

int main(int argc, char** argv) {
  command_words given{"failover", argc, argv};
  const auto smoke = given.flag("--smoke");
  plan p;
  p.smoke = smoke;
  p.systems = given.words("--systems", all_systems());
  const auto names = given.words(
      "--disturbances", smoke ? std::vector<std::string>{"kill", "freeze", "cut", "leave"}
                              : std::vector<std::string>{"kill", "freeze", "cut", "slow_cpu", "slow_disk",
                                                         "leave", "join", "replace", "protocol"});
  p.runs = given.number("--runs", smoke ? 1 : p.runs);
  p.clients = given.number("--clients", smoke ? 2 : p.clients);
  p.bytes = given.number("--bytes", p.bytes);
  p.metrics = given.flag("--metrics");
  if (given.flag("--apart")) {
    p.cores = usable_cores();
    if (p.cores.size() < 2) {
      std::fprintf(stderr, "failover: --apart needs two cores\n");
      return 2;
    }
    pin(::getpid(), p.cores.front());
  }
  p.frozen = milliseconds{1'000 * given.number("--freeze-seconds", smoke ? 1 : 10)};
  if (smoke) {
    p.lead = milliseconds{500};
    p.settle = milliseconds{200};
    p.away = milliseconds{800};
    p.tail = milliseconds{300};
    p.grow_up = milliseconds{500};
    p.beside = milliseconds{100};
  }
  endurance_plan memory;
  const auto minutes = given.number("--memory-minutes", 0);
  memory.frozen = smoke ? milliseconds{2'000} : std::chrono::minutes{minutes};
  memory.warm_up = smoke ? milliseconds{1'000} : memory.warm_up;
  memory.clients_per_node = smoke ? 8 : memory.clients_per_node;
  const auto output = given.word("--output", ".");
  if (!given.understood() || !known_systems(p.systems))
    return 2;
  for (const auto& name : names) {
    const auto what = disturbance_named(name);
    if (!what) {
      std::fprintf(stderr, "failover: unknown fault \"%s\"\n", name.c_str());
      return 2;
    }
    p.what.push_back(*what);
  }

  // Before any thread and any process starts.
  const auto alone = quorate::testing::enter_private_world();
  std::optional<private_network> network;
  if (alone.empty())
    network.emplace(3 + 2);  // and the cluster of two
  if (!network || !network->trouble().empty()) {
    std::printf("failover: skipping network partitions: %s\n",
                network ? network->trouble().c_str() : alone.c_str());
    network.reset();
    std::erase(p.what, disturbance::cut);
  }
  const context around{p, network ? &*network : nullptr, {}};
  if (minutes > 0)
    return measure_memory(around, memory, output) ? 0 : 1;
  return measure(around, output);
}
