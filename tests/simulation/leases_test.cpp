// SPDX-License-Identifier: BSD-3-Clause
// Keys that end by themselves: never before their time, whatever becomes of the nodes, and not much later.
#include "actors/sanitized.hpp"
#include "protocols/registry.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/messages/clock_messages.hpp"
#include "tests/harness/core/wide_scenario.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <map>

namespace quorate::testing::leases_test {

namespace {

using namespace std::chrono_literals;

std::string key_of(std::uint64_t number) {
  return "t" + std::to_string(number);
}

/// Puts keys that live for a while, each once, and looks whether they are there.
class mayflies : public workload {
public:
  [[nodiscard]] machine_factory make_machine() const override {
    return [] { return std::make_unique<key_value>(); };
  }
  [[nodiscard]] std::string machine() const override { return "key_value"; }
  [[nodiscard]] client_call write(prng& random, std::uint64_t number, std::uint64_t) override {
    kvs::msg::Command c;
    c.mutable_put()->set_key(key_of(number));
    c.mutable_put()->set_ttl_ms(static_cast<std::int64_t>(random.between(100, 3'000)));
    written_.push_back(number);
    return {request_kind::write, key_of(number), c.SerializeAsString()};
  }
  [[nodiscard]] client_call read(prng& random) override {
    const auto recent = std::min<std::size_t>(written_.size(), 30);
    const auto key = recent == 0 ? key_of(0) : key_of(written_[written_.size() - 1 - random.below(recent)]);
    return {request_kind::read, key, kvs::get(key)};
  }
  [[nodiscard]] client_call read_all() override {
    const auto key = written_.empty() ? key_of(0) : key_of(written_.front());
    return {request_kind::read, key, kvs::get(key)};
  }
  [[nodiscard]] std::unique_ptr<check> make_check(verdict& result) override;

private:
  std::vector<std::uint64_t> written_;
};

/// Its reads see them for as long as they live, and not for long afterwards once a majority is up.
class lifetimes : public check {
public:
  /// `drift`: percent, of any node's clock. A key may end `late`, plus `late_writes` median write latencies.
  lifetimes(verdict& result, time_point calm, double drift, duration late = 2s, int late_writes = 0)
      : check(result), calm_(calm), drift_((drift + 1) / 100), late_(late), late_writes_(late_writes) {}
  [[nodiscard]] std::string_view name() const override { return "lifetimes"; }
  void ended(const run_outcome& outcome) override {
    std::map<std::string, std::pair<const operation*, duration>> puts;
    for (const auto& op : outcome.operations->list()) {
      kvs::msg::Command c;
      if (op.kind == request_kind::write && op.code == errc::ok && c.ParseFromString(op.argument))
        puts[op.key] = {&op, std::chrono::milliseconds{c.put().ttl_ms()}};
    }
    std::vector<duration> writes;
    for (const auto& [key, put] : puts)
      writes.push_back(*put.first->returned - put.first->invoked);
    std::ranges::sort(writes);
    const auto late = writes.empty() ? late_ : late_ + late_writes_ * writes[writes.size() / 2];
    for (const auto& op : outcome.operations->list()) {
      const auto put = puts.find(op.key);
      const auto found =
          op.kind == request_kind::read && op.code == errc::ok ? kvs::value_in(op.result) : std::nullopt;
      if (!found || put == puts.end())
        continue;
      const auto& [made, life] = put->second;
      const auto part = [life = life](double share) {
        return duration{static_cast<std::int64_t>(static_cast<double>(life.count()) * share)};
      };
      if (!found->value && op.invoked > *made->returned && *op.returned < *made->returned + part(1 - drift_))
        fail(op.key + " was to live for " + std::to_string(life / 1ms) + " ms and ended earlier");
      if (found->value && op.invoked > std::max(*made->returned, calm_) + part(1.05 + 2 * drift_) + late)
        fail(op.key + " was to live for " + std::to_string(life / 1ms) + " ms, and is there still");
    }
  }

private:
  time_point calm_;
  double drift_;
  duration late_;
  int late_writes_;
};

std::unique_ptr<check> mayflies::make_check(verdict& result) {
  struct nothing : check {
    using check::check;
    [[nodiscard]] std::string_view name() const override { return "nothing"; }
  };
  return std::make_unique<nothing>(result);
}

findings explored(const protocol& p, std::uint64_t seeds, defect (*wrong)() = nullptr) {
  exploration what;
  what.seeds = seeds;
  what.members = 3;
  what.protocol = p.name;
  return explore(what, [&](std::uint64_t seed, std::size_t members) {
    auto s = scenario::from_seed(seed, members, p.name);
    s.machine = "key_value";
    s.subscribers = 0;
    s.clients.operations_max = std::max<std::uint64_t>(s.clients.operations_max, 100);
    s.clients.think_max = std::max<duration>(s.clients.think_max, 50ms);
    s.clients.reads = 60;
    s.clients.local_reads = 0;
    // Long enough for all of them to end.
    s.settle = 8s;
    options how;
    how.checks = checks_of(p.name, members);
    if (wrong != nullptr)
      s.clock_drift = 0;
    how.checks.push_back([calm = s.faults_for, drift = s.clock_drift](verdict& v) {
      return std::make_unique<lifetimes>(v, calm, drift);
    });
    how.work = [] { return std::make_unique<mayflies>(); };
    if (wrong != nullptr)
      how.mutants.replace_role = [wrong](std::unique_ptr<any_role> whole,
                                         const role_identity&) -> std::unique_ptr<any_role> {
        if (whole->kind() != role_kind::timekeeper)
          return whole;
        return std::make_unique<faulty_role>(std::move(whole), wrong());
      };
    return run(s, p, how);
  });
}

/// A timekeeper that changes what it says.
template <class F>
defect says(F f) {
  return {[f](std::vector<effect>& list) {
            change<node_command>(list, [&](node_command& m) {
              kvs::msg::Command c;
              if (c.ParseFromString(std::string{m.body.view()})) {
                f(*c.mutable_advance());
                m.body = payload{c.SerializeAsString()};
              }
            });
          },
          nullptr};
}

defect runs_fast() {
  return says([](kvs::msg::Advance& a) {
    if (a.to_ms() > a.from_ms())
      a.set_to_ms(a.from_ms() + 250);
  });
}

defect never_speaks() {
  return {[](std::vector<effect>& list) { drop<node_command>(list, [](const auto&) { return true; }); },
          nullptr};
}

}  // namespace

TEST_CASE("keys live for as long as they are to, under faults and with clocks that drift, and end soon "
          "afterwards") {
  for (const auto& p : all_protocols()) {
    const auto found = explored(p, full_run() ? 60 : 10);
    CHECK_MESSAGE(found.failures.empty(), p.name << ", seed " << found.failures.front().seed << ": "
                                                 << found.failures.front().failure);
    std::printf("lifetimes, %s: %s\n", p.name.c_str(), text(found).c_str());
  }
}

TEST_CASE("over long links, keys neither end early nor live on for long") {
  for (const auto& p : all_protocols())
    for (const auto round_trip : full_run() ? std::vector{100, 200, 300} : std::vector{150}) {
      auto s = calm_wide_scenario(delay_matrix::of_round_trips(std::vector<int>(3, round_trip)), 5, 10s);
      s.machine = "key_value";
      s.clients.reads = 80;
      options how;
      // The bound of docs/guides/kv.md.
      how.checks.emplace_back([](verdict& v) { return std::make_unique<lifetimes>(v, 0s, 0, 600ms, 5); });
      how.work = [] { return std::make_unique<mayflies>(); };
      const auto result = run(s, p, how);
      CHECK_MESSAGE(result.ok, p.name << ", " << round_trip << " ms: " << result.failure);
    }
}

TEST_CASE("a timekeeper that is wrong is caught" * doctest::skip(sanitized)) {
  for (auto* wrong : {&runs_fast, &never_speaks}) {
    const auto found = explored(*find_protocol("mencius"), 200, *wrong);
    REQUIRE(!found.failures.empty());
    CHECK(found.failures.front().failure.starts_with("lifetimes: "));
    std::printf("lifetimes: %llu: %s\n", static_cast<unsigned long long>(found.failures.front().seed),
                found.failures.front().failure.c_str());
  }
}

}  // namespace quorate::testing::leases_test
