// SPDX-License-Identifier: BSD-3-Clause
// The commands of a client whose only node has no vote, as an instance's or an embedded node's handles are.
#include "runtime/client/in_process_backend.hpp"
#include "runtime/embed/local_cluster.hpp"
#include "tests/harness/caf/deterministic_system.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::non_voter_test {

namespace {

using namespace std::chrono_literals;

/// Counts how often each command was executed. A query is a command's body.
class tally final : public state_machine {
public:
  [[nodiscard]] std::string_view name() const override { return "tally"; }
  void apply(log_index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    for (const auto& c : commands) {
      state.put(std::string{c.body}, state.get(c.body).value_or("") + "x");
      answers.emplace_back();
    }
  }
  [[nodiscard]] machine_answer query(std::string_view key, const store_view& view) const override {
    return {errc::ok, view.get(key).value_or("")};
  }
};

class outpost {
public:
  explicit outpost(std::uint64_t seed)
      : det{seed}, cluster{std::make_unique<local_cluster>(
                       det.system(), local_spec("tally", 3),
                       local_options{.make_machine = [] { return std::make_unique<tally>(); },
                                     .deterministic = true,
                                     .seed = seed,
                                     .logger = [](severity, node_id, std::string_view, const std::string&) {},
                                     .verify = true,
                                     .keyspaces = true})},
        client{det.system(),
               {.cluster = local_spec("tally", 3).name, .limits = {.deadline = 2s}, .seed = seed}} {
    run_for(2s);
    CHECK(await([&](const auto& done) { cluster->add_observer("n4", done); }).code == errc::ok);
    client.attach(0, cluster->client_service_of(node_id{4}));
    run_for(1s);
  }
  ~outpost() {
    client.close();
    cluster.reset();
    det.drain();
  }

  template <class Begin>
  client_reply await(Begin begin) {
    const auto reply = std::make_shared<std::optional<client_reply>>();
    begin([reply](client_reply r) { *reply = std::move(r); });
    REQUIRE(det.run_until([&] { return reply->has_value(); }, 60s));
    return std::move(**reply);
  }
  void run_for(duration time) {
    static_cast<void>(det.run_until([] { return false; }, time));
  }
  void submit() {
    const auto number = results.size();
    results.emplace_back();
    client.submit(
        {.body = payload{std::to_string(number)},
         .done = [this, number](const backend::response& response) { results[number] = response.code; }});
  }
  /// Returns how many have succeeded.
  std::size_t check_results() {
    run_for(5s);
    for (std::size_t number = 0; number < results.size(); ++number) {
      CAPTURE(number);
      const auto times =
          await([&](const auto& done) {
            cluster->submit(node_id{1},
                            {token{}, request_kind::read, {}, payload{std::to_string(number)}, 10s}, done);
          }).body.size();
      REQUIRE(results[number]);
      if (results[number] == errc::unknown_outcome)
        CHECK(times <= 1);
      else
        CHECK(times == (results[number] == errc::ok ? 1 : 0));
    }
    return static_cast<std::size_t>(std::ranges::count(results, errc::ok));
  }

  std::vector<std::optional<errc>> results;
  deterministic_system det;
  std::unique_ptr<local_cluster> cluster;
  in_process_backend client;
};

}  // namespace

TEST_CASE("a node without a vote serves its own clients' commands, also while a member is down") {
  outpost o{1};
  for (auto i = 0; i < 12; ++i) {
    if (i == 6)
      o.cluster->crash(node_id{2});
    o.submit();
    o.run_for(100ms);
  }
  CHECK(o.check_results() == 12);
}

TEST_CASE("a forwarded command is never reported as not executed, when its node is cut off or removed") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    outpost o{seed};
    prng random{seed};
    for (auto round = 0; round < 12; ++round) {
      if (round == 9)
        o.cluster->remove("n4", [](const client_reply&) {});
      o.submit();
      o.run_for(std::chrono::microseconds{random.below(2'000)});
      o.cluster->cut_off(node_id{4}, round < 9 && random.chance(50));
      o.run_for(round < 9 ? std::chrono::milliseconds{random.below(3'000)} : 1ms);
      o.cluster->cut_off(node_id{4}, false);
    }
    CHECK(o.check_results() > 0);
  }
}

}  // namespace quorate::testing::non_voter_test
