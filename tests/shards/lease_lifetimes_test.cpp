// SPDX-License-Identifier: BSD-3-Clause
// Leases in a keyspace end on time while their shard sleeps in between, loses nodes or moves.
#include "protocols/registry.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/shards/quiet_scenario.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>

namespace quorate::testing::lease_lifetimes_test {

namespace {

constexpr std::chrono::milliseconds lease_ttl = 4s;

/// The lists that had to show a lease, and those that must not have.
struct judged_lists {
  std::size_t alive = 0;
  std::size_t ended = 0;
};

/// A list must show a lease for a TTL after each successful grant or renewal, and not for `slack` longer.
class lifetime_check final : public check {
public:
  lifetime_check(verdict& result, duration slack, judged_lists& judged)
      : check(result), slack_(slack), judged_(judged) {}
  [[nodiscard]] std::string_view name() const override { return "lease lifetimes"; }

  void ended(const run_outcome& outcome) override {
    std::map<std::int64_t, std::vector<const operation*>> writes;
    for (const auto& op : outcome.operations->list())
      if (kvs::msg::Command command; op.kind == request_kind::write && command.ParseFromString(op.argument) &&
                                     !command.lease_key().empty())
        writes[command.has_grant() ? command.grant().id() : command.keep_alive().ids(0)].push_back(&op);
    for (const auto& list : outcome.operations->list())
      if (list.kind == request_kind::read && list.code == errc::ok)
        for (const auto& [id, own] : writes)
          compare(id, own, list);
  }

private:
  static bool has_prolonged(const operation& write) {
    kvs::msg::Answer answer;
    return write.code == errc::ok && answer.ParseFromString(write.result) &&
           (answer.has_lease() || answer.leases().list(0).ttl_ms() > 0);
  }

  void compare(std::int64_t id, const std::vector<const operation*>& writes, const operation& list) {
    kvs::msg::LeaseAnswers found;
    if (!found.ParseFromString(list.result))
      return fail("a list of leases cannot be parsed");
    const auto is_shown =
        std::ranges::any_of(found.list(), [&](const auto& lease) { return lease.id() == id; });
    const auto is_alive = std::ranges::any_of(writes, [&](const operation* write) {
      return has_prolonged(*write) && *write->returned < list.invoked &&
             *list.returned < write->invoked + lease_ttl;
    });
    const auto has_ended = std::ranges::all_of(writes, [&](const operation* write) {
      return write->code == errc::ok && *write->returned + lease_ttl + lease_ttl / 20 + slack_ < list.invoked;
    });
    judged_.alive += is_alive ? 1 : 0;
    judged_.ended += has_ended ? 1 : 0;
    if (is_shown ? has_ended : is_alive)
      fail("lease " + std::to_string(id) + (is_shown ? " expires late" : " has expired early") + " at " +
           std::to_string(list.invoked / 1ms) + " ms");
  }

  duration slack_;
  judged_lists& judged_;
};

/// Grants and renews leases. Keys with distant TTLs make the clock rest whenever the shard has no lease.
class rare_leases final : public workload {
public:
  rare_leases(duration slack, judged_lists& judged) : slack_(slack), judged_(judged) {}

  [[nodiscard]] machine_factory make_machine() const override {
    return [] { return std::make_unique<key_value>(); };
  }
  [[nodiscard]] std::string machine() const override { return "key_value"; }
  void run_in(const keyspace_spec&) override { in_keyspace_ = true; }
  [[nodiscard]] client_call write(prng& random, std::uint64_t number, std::uint64_t) override {
    kvs::msg::Command command;
    const auto id = static_cast<std::int64_t>(number) + 1;
    if (!in_keyspace_ || random.chance(30)) {
      command.mutable_put()->set_key("t" + std::to_string(id));
      command.mutable_put()->set_ttl_ms(600'000);
      return {request_kind::write, command.put().key(), command.SerializeAsString()};
    }
    if (newest_ != 0 && random.chance(40)) {
      command.mutable_keep_alive()->add_ids(newest_);
      command.mutable_keep_alive()->add_ids(-id);  // makes the command unique
    } else {
      newest_ = id;
      command.mutable_grant()->set_id(id);
      command.mutable_grant()->set_ttl_ms(lease_ttl.count());
    }
    command.set_lease_key("{" + std::to_string(newest_) + "}/");
    return {request_kind::write, command.lease_key(), command.SerializeAsString()};
  }
  [[nodiscard]] client_call read(prng&) override { return read_all(); }
  [[nodiscard]] client_call read_all() override {
    kvs::msg::Query query;
    auto& all = *query.mutable_lease();
    if (in_keyspace_)
      all.set_lease_key("");
    return {request_kind::read, {}, query.SerializeAsString()};
  }
  [[nodiscard]] std::unique_ptr<check> make_check(verdict& result) override {
    return std::make_unique<lifetime_check>(result, slack_, judged_);
  }
  [[nodiscard]] bool needs_final_read() const override { return false; }

private:
  duration slack_;
  judged_lists& judged_;
  bool in_keyspace_ = false;  ///< the simulator probes group 0 with another instance
  std::int64_t newest_ = 0;
};

scenario sleepy_scenario(std::size_t observers = 0) {
  auto plan = quiet_scenario(0, observers, 1, 80s);
  plan.clients.think_max = 6s;
  plan.clients.window = 1;
  plan.clients.reads = 70;
  plan.clients.local_reads = 0;
  plan.converge_within = 90s;
  plan.shards.sleep_after = 400ms;
  plan.timings.heartbeat_every = 250ms;
  return plan;
}

/// The default run takes one protocol for each scenario.
void check_lifetimes(scenario plan, std::string_view protocol, duration slack) {
  const auto wanted = run_options_of_environment();
  if (wanted.one_run())
    return;
  for (const auto& p : wanted.protocols())
    for (plan.seed = 1; plan.seed <= (full_run() ? 5 : p.name == protocol ? 1 : 0); ++plan.seed) {
      INFO(p.name << ", seed " << plan.seed);
      judged_lists judged;
      options how;
      how.work = [&] { return std::make_unique<rare_leases>(slack, judged); };
      const auto result = run(plan, p, how);
      CHECK_MESSAGE(result.ok, result.failure);
      CHECK((judged.alive > 0 && judged.ended > 0));
    }
}

}  // namespace

TEST_CASE("leases end on time in a shard that sleeps between them") {
  check_lifetimes(sleepy_scenario(), "mencius", 600ms);
}

TEST_CASE("a shard's leases end on time while its nodes restart in turn") {
  auto plan = sleepy_scenario();
  for (std::uint32_t i = 0; i < 7; ++i)
    add_fault(plan, 10s + i * 10s, fault_kind::crash, {1 + i % 3}, 500ms);
  check_lifetimes(plan, "raft", 2'600ms);
}

TEST_CASE("a shard's leases end on time while its only replica moves") {
  auto plan = sleepy_scenario(1);
  plan.keyspaces.front().shards = 4;
  plan.keyspaces.front().replicas = 1;
  plan.clients.think_max = 2s;
  add_fault(plan, 20s, fault_kind::remove_node, {4});
  add_fault(plan, 50s, fault_kind::remove_node, {1});
  check_lifetimes(plan, "paxos", 2'600ms);
}

}  // namespace quorate::testing::lease_lifetimes_test
