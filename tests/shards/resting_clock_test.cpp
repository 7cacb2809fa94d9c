// SPDX-License-Identifier: BSD-3-Clause
// Shards sleep although their keys have TTLs, and the keys expire on time.
#include "protocols/registry.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/shards/quiet_scenario.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::resting_clock_test {

namespace {

using std::chrono::milliseconds;

/// Each key is put once. A list must have it until its TTL has passed, and not beyond 5 % and `slack` more.
class expiry_check final : public check {
public:
  expiry_check(verdict& result, duration slack) : check(result), slack_(slack) {}
  [[nodiscard]] std::string_view name() const override { return "expiry"; }

  void ended(const run_outcome& outcome) override {
    for (const auto& put : outcome.operations->list())
      for (const auto& list : outcome.operations->list())
        if (put.code == errc::ok && put.kind == request_kind::write && list.code == errc::ok &&
            list.kind != request_kind::write && list.invoked > *put.returned)
          compare(put, list);
  }

private:
  void compare(const operation& put, const operation& list) {
    kvs::msg::Command command;
    kvs::msg::RangeAnswer found;
    if (!command.ParseFromString(put.argument) || !found.ParseFromString(list.result))
      return fail("an operation cannot be parsed");
    const duration ttl = milliseconds{command.put().ttl_ms()};
    const auto entry =
        std::ranges::find_if(found.entries(), [&](const auto& e) { return e.key() == put.key; });
    const auto linearizable = list.kind == request_kind::read;
    const auto latest = *put.returned + ttl + ttl / 20 + slack_;
    const auto when = " at " + std::to_string(list.invoked / 1ms) + " ms; it was put at " +
                      std::to_string(put.invoked / 1ms) + " ms for " + std::to_string(ttl / 1ms) + " ms";
    if (entry == found.entries().end()) {
      if (linearizable && *list.returned < put.invoked + ttl)
        fail(put.key + " has expired early" + when);
    } else if (list.invoked + (linearizable ? milliseconds{entry->ttl_ms()} : 0ms) > latest) {
      fail(put.key + " expires late" + when);
    }
  }

  duration slack_;
};

class distant_ttls final : public workload {
public:
  distant_ttls(machine_factory make, duration slack) : make_(std::move(make)), slack_(slack) {}

  [[nodiscard]] machine_factory make_machine() const override { return make_; }
  [[nodiscard]] std::string machine() const override { return "key_value"; }
  [[nodiscard]] client_call write(prng& random, std::uint64_t number, std::uint64_t) override {
    kvs::msg::Command command;
    command.mutable_put()->set_key("t" + std::to_string(number));
    command.mutable_put()->set_ttl_ms(static_cast<std::int64_t>(random.between(20'000, 70'000)));
    return {request_kind::write, command.put().key(), command.SerializeAsString()};
  }
  [[nodiscard]] client_call read(prng&) override { return read_all(); }
  [[nodiscard]] client_call read_all() override {
    kvs::msg::Query query;
    query.mutable_range()->set_key("t");
    query.mutable_range()->set_range_end("u");
    return {request_kind::read, {}, query.SerializeAsString()};
  }
  [[nodiscard]] std::unique_ptr<check> make_check(verdict& result) override {
    return std::make_unique<expiry_check>(result, slack_);
  }
  [[nodiscard]] bool needs_final_read() const override { return false; }

private:
  machine_factory make_;
  duration slack_;
};

/// Skips twice the time that has passed.
struct hasty_key_value final : key_value {
  [[nodiscard]] std::string skip_clock(const machine_clock& from, std::uint64_t to_ms,
                                       std::uint64_t rest_until_ms, node_id by) const override {
    return key_value::skip_clock(from, 2 * to_ms - from.ms, rest_until_ms, by);
  }
};

/// Most requests are local reads, which do not wake the shard.
scenario rare_requests(std::size_t observers = 0) {
  auto plan = quiet_scenario(0, observers, 1, 150s);
  plan.clients.think_max = 12s;
  plan.clients.window = 1;
  plan.clients.reads = 8;
  plan.clients.local_reads = 86;
  plan.converge_within = 90s;
  plan.shards.sleep_after = 400ms;
  plan.timings.heartbeat_every = 250ms;
  return plan;
}

struct counted_run {
  report result;
  std::size_t alarms = 0;  ///< each is a replica that fell asleep with a TTL pending
};

template <class Machine = key_value>
counted_run run_with_ttls(const scenario& plan, const protocol& ordering, duration slack,
                          bool loses_alarms = false) {
  counted_run out;
  const auto watch = [&](std::vector<effect>& list) {
    std::erase_if(list, [&](const effect& e) {
      const auto* timer = std::get_if<timer_effect>(&e);
      const auto is_alarm = timer != nullptr && timer->is_alarm;
      out.alarms += is_alarm ? 1 : 0;
      return is_alarm && loses_alarms;
    });
  };
  options how;
  how.work = [slack] {
    return std::make_unique<distant_ttls>([] { return std::make_unique<Machine>(); }, slack);
  };
  how.mutants.replace_role = [&](std::unique_ptr<any_role> whole,
                                 const role_identity&) -> std::unique_ptr<any_role> {
    if (whole->kind() != role_kind::replica)
      return whole;
    return std::make_unique<faulty_role>(std::move(whole), defect{watch});
  };
  out.result = run(plan, ordering, how);
  return out;
}

/// The default run takes one protocol for each scenario.
void check_on_time(scenario plan, std::string_view protocol, duration slack, std::uint64_t erased_min = 0) {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  for (const auto& p : wanted.protocols())
    for (plan.seed = 1; plan.seed <= (full_run() ? 5 : p.name == protocol ? 1 : 0); ++plan.seed) {
      INFO(p.name << ", seed " << plan.seed);
      auto counted = run_with_ttls(plan, p, slack);
      CHECK_MESSAGE(counted.result.ok, counted.result.failure);
      CHECK(counted.result.rare["shards: a replica is erased"] >= erased_min);
      CHECK((counted.alarms > 0) == (plan.level >= kvs::resting_clock_level));
    }
}

/// Whether one of a few seeds fails with these words.
template <class Machine>
bool is_caught(scenario plan, bool loses_alarms, std::string_view words) {
  for (plan.seed = 1; plan.seed <= 5; ++plan.seed)
    if (run_with_ttls<Machine>(plan, *find_protocol("raft"), 600ms, loses_alarms)
            .result.failure.find(words) != std::string::npos)
      return true;
  return false;
}

}  // namespace

TEST_CASE("a shard sleeps while its TTLs are distant, and its keys expire on time") {
  check_on_time(rare_requests(), "mencius", 600ms);
}

TEST_CASE("keys of a sleeping shard expire on time while its nodes restart in turn") {
  auto plan = rare_requests();
  for (std::uint32_t i = 0; i < 9; ++i)
    add_fault(plan, 10s + i * 15s, fault_kind::crash, {1 + i % 3}, 500ms);
  check_on_time(plan, "raft", 2'600ms);
}

TEST_CASE("keys of a sleeping shard expire on time when all its nodes restart at once") {
  auto plan = rare_requests();
  add_fault(plan, 45s, fault_kind::crash, {1, 2, 3}, 100ms);
  add_fault(plan, 125s, fault_kind::crash, {1, 2, 3}, 100ms);
  check_on_time(plan, "paxos", 2'700ms);
}

TEST_CASE("keys of a sleeping shard expire on time while its only replica moves") {
  auto plan = rare_requests(1);
  plan.keyspaces.front().shards = 4;
  plan.keyspaces.front().replicas = 1;
  plan.clients.think_max = 4s;
  add_fault(plan, 40s, fault_kind::remove_node, {4});
  add_fault(plan, 90s, fault_kind::remove_node, {1});
  check_on_time(plan, "mencius", 2'600ms, 1);
}

TEST_CASE("below feature level 6 a TTL keeps its shard awake") {
  auto plan = rare_requests();
  plan.level = 5;
  plan.faults_for = 30s;
  plan.clients.local_reads = 50;
  check_on_time(plan, "raft", 600ms);
}

TEST_CASE("the expiry check catches a shard that oversleeps, and a clock that skips too far") {
  auto plan = rare_requests();
  plan.clients.reads = 0;
  plan.clients.local_reads = 96;
  CHECK(is_caught<key_value>(plan, true, "expires late"));
  plan.clients.reads = 30;
  plan.clients.local_reads = 64;
  CHECK(is_caught<hasty_key_value>(plan, false, "has expired early"));
}

}  // namespace quorate::testing::resting_clock_test
