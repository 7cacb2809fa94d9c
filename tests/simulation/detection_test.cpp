// SPDX-License-Identifier: BSD-3-Clause
// How soon a dead node is noticed, and how often a living one is taken for dead: over lost messages, pauses, and ways that are cut in
// one direction.
#include "protocols/registry.hpp"
#include "runtime/members/membership.hpp"
#include "tests/harness/sim/simulator.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <map>

using namespace quorate;
using namespace quorate::testing;

namespace detection_test {

namespace {

using namespace std::chrono_literals;

constexpr node_id victim{5};
constexpr auto lasts = 20s;
constexpr auto away_from = 10s;

struct figures {
  std::vector<int> noticed;      ///< heartbeats of each other node between the victim's end and the note
  std::size_t wrongly = 0;       ///< notes that a node is silent which was there
  std::size_t one_way_seen = 0;  ///< notes that name the way that is cut
};

/// Reads the log lines of all memberships. Their own heartbeats are the clock: one each 100 ms.
class watch : public check {
public:
  watch(verdict& result, figures& out) : check(result), out_(out) {}
  [[nodiscard]] std::string_view name() const override { return "detection"; }
  void crashed(node_id node) override {
    if (node == victim) {
      gone_ = true;
      since_.clear();
    }
  }
  void started(const role_start& p) override {
    if (p.node == victim && p.role == role_kind::membership)
      gone_ = false;
  }
  void sent(const role_start& from, const std::vector<node_id>&, const box& message) override {
    if (message.get<wire::Heartbeat>() != nullptr)
      ++since_[from.node];
  }
  void noted(const role_start& by, severity, const std::string& line) override {
    if (line.ends_with("one-way partition") || line.ends_with("to this node is broken"))
      ++out_.one_way_seen;
    if (line.find(" is unreachable") == std::string::npos)
      return;
    if (gone_ && line.starts_with(text(victim)))
      out_.noticed.push_back(since_[by.node]);
    else
      ++out_.wrongly;
  }

private:
  figures& out_;
  bool gone_ = false;
  std::map<node_id, int> since_;
};

scenario quiet(std::uint64_t seed, double loss) {
  auto s = scenario::from_seed(seed, 5, "mencius");
  s.faults.clear();
  s.network = {};
  s.network.loss = loss;
  s.network.delay_min = 100us;
  s.network.delay_max = 1ms;
  s.clock_drift = 0;
  s.timings = {};
  s.memory = {};
  s.options = {};
  s.faults_for = lasts;
  s.clients.operations_max = 5;
  return s;
}

figures measure(const scenario& s) {
  figures out;
  options how;
  how.checks.push_back([&out](verdict& v) { return std::make_unique<watch>(v, out); });
  const auto r = run(s, *find_protocol("mencius"), how);
  CHECK_MESSAGE(r.ok, r.failure);
  return out;
}

}  // namespace

TEST_CASE("a dead node is noticed within a second, and a living one is seldom taken for dead") {
  const auto seeds = seeds_for_tier(10);
  std::printf("loss %%  wrongly silent, per node and hour  noticed after, heartbeats: median  worst\n");
  for (const double loss : {0.0, 5.0, 10.0, 20.0, 30.0}) {
    std::size_t wrongly = 0;
    std::vector<int> noticed;
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
      auto s = quiet(seed, loss);
      s.faults.push_back({away_from, 5s, fault_kind::crash, {victim}, 0});
      const auto f = measure(s);
      wrongly += f.wrongly;
      noticed.insert(noticed.end(), f.noticed.begin(), f.noticed.end());
    }
    std::ranges::sort(noticed);
    REQUIRE(noticed.size() >= 4 * seeds);  // everybody else, each time
    const auto hours =
        std::chrono::duration<double, std::ratio<3'600>>(lasts).count() * static_cast<double>(seeds) * 5;
    std::printf("%6.0f  %35.1f  %35d  %5d\n", loss, static_cast<double>(wrongly) / hours,
                noticed[noticed.size() / 2], noticed.back());
    CHECK(noticed.back() <= 11);
    if (loss == 0)
      CHECK(wrongly == 0);
  }
}

TEST_CASE(
    "pauses shorter than the limit are forgiven, and a way that is cut in one direction is seen as that") {
  for (const auto pause : {100ms, 200ms, 500ms, 900ms}) {
    std::size_t wrongly = 0;
    for (std::uint64_t seed = 1; seed <= seeds_for_tier(5); ++seed) {
      auto s = quiet(seed, 0);
      for (auto at = 2s; at < lasts; at += 2s)
        s.faults.push_back({at, pause, fault_kind::freeze, {victim}, 0});
      wrongly += measure(s).wrongly;
    }
    std::printf("pauses of %3lld ms: taken for dead in %zu of %d looks\n",
                static_cast<long long>(pause.count()), wrongly, static_cast<int>(seeds_for_tier(5)) * 9 * 4);
    if (pause == 100ms)
      CHECK(wrongly == 0);
  }
  auto s = quiet(1, 0);
  s.faults.push_back({5s, 5s, fault_kind::one_way, {victim, node_id{1}}, 0});
  CHECK(measure(s).one_way_seen >= 2);  // by both ends
}

}  // namespace detection_test
