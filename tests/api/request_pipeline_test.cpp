// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/handles/request_pipeline.hpp"

#include "actors/prng.hpp"
#include "runtime/machines/append_log.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/machines/sequenced_services.hpp"

#include <doctest/doctest.h>

#include <map>

namespace api_test::pipeline {

using namespace quorate;
using namespace std::chrono_literals;

/// Rows for commands that only get and put.
struct map_state : machine_state {
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    const auto found = rows.find(std::string{key});
    return found == rows.end() ? std::nullopt : std::optional{found->second};
  }
  void put(std::string key, std::string value) override { rows[std::move(key)] = std::move(value); }
  void erase(std::string key) override { rows.erase(key); }
  [[nodiscard]] std::uint32_t level() const override { return feature_level; }

  std::map<std::string, std::string> rows;
  std::uint32_t feature_level = sequence_level;
};

services::list log_and_store() {
  services::list machines;
  machines.emplace(append_log_service, std::make_unique<append_log>());
  machines.emplace(key_value_service, std::make_unique<key_value>());
  return machines;
}

/// A pipeline and a cluster that executes and responds in any order. A response is a position in the log: that of
/// the appended entry, or the end as a query saw it.
struct rig {
  explicit rig(std::uint64_t seed) : random(seed), pipeline(seed) {}

  void add(std::uint64_t sender, bool is_query) {
    pipeline.add(sender, {token{senders.size()}, is_query, "k", to_service(append_log_service, "1"), 1s});
    senders.push_back(sender);
    queries.push_back(is_query);
  }

  void flush() {
    auto todo = pipeline.take(now);
    transmissions += todo.transmissions.size();
    std::ranges::move(todo.transmissions, std::back_inserter(sent));
    std::ranges::move(todo.results, std::back_inserter(results));
  }

  void execute(std::size_t which, std::size_t node) {
    const auto one = std::move(sent.at(which));
    sent.erase(sent.begin() + static_cast<std::ptrdiff_t>(which));
    std::vector<machine_answer> answers;
    if (one.is_query) {
      answers.push_back({errc::ok, encode_index(appended)});
    } else if (random.chance(forbidden_percent)) {
      answers.push_back({errc::forbidden, "no"});
    } else {
      const command_view command{.id = {}, .key = one.routing_key, .body = one.body.view()};
      machine.apply(log_index{0}, {&command, 1}, state, answers);
      appended += answers[0].code == errc::ok ? 1 : 0;
    }
    responses[node].push_back({one.id, {answers[0].code, payload{answers[0].body}, {}, false, node}});
  }

  void respond(std::size_t node) {
    pipeline.on_response(responses[node].front().first, responses[node].front().second, now);
    responses[node].pop_front();
  }

  void run_shuffled() {
    for (flush(); results.size() < senders.size(); flush()) {
      const auto node = random.below(responses.size());
      if (!sent.empty() && random.chance(50))
        execute(random.chance(80) ? 0 : random.below(sent.size()), node);
      else if (!responses[node].empty())
        respond(node);
    }
  }

  /// Returns the number of round trips.
  std::size_t run_in_order() {
    std::size_t rounds = 0;
    for (flush(); !sent.empty(); flush(), ++rounds)
      while (!sent.empty()) {
        execute(0, 0);
        respond(0);
      }
    return rounds;
  }

  void check_order() const {
    std::map<std::uint64_t, std::uint64_t> log_end;
    std::map<std::uint64_t, std::uint64_t> next_id;
    std::uint64_t acknowledged = 0;
    for (const auto& [id, response] : results) {
      const auto sender = senders[id.value];
      REQUIRE(id.value >= std::exchange(next_id[sender], id.value + 1));
      if (response.code == errc::forbidden)
        continue;
      REQUIRE((response.code == errc::ok));
      const auto position = decode_index(response.body.view()).value_or(0);
      REQUIRE(position >= log_end[sender]);
      log_end[sender] = position + (queries[id.value] ? 0 : 1);
      acknowledged += queries[id.value] ? 0 : 1;
    }
    CHECK(acknowledged == appended);
  }

  prng random;
  request_pipeline pipeline;
  sequenced_services machine{log_and_store()};
  map_state state;
  time_point now{};
  double forbidden_percent = 0;
  std::vector<std::uint64_t> senders;
  std::vector<bool> queries;
  std::vector<request_pipeline::transmission> sent;
  std::array<std::deque<std::pair<request_pipeline::ticket, backend::response>>, 2> responses;
  std::vector<request_pipeline::result> results;
  std::size_t transmissions = 0;
  std::uint64_t appended = 0;
};

TEST_CASE("requests take effect once and in each sender's order, however the cluster reorders them") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    rig r{seed};
    r.forbidden_percent = 3;
    r.state.feature_level = seed % 10 == 0 ? sequence_level - 1 : sequence_level;
    for (int burst = 0; burst < 3; ++burst) {
      for (int run = 0; run < 8; ++run) {
        const auto sender = r.random.below(3);
        const auto is_query = r.random.chance(40);
        for (auto count = r.random.between(1, 10); count > 0; --count)
          r.add(sender, is_query);
      }
      r.run_shuffled();
    }
    r.check_order();
  }
}

TEST_CASE("a run of commands or of queries takes one round trip") {
  rig r{1};
  for (int i = 0; i < 512; ++i)
    r.add(1, i >= 256);
  CHECK(r.run_in_order() == 2);
  CHECK(r.transmissions == 512);
  r.check_order();
}

TEST_CASE("without sequencing, commands are sent one at a time and the state is that of an older release") {
  rig r{1};
  r.state.feature_level = sequence_level - 1;
  for (int i = 0; i < 10; ++i)
    r.add(1, false);
  CHECK(r.run_in_order() == 11);
  r.check_order();
  CHECK(r.state.rows.rbegin()->first.front() == append_log_service);
}

TEST_CASE("frequent gaps in the sequence do not multiply the transmissions") {
  rig r{1};
  r.forbidden_percent = 30;
  for (int i = 0; i < 1000; ++i)
    r.add(1, false);
  r.run_in_order();
  r.check_order();
  CHECK(r.transmissions < 5000);
}

TEST_CASE("a request that waits beyond its deadline is not sent") {
  rig r{1};
  r.add(1, false);
  r.add(1, true);
  r.flush();
  r.now = 2s;
  r.run_in_order();
  REQUIRE(r.results.size() == 2);
  CHECK((r.results[1].response.code == errc::no_quorum));
  CHECK(r.transmissions == 1);
}

TEST_CASE("a sequenced command needs the permissions of the command in it") {
  const sequenced_services machine{log_and_store()};
  const auto plain = to_service(key_value_service, kvs::erase("k"));
  const auto wrapped = sequenced({1, 0, true}, plain.view());
  const command_view command{.id = {}, .key = {}, .body = wrapped.view()};
  const auto needs = machine.needs(command);
  REQUIRE(needs.size() == 1);
  CHECK(
      (needs[0].what == access_verb::write && needs[0].service == key_value_service && needs[0].from == "k"));
  CHECK(machine.frees_space(command));
}

TEST_CASE("a truncated or nested sequence header is rejected") {
  sequenced_services machine{log_and_store()};
  const auto once = sequenced({1, 0, true}, to_service(append_log_service, "1").view());
  const auto twice = sequenced({2, 0, true}, once.view());
  for (const auto body :
       {twice.view(), once.view().substr(0, 5), once.view().substr(0, sequence_header_bytes)}) {
    map_state state;
    std::vector<machine_answer> answers;
    const command_view command{.id = {}, .key = {}, .body = body};
    machine.apply(log_index{0}, {&command, 1}, state, answers);
    CHECK((answers.at(0).code == errc::invalid_command));
  }
}

}  // namespace api_test::pipeline
