// SPDX-License-Identifier: BSD-3-Clause
// sync_costs: what each sync strategy sends between nodes, at rest and under load, in the simulator.
//
//   sync_costs --members=3,9 --observers=0,64 --seconds=20 --writes=100 --output=DIR [--smoke]
//
// `writes` a second at each member, in a calm network of 1 ms. Counted are messages per recipient: those of sync, and
// those by which replicas tell how far they are. Two runs of one seed, one longer than the other, are compared, so that nodes
// which join are not counted. The same figures every time. Writes sync-costs.md.

#include "protocols/registry.hpp"
#include "sync/messages.hpp"
#include "sync/registry.hpp"
#include "tests/bench/parts/words.hpp"
#include "tests/harness/sim/simulator.hpp"

#include <cstdio>
#include <filesystem>
#include <fstream>

namespace {

using namespace quorate::bench;
using namespace quorate::testing;
using namespace std::chrono_literals;
using quorate::duration;
using quorate::node_id;

struct counts {
  std::uint64_t sync = 0;
  std::uint64_t applied = 0;
};

/// Counts what goes from node to node.
class message_count : public check {
public:
  message_count(verdict& result, counts& seen) : check(result), seen_(seen) {}
  [[nodiscard]] std::string_view name() const override { return "count"; }
  void sent(const role_start& from, const std::vector<node_id>& to, const quorate::box& message) override {
    for (const auto n : to)
      if (n != from.node) {
        seen_.sync += message.to() == quorate::role_kind::sync ? 1 : 0;
        seen_.applied += message.type().name == "Applied" ? 1 : 0;
      }
  }

private:
  counts& seen_;
};

struct cost {
  double sync = 0;
  double applied = 0;
  bool ok = false;
};

cost measure(const std::string& strategy, std::size_t members, std::size_t observers, std::size_t writes,
             std::size_t seconds) {
  counts seen[2];
  auto ok = true;
  for (const auto longer : {0, 1}) {
    scenario s;
    s.seed = 1;
    s.members = members;
    s.observers = observers;
    s.sync = strategy;
    s.network.delay_min = s.network.delay_max = 1ms;
    s.sync_min = s.sync_max = 500us;
    s.faults_for = 10s + (longer != 0 ? std::chrono::seconds{seconds} : 0s);
    s.clients.operations_max = 0;
    s.clients.flood_bytes = 100;
    if (writes > 0)
      for (duration at = 5s; at < s.faults_for; at += duration{1s} / static_cast<std::int64_t>(writes))
        for (std::uint32_t n = 1; n <= members; ++n)
          s.faults.push_back({at, duration{0}, fault_kind::flood, {node_id{n}}, 1});
    options how;
    how.verify_every = 0;
    how.steps_max = UINT64_MAX;
    how.checks.push_back([&](verdict& v) { return std::make_unique<message_count>(v, seen[longer]); });
    const auto r = run(s, *quorate::find_protocol("mencius"), how);
    if (!r.ok)
      std::fprintf(stderr, "%s\n", r.failure.c_str());
    ok = ok && r.ok;
  }
  const auto a_second = [&](std::uint64_t counts::*of) {
    return static_cast<double>(seen[1].*of - seen[0].*of) / static_cast<double>(seconds);
  };
  return {a_second(&counts::sync), a_second(&counts::applied), ok};
}

}  // namespace

int main(int argc, char** argv) {
  command_words given{"sync_costs", argc, argv};
  const auto smoke = given.flag("--smoke");
  const auto members =
      given.numbers("--members", smoke ? std::vector<std::size_t>{3} : std::vector<std::size_t>{3, 9});
  const auto observers =
      given.words("--observers", smoke ? std::vector<std::string>{"2"} : std::vector<std::string>{"0", "64"});
  const auto seconds = given.number("--seconds", smoke ? 2 : 20);
  const auto writes = given.number("--writes", 100);
  const auto output = given.word("--output", ".");
  if (!given.understood())
    return 2;
  auto ok = true;
  std::vector<std::vector<std::string>> rows{{"strategy", "members", "non-voting", "sync when idle",
                                              "positions when idle", "sync under load",
                                              "positions under load"}};
  for (const auto& one : quorate::sync::all_strategies())
    for (const auto m : members)
      for (const auto& n : observers) {
        const auto o = static_cast<std::size_t>(std::stoul(n));
        const auto rest = measure(one.name, m, o, 0, seconds);
        const auto load = measure(one.name, m, o, writes, seconds);
        ok = ok && rest.ok && load.ok;
        rows.push_back({one.name, std::to_string(m), n, number(rest.sync), number(rest.applied),
                        number(load.sync), number(load.applied)});
      }
  const auto said = table(rows);
  std::printf("Messages per second between nodes; load: %zu writes per second at each member.\n\n%s", writes,
              said.c_str());
  std::ofstream{std::filesystem::path{output} / "sync-costs.md"} << said;
  return ok ? 0 : 1;
}
