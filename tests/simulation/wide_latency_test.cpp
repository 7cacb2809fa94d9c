// SPDX-License-Identifier: BSD-3-Clause
// Mencius across regions: its latency at each site, its pause at a failure, and the rules that each needs.
#include "actors/sanitized.hpp"
#include "protocols/mencius/pace.hpp"
#include "protocols/mencius/ports.hpp"
#include "protocols/registry.hpp"
#include "tests/harness/core/wide_scenario.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/harness/sim/simulator.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>

using namespace quorate;
using namespace quorate::testing;

namespace wide_latency_test {

namespace {

using namespace std::chrono_literals;

constexpr time_point warm = 2s;   // after the start
constexpr duration tail = 300ms;  // before the clients stop and failed members return; not measured

double in_ms(duration d) {
  return std::chrono::duration<double, std::milli>{d}.count();
}

node_id site_of(std::size_t index) {
  return node_id{static_cast<std::uint32_t>(index + 1)};
}

void add_fault(scenario& s, fault f) {
  s.faults.insert(std::ranges::upper_bound(s.faults, f.at, {}, &fault::at), std::move(f));
}

/// Sorted latencies in milliseconds.
struct latencies {
  std::vector<double> list;

  [[nodiscard]] double p50() const { return list[list.size() / 2]; }
  [[nodiscard]] double p99() const { return list[list.size() * 99 / 100]; }
  [[nodiscard]] double slowest() const { return list.back(); }
};

/// A run, and what the roles did in it.
struct outcome {
  scenario plan;
  report result;
  std::uint64_t revocations = 0;
  std::uint64_t hand_offs = 0;
  std::uint64_t paced_claims = 0;
  std::uint64_t shard_claims = 0;

  /// Of the requests at `site` from `begin` until the clients stop. All of them must have succeeded.
  [[nodiscard]] latencies at(node_id site, request_kind kind, time_point begin = warm) const {
    latencies out;
    for (const auto& op : result.operations.list()) {
      if (op.at != site || op.kind != kind || op.invoked < begin || op.invoked >= plan.faults_for - tail)
        continue;
      REQUIRE_MESSAGE(op.fate() == fate::done, "operation " << op.number << ": " << to_string(op.code));
      out.list.push_back(in_ms(*op.returned - op.invoked));
    }
    REQUIRE(!out.list.empty());
    std::ranges::sort(out.list);
    return out;
  }
  /// The slowest write from `begin` on, at all sites but `failed`.
  [[nodiscard]] double slowest_write(time_point begin, node_id failed = {}) const {
    double slowest = 0;
    for (std::size_t i = 0; i < plan.members; ++i)
      if (site_of(i) != failed)
        slowest = std::max(slowest, at(site_of(i), request_kind::write, begin).slowest());
    return slowest;
  }
  /// By how much the median write exceeds the round trip to a majority, at the site where it does so most.
  [[nodiscard]] double worst_excess(time_point begin = warm) const {
    double worst = 0;
    for (std::size_t i = 0; i < plan.members; ++i)
      worst = std::max(worst, at(site_of(i), request_kind::write, begin).p50() -
                                  in_ms(plan.network.distances.quorum_round_trip(site_of(i))));
    return worst;
  }
  /// A hand-off can hide a slow lane from the median, but only by making one member order for another.
  [[nodiscard]] bool meets_goal(time_point begin = warm) const {
    return worst_excess(begin) <= 6 && hand_offs == 0;
  }
};

using defects_of = std::function<defect(const role_identity&)>;

outcome play(const scenario& s, const defects_of& planted = {},
             const protocol& ordering = *find_protocol("mencius")) {
  outcome out{s, {}};
  options how;
  how.checks = checks_of("mencius", s.members);
  how.steps_max = 20'000'000;
  how.mutants.replace_role = [&](std::unique_ptr<any_role> role,
                                 const role_identity& who) -> std::unique_ptr<any_role> {
    if (planted)
      role = std::make_unique<faulty_role>(std::move(role), planted(who));
    if (who.at.role != role_kind::proposer)
      return role;
    const auto count = [&out, shard = who.at.group != group_id{0}](std::vector<effect>& list) {
      for (const auto& one : list)
        if (const auto* sent = std::get_if<send_effect>(&one)) {
          const auto* claim = sent->message.get<mencius::OwnClaim>();
          (shard ? out.shard_claims : out.paced_claims) += claim != nullptr && claim->has_pace() ? 1 : 0;
          out.hand_offs += sent->message.get<with_payload<mencius::HandOff>>() != nullptr ? 1 : 0;
          out.revocations += sent->message.get<mencius::Prepare>() != nullptr ? 1 : 0;
        }
    };
    return std::make_unique<faulty_role>(std::move(role), defect{count});
  };
  out.result = run(s, ordering, how);
  REQUIRE_MESSAGE(out.result.ok, out.result.failure);
  return out;
}

scenario calm(std::string_view topology, int per_second = 20, duration measured = 1s) {
  return calm_wide_scenario(delay_matrix::named(topology), per_second, warm + measured + tail);
}

/// Site 1 is cut off long enough to be revoked, and resumes 2^28 slots ahead.
scenario with_a_jump() {
  auto s = calm("far", 20, 2s);
  add_fault(s, {1s, 600ms, fault_kind::cut_off, {node_id{1}}, 0});
  return s;
}

/// Distances between random points of a plane, so that no detour is shorter.
delay_matrix random_regions(std::size_t sites, prng& random) {
  std::vector<std::pair<int, int>> points;
  while (points.size() < sites)
    points.emplace_back(static_cast<int>(random.below(120)), static_cast<int>(random.below(120)));
  std::vector<int> trips;
  for (std::size_t a = 0; a < sites; ++a)
    for (auto b = a + 1; b < sites; ++b)
      trips.push_back(1 + std::abs(points[a].first - points[b].first) +
                      std::abs(points[a].second - points[b].second));
  return delay_matrix::of_round_trips(trips);
}

/// Checks every site against `goal(site, round trip to a majority)`, and that no member was disturbed.
template <class Goal>
void check_sites(const std::string& name, const outcome& seen, Goal goal) {
  std::printf("%-26s limit, write p50/p99, read p50/p99:", name.c_str());
  for (std::size_t i = 0; i < seen.plan.members; ++i) {
    const auto limit = in_ms(seen.plan.network.distances.quorum_round_trip(site_of(i)));
    const std::pair<double, double> most = goal(i, limit);
    std::printf("  %.0f", limit);
    for (const auto kind : {request_kind::write, request_kind::read}) {
      const auto l = seen.at(site_of(i), kind);
      std::printf(" %.0f/%.0f", l.p50(), l.p99());
      CHECK_MESSAGE(l.p50() <= most.first, name << ", site " << i + 1);
      CHECK_MESSAGE(l.p99() <= most.second, name << ", site " << i + 1);
    }
  }
  std::printf("\n");
  CHECK_MESSAGE(seen.revocations == 0, name);
  CHECK_MESSAGE(seen.hand_offs == 0, name);
}

struct topology_goal {
  std::string name;
  std::vector<double> p50;  ///< by site; the p99 may be 4 ms more
  double slowest_at_failure;
};

const std::vector<topology_goal>& goals() {
  static const std::vector<topology_goal> all{{"equal", {66, 66, 66}, 300},
                                              {"far", {3, 3, 86}, 350},
                                              {"unequal", {26, 26, 76}, 380},
                                              {"five", {142, 142, 182, 85, 179}, 800}};
  return all;
}

/// Changes what the roles of one kind take.
defects_of on_input(role_kind kind, const std::function<void(node_id self, node_id from, box&)>& changed) {
  return [=](const role_identity& who) -> defect {
    if (who.at.role != kind)
      return {};
    return {nullptr, [=, self = who.self.node](node_id& from, box& message) {
              changed(self, from, message);
              return true;
            }};
  };
}

}  // namespace

TEST_CASE("across regions, a write and a read take one round trip to the nearest majority" *
          doctest::skip(sanitized)) {
  for (const auto& goal : goals())
    for (const auto rate : {20, 2}) {
      if (rate == 2 && !full_run())
        continue;
      check_sites(goal.name + ", " + std::to_string(rate) + "/s",
                  play(calm(goal.name, rate, duration{full_run() ? 60s : 20s} / rate)),
                  [&](std::size_t site, double) {
                    return std::pair{goal.p50[site], goal.p50[site] + 4};
                  });
    }
}

TEST_CASE("random regions meet the latency goal too" * doctest::skip(sanitized)) {
  for (std::uint64_t seed = 1; seed <= seeds_for_tier(40, 40); ++seed) {
    prng random{seed};
    const auto distances = random_regions(3 + seed % 5, random);
    // Over 2 s, the median of a site's 40 writes varies by as much as the goal allows.
    check_sites("random " + std::to_string(seed), play(calm_wide_scenario(distances, 20, warm + 8s + tail)),
                [](std::size_t, double limit) {
                  return std::pair{1.1 * limit + 10, 1.5 * limit + 10};
                });
  }
}

TEST_CASE("jitter and drifting clocks cost a little latency, and disturb no member" *
          doctest::skip(sanitized)) {
  for (const auto& goal : goals()) {
    if (goal.name != "far" && !full_run())
      continue;
    auto s = calm(goal.name, 20, full_run() ? 3s : 1s);
    s.network.jitter = 10;
    s.clock_drift = 1;
    check_sites(goal.name + ", jitter", play(s), [](std::size_t, double limit) {
      return std::pair{1.3 * limit + 10, 1.5 * limit + 15};
    });
  }
}

TEST_CASE("when a distant member is killed or frozen, no request fails and the pause is bounded" *
          doctest::skip(sanitized)) {
  for (const auto& goal : goals()) {
    std::printf("%-8s slowest write at the failure of each site:", goal.name.c_str());
    for (std::size_t i = 0; i < goal.p50.size(); ++i)
      for (const auto kind : {fault_kind::crash, fault_kind::freeze}) {
        if (!full_run() && (i != 1 || kind != fault_kind::freeze || goal.name == "five"))
          continue;
        auto s = calm(goal.name, 20, 1500ms);
        add_fault(s, {warm + 200ms, 10s, kind, {site_of(i)}, 0});
        s.settle += 500ms;
        const auto slowest = play(s).slowest_write(warm, site_of(i));
        std::printf(" %.0f", slowest);
        CHECK_MESSAGE(slowest <= goal.slowest_at_failure, goal.name << ", site " << i + 1);
      }
    std::printf("\n");
  }
}

TEST_CASE("a member that only reads yields, reads quickly, and fails without a pause" *
          doctest::skip(sanitized)) {
  if (!full_run())
    return;
  constexpr time_point yielded = 12s;
  auto s = calm_wide_scenario(delay_matrix::named("unequal"), 5, yielded + 4s);
  s.clients.reads = 100;
  for (time_point at = 1s; at < s.faults_for; at += 47ms)
    add_fault(s, {at, {}, fault_kind::flood, {node_id{1}, node_id{2}}, 1});
  const auto reads = play(s).at(node_id{3}, request_kind::read, yielded);
  std::printf("reads at a member that has yielded, limit 70: p50 %.0f\n", reads.p50());
  CHECK(reads.p50() <= 1.3 * 70 + 10);
  add_fault(s, {yielded + 1s, 10s, fault_kind::crash, {node_id{3}}, 0});
  s.settle = 3s;
  CHECK(play(s).slowest_write(yielded, node_id{3}) <= 30);
}

TEST_CASE("a distant node joins without a long pause" * doctest::skip(sanitized)) {
  for (const auto& [trip, slowest_max] : {std::pair{60, 400.0}, std::pair{500, 4'000.0}}) {
    if (trip > 60 && !full_run())
      continue;
    const auto begin = warm + trip * 10ms;
    auto s = calm_wide_scenario(delay_matrix::of_round_trips(std::vector<int>(6, trip)), 10,
                                begin + 500ms + trip * 15ms);
    s.members = 3;
    s.spares = 1;
    add_fault(s, {begin, {}, fault_kind::set_members, {node_id{1}, node_id{2}, node_id{3}, node_id{4}}, 0});
    const auto seen = play(s);
    const auto slowest = seen.slowest_write(begin);
    std::printf("join at %d ms: slowest write %.0f, %d prepares\n", trip, slowest,
                static_cast<int>(seen.revocations));
    CHECK(slowest <= slowest_max);
    CHECK(seen.revocations == 0);
    // The simulator's last requests go to the members only.
    CHECK(seen.result.operations.list().back().at == node_id{4});
  }
}

TEST_CASE("members are paced only over long links, from feature level 5, and if the option allows it" *
          doctest::skip(sanitized)) {
  const auto paced = [](int trip, std::uint64_t level, const std::string& mode) {
    auto s = calm_wide_scenario(delay_matrix::of_round_trips({trip, trip, trip}), 10, 1500ms);
    s.level = level;
    s.options["pace"] = mode;
    const auto seen = play(s);
    CHECK_MESSAGE((trip < 10 || seen.revocations == 0), mode << " at level " << level);
    return seen.paced_claims > 0;
  };
  CHECK(paced(10, 5, "auto"));
  CHECK_FALSE(paced(9, 5, "auto"));
  CHECK(paced(1, 5, "on"));
  CHECK_FALSE(paced(80, 5, "off"));
  CHECK_FALSE(paced(80, 4, "on"));
}

TEST_CASE("shards over long links send few claims, and sleep when they are idle" * doctest::skip(sanitized)) {
  constexpr std::uint32_t shards = 8;
  auto s = calm("equal", 2, 2s);
  keyspace_spec keyspace;
  keyspace.name = "wide";
  keyspace.machine = s.machine;
  keyspace.shards = shards;
  keyspace.replicas = 3;
  s.keyspaces.push_back(keyspace);
  // The run fails unless all shards fall silent at its end.
  const auto seen = play(s);
  std::printf("claims of group 0: %d; of %d shards: %d\n", static_cast<int>(seen.paced_claims),
              static_cast<int>(shards), static_cast<int>(seen.shard_claims));
  CHECK(seen.shard_claims > 0);
  CHECK(seen.shard_claims / shards < seen.paced_claims / 10);
}

// --- mutants: each rule that only serves latency has a scenario that misses its goal without it ---

TEST_CASE("without the lead, or without the half round trip in the pace, near sites wait" *
          doctest::skip(sanitized)) {
  const auto s = calm("far");
  CHECK(play(s).meets_goal());
  const auto no_lead = on_input(role_kind::proposer, [](node_id, node_id, box& message) {
    change<mencius::Pace>(message, [](auto& m) { m.set_quorum_round_trip(0); });
  });
  CHECK_FALSE(play(s, no_lead).meets_goal());
  const auto stale_pace = on_input(role_kind::learner, [&](node_id self, node_id from, box& message) {
    const auto half = mencius::pace::positions(s.network.distances.round_trip(self, from) / 2);
    change<mencius::Votes>(message, [&](auto& m) {
      if (m.has_pace())
        m.set_pace(m.pace() - std::min(m.pace(), half));
    });
  });
  // The near sites have the faster clock, so the far one follows them.
  auto ahead = s;
  add_fault(ahead, {1s, {}, fault_kind::clock, {node_id{1}}, 500});
  CHECK(play(ahead).meets_goal());
  CHECK_FALSE(play(ahead, stale_pace).meets_goal());
}

TEST_CASE("unless the pace follows a jump, the latency never recovers from it" * doctest::skip(sanitized)) {
  auto s = with_a_jump();
  CHECK(play(s).meets_goal(3s));
  s.memory.set("blocks.jump", std::uint64_t{1} << 60);
  CHECK_FALSE(play(s).meets_goal(3s));
}

TEST_CASE("a lead that counts dead members delays the others" * doctest::skip(sanitized)) {
  // Without site 2, site 1's batches need the vote of site 4, and site 3 learns of them later.
  auto s = calm_wide_scenario(delay_matrix::of_round_trips({4, 60, 120, 200, 60, 120, 200, 60, 200, 200}), 20,
                              3500ms);
  add_fault(s, {1200ms, 10s, fault_kind::crash, {node_id{2}}, 0});
  s.settle = 1s;
  const auto counts_the_dead = on_input(role_kind::proposer, [&](node_id self, node_id, box& message) {
    const auto all = static_cast<std::uint64_t>(s.network.distances.quorum_round_trip(self).count());
    change<mencius::Pace>(message, [&](auto& m) { m.set_quorum_round_trip(all); });
  });
  CHECK(play(s).at(node_id{3}, request_kind::write, 2200ms).p99() <= 70);
  CHECK(play(s, counts_the_dead).at(node_id{3}, request_kind::write, 2200ms).p99() > 70);
}

TEST_CASE("round trips that are lost with the epoch make the next one slow" * doctest::skip(sanitized)) {
  auto s = calm_wide_scenario(delay_matrix::of_round_trips({2, 80, 80, 80, 80, 2}), 20, 3500ms);
  add_fault(s, {1s, {}, fault_kind::set_members, {node_id{1}, node_id{2}, node_id{3}}, 0});
  const auto near_write = [&](const protocol& ordering) {
    return play(s, {}, ordering).at(node_id{1}, request_kind::write).p99();
  };
  auto forgetful = *find_protocol("mencius");
  CHECK(near_write(forgetful) <= 12);
  forgetful.make_roles = [](const protocol_context& context) {
    auto bent = context;
    if (context.epoch > epoch_id{0})
      bent.account = std::make_shared<instant_links>();
    return find_protocol("mencius")->make_roles(bent);
  };
  CHECK(near_write(forgetful) > 12);
}

TEST_CASE("a revoker that asks its own acceptor first lengthens the pause at the next failure" *
          doctest::skip(sanitized)) {
  // Site 2 loses site 1 for a while and tries in vain to revoke its lane. Later site 1 needs site 2's vote.
  auto s = calm("equal", 20, 1s);
  add_fault(s, {1200ms, 200ms, fault_kind::one_way, {node_id{1}, node_id{2}}, 0});
  add_fault(s, {warm + 200ms, 10s, fault_kind::crash, {node_id{3}}, 0});
  s.settle = 1s;
  const auto asks_self_first = [](const role_identity& who) -> defect {
    return {[self = who.self.node](std::vector<effect>& list) {
      for (auto& one : list)
        if (auto* sent = std::get_if<send_effect>(&one); sent != nullptr &&
                                                         sent->message.get<mencius::Prepare>() != nullptr &&
                                                         std::ranges::count(sent->to, self) == 0)
          sent->to.push_back(self);
    }};
  };
  CHECK(play(s).slowest_write(warm, node_id{3}) <= 300);
  CHECK(play(s, asks_self_first).slowest_write(warm, node_id{3}) > 300);
}

}  // namespace wide_latency_test
