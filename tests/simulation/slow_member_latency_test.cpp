// SPDX-License-Identifier: BSD-3-Clause
// The latency at healthy members while one member of three is slow.
#include "actors/sanitized.hpp"
#include "protocols/raft/ports.hpp"
#include "protocols/registry.hpp"
#include "tests/harness/sim/simulator.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>

using namespace quorate;
using namespace quorate::testing;

namespace slow_member_latency_test {

namespace {

using namespace std::chrono_literals;

enum class slowness : std::uint8_t { cpu, syncs, hung };

constexpr time_point slow_from = 3s;
constexpr time_point judged_from = slow_from + 5s;

struct trial {
  std::string protocol = "mencius";
  slowness kind = slowness::cpu;
  node_id slow{1};
  bool clients_at_slow = true;
  bool keyspace = false;
  duration every = 8ms;  ///< the mean time between two writes at a member
  std::vector<node_id> also_slow = {};
  time_point until = judged_from + 4s;
};

/// Writes arrive whether earlier ones have ended or not, so a pause counts for all of its length.
scenario scenario_of(const trial& t) {
  scenario s;
  s.seed = t.slow.value;
  s.faults_for = t.until + 200ms;
  s.network.delay_min = 100us;
  s.network.delay_max = 200us;
  s.sync_min = 500us;
  s.sync_max = 1ms;
  s.clients.operations_max = 0;
  s.clients.timeout_min = s.clients.timeout_max = 2s;
  if (t.keyspace)
    s.keyspaces = {{.name = "log", .shards = 1, .machine = "append_log"}};
  s.shards.group_0_calls = 0;
  prng random{s.seed};
  for (const node_id n : {node_id{1}, node_id{2}, node_id{3}})
    for (time_point at = 1s; at < t.until && (n != t.slow || t.clients_at_slow);
         at += duration{random.below(static_cast<std::uint64_t>(2 * t.every.count()))})
      s.faults.push_back({at, {}, fault_kind::flood, {n}, 1});
  auto slow = t.also_slow;
  slow.push_back(t.slow);
  const auto lasts = t.until - slow_from;
  const auto sync_ms = static_cast<std::uint64_t>(t.kind == slowness::hung ? lasts / 1ms : 20);
  if (t.kind != slowness::cpu)
    s.faults.push_back({slow_from, lasts, fault_kind::slow_disk, slow, sync_ms});
  for (auto at = slow_from; t.kind == slowness::cpu && at < t.until; at += 100ms)
    s.faults.push_back({at, 90ms, fault_kind::freeze, slow, 0});
  std::ranges::stable_sort(s.faults, {}, &fault::at);
  return s;
}

/// In milliseconds, of the writes that began in this time at the slow member, or at the others. A failure takes 2 s.
double p99(const report& r, const trial& t, time_point from, time_point to, bool at_slow = false) {
  std::vector<duration> took;
  for (const auto& op : r.operations.list())
    if ((op.at == t.slow) == at_slow && op.invoked >= from && op.invoked < to)
      took.push_back(op.fate() == fate::done && op.returned ? *op.returned - op.invoked : 2s);
  std::ranges::sort(took);
  return took.empty() ? 0 : std::chrono::duration<double, std::milli>{took[took.size() * 99 / 100]}.count();
}

class leader_log : public check {
public:
  leader_log(verdict& result, std::vector<node_id>& leaders) : check(result), leaders_(leaders) {}
  [[nodiscard]] std::string_view name() const override { return "leaders"; }
  void sent(const role_start& from, const std::vector<node_id>&, const box& message) override {
    if (const auto* beat = message.get<raft::Heartbeat>(); beat != nullptr && beat->term() > term_) {
      term_ = beat->term();
      leaders_.push_back(from.node);
    }
  }

private:
  std::vector<node_id>& leaders_;
  std::uint64_t term_ = 0;
};

/// Returns Raft's leaders, in order. The latency is judged if only one member is slow.
std::vector<node_id> play(const trial& t) {
  INFO(t.protocol << ", slowness " << static_cast<int>(t.kind) << " at " << text(t.slow) << ", with clients "
                  << t.clients_at_slow << ", in a keyspace " << t.keyspace);
  std::vector<node_id> leaders;
  options how;
  how.verify_every = 1'024;
  how.checks.emplace_back([&](verdict& result) { return std::make_unique<leader_log>(result, leaders); });
  const auto r = run(scenario_of(t), *find_protocol(t.protocol), how);
  REQUIRE_MESSAGE(r.ok, r.failure);
  if (t.also_slow.empty())
    CHECK(p99(r, t, judged_from, t.until) <= 1.5 * p99(r, t, 2s, slow_from - 100ms));
  return leaders;
}

}  // namespace

TEST_CASE("the healthy members of mencius do not wait for a slow one" * doctest::skip(sanitized)) {
  for (const auto kind : {slowness::cpu, slowness::syncs, slowness::hung}) {
    play({.kind = kind});
    for (std::uint32_t slow = 1; slow <= 3 && full_run(); ++slow)
      for (const auto clients : {false, true})
        for (const auto keyspace : {false, true})
          play({.kind = kind, .slow = node_id{slow}, .clients_at_slow = clients, .keyspace = keyspace});
  }
}

TEST_CASE("a paxos proposer that keeps pausing leaves the slots to the others" * doctest::skip(sanitized)) {
  play({.protocol = "paxos", .every = 16ms});
}

TEST_CASE("raft moves its leader away from a slow member, unless all are as slow" *
          doctest::skip(sanitized)) {
  for (const auto kind : {slowness::cpu, slowness::syncs, slowness::hung}) {
    trial t{.protocol = "raft", .kind = kind, .every = 20ms, .until = judged_from + 1s};
    CHECK(play(t).size() == 2);
    t.also_slow = {node_id{2}, node_id{3}};
    if (kind != slowness::hung)
      CHECK(play(t).size() == 1);
  }
}

}  // namespace slow_member_latency_test
