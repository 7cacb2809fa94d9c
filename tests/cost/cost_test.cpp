// SPDX-License-Identifier: BSD-3-Clause
// Compares the work of common operations with costs.txt.
#include "actors/sanitized.hpp"
#include "quorate/pool.hpp"
#include "quorate/replicate.hpp"
#include "quorate/workflow.hpp"
#include "runtime/embed/local_cluster.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "tests/cost/allocations.hpp"
#include "tests/cost/cost_table.hpp"
#include "tests/cost/counted_cluster.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

namespace quorate::testing::cost {

namespace {

constexpr std::size_t rounds = 100;
constexpr std::size_t key_count = 64;
constexpr std::size_t value_bytes = 100;
constexpr std::size_t stream_credit_bytes = std::size_t{64} * 1024;
constexpr std::chrono::seconds request_timeout{5};
/// Within this time, the other nodes hear of a decision and execute it.
constexpr std::chrono::milliseconds deferred_work_time{40};

enum class mutant : std::uint8_t { none, extra_message, extra_read, extra_row, extra_allocation };

struct visit_counter {
  mutant waste = mutant::none;

  static std::string key(const std::string& page) { return page; }

  [[nodiscard]] int on(const std::string& page, quorate::state& state) const {
    auto visits = state.map<std::string, int>("visits");
    const auto total = visits.get_or(page) + 1;
    visits.put(page, total);
    if (waste == mutant::extra_read)
      static_cast<void>(visits.get("other"));
    if (waste == mutant::extra_row)
      visits.put("other", total);
    if (waste == mutant::extra_allocation) {
      void* volatile block = ::operator new(1);
      ::operator delete(block);
    }
    return total;
  }
};

/// Each page is an entity that counts its visits.
struct page_entity {
  static constexpr std::string_view keyspace = "pages";
  bool publishes = false;

  static std::string key(const std::string& page) { return page; }

  [[nodiscard]] int on(const std::string& /*page*/, quorate::state& state) const {
    auto visits = state.entity().value<int>("visits");
    const auto total = visits.get_or() + 1;
    visits.put(total);
    if (publishes)
      state.publish(total);
    return total;
  }
};

/// Visits a page in each step, and returns the page's last total.
struct page_tour {
  static constexpr std::string_view keyspace = "tours";
  static constexpr int steps = 3;

  static std::string key(const std::string& page) { return page; }

  int run(const std::string& page, quorate::flow& flow) const {
    auto total = 0;
    for (auto step = 0; step < steps; ++step)
      total = *flow.ask<page_entity>("page", page);
    return total;
  }
};

struct measurer {
  using handle = caf::typed_actor<caf::result<std::int32_t>(std::string)>;
};

shared_pools pool_on_second_node() {
  const auto measure = []() -> measurer::handle::behavior_type {
    return {[](const std::string& text) { return static_cast<std::int32_t>(text.size()); }};
  };
  return std::make_shared<const std::vector<pool_definition>>(
      1, make_pool<measurer>("lengths", measure, {.nodes = {"n2"}}));
}

client_request put_request(const std::string& key) {
  const auto command = kvs::put(key, std::string(value_bytes, 'v'));
  return {token{}, request_kind::write, key, to_service(key_value_service, command), request_timeout};
}

client_request get_request(const std::string& key) {
  return {token{}, request_kind::read, key, to_service(key_value_service, kvs::get(key)), request_timeout};
}

client_request visit_request(const std::string& key) {
  const auto encoded = encode_request<visit_counter>("visits", key);
  return {token{}, request_kind::write, encoded.key, encoded.body, request_timeout};
}

client_request keyspace_request(const std::string& key) {
  auto request = put_request(key);
  request.body = payload{kvs::put(key, std::string(value_bytes, 'v'))};
  request.shards.keyspace = "cost";
  return request;
}

client_request pool_request_for(const std::string& text) {
  const auto encoded =
      make_actor_request({"lengths", message_name<std::string>(), {}, encode_value(text)}, false);
  client_request request{token{}, request_kind::write, {}, encoded.body, request_timeout};
  request.for_pool = true;
  return request;
}

template <class Class>
client_request entity_request(std::string_view actor, const std::string& key) {
  const auto encoded = encode_request<Class>(actor, key);
  client_request request{token{}, request_kind::write, encoded.key, encoded.body, request_timeout};
  request.shards = {.keyspace = std::string{Class::keyspace}, .machine = std::string{actor_machine_name}};
  return request;
}

client_request page_request(const std::string& key) {
  return entity_request<page_entity>("page", key);
}

client_request tour_request(const std::string& key) {
  return entity_request<workflow<page_tour>>("tour", key);
}

/// One request of an operation, and its reply.
struct exchange {
  std::string key;
  int number;  ///< counts the requests for this key, from 1
  std::string_view response;
};

effect_wire::Event await_event(counted_cluster& cluster, const std::string& key) {
  const auto rows = cluster.await_rows(request_timeout);
  REQUIRE(rows.size() == 1);
  effect_wire::Event event;
  REQUIRE(event.ParseFromString(std::string{rows.front().bytes.view()}));
  REQUIRE(event.from().key() == key);
  return event;
}

void check_total(counted_cluster& /*cluster*/, const exchange& last) {
  REQUIRE(decode_value<int>(last.response).value_or(0) == last.number);
}

void check_published_total(counted_cluster& cluster, const exchange& last) {
  check_total(cluster, last);
  REQUIRE(decode_value<int>(await_event(cluster, last.key).body()).value_or(0) == last.number);
}

void check_completed_tour(counted_cluster& cluster, const exchange& last) {
  REQUIRE_MESSAGE(decode_value<bool>(last.response).value_or(false), "the request must start a new run");
  const auto event = await_event(cluster, last.key);
  REQUIRE(event.type() == std::string{workflow_messages::ended});
  workflow_wire::Ended ended;
  REQUIRE(ended.ParseFromString(event.body()));
  REQUIRE_MESSAGE(ended.status() == workflow_wire::COMPLETED, ended.reason());
  REQUIRE(decode_value<int>(ended.result()).value_or(0) == page_tour::steps);
}

struct operation {
  const char* name;
  client_request (*request)(const std::string& key);
  std::size_t requests_per_round = 1;
  std::size_t keys = key_count;
  /// Waits for the rest of the round, and checks its result. Null: the reply's code is enough.
  void (*check)(counted_cluster& cluster, const exchange& last) = nullptr;
  bool is_followed = false;  ///< a client of the first node follows the events of the request's shard
};

constexpr std::size_t warm_up_rounds = key_count;
constexpr operation batch_of_puts{"batch", put_request, key_count};
constexpr operation actor_command{"actor", visit_request};
/// It bypasses the log, so one protocol is enough.
constexpr operation pool_call{"pool", pool_request_for};
constexpr std::array operations{operation{"put", put_request},
                                batch_of_puts,
                                operation{"get", get_request},
                                actor_command,
                                operation{"keyspace", keyspace_request},
                                operation{.name = "entity", .request = page_request, .check = check_total},
                                operation{.name = "event",
                                          .request = page_request,
                                          .keys = 1,
                                          .check = check_published_total,
                                          .is_followed = true},
                                operation{.name = "workflow",
                                          .request = tour_request,
                                          .keys = warm_up_rounds + rounds,
                                          .check = check_completed_tour,
                                          .is_followed = true}};

void run_round(counted_cluster& cluster, const operation& what, std::size_t round) {
  const auto key_of = [&](std::size_t i) { return "k" + std::to_string(10'000 + (round + i) % what.keys); };
  std::vector<client_request> requests;
  for (std::size_t i = 0; i < what.requests_per_round; ++i)
    // NOLINTNEXTLINE(performance-inefficient-vector-operation): costs.txt counts these allocations.
    requests.push_back(what.request(key_of(i)));
  const auto replies = cluster.submit(std::move(requests));
  REQUIRE(replies.size() == what.requests_per_round);
  for (const auto& reply : replies) {
    REQUIRE_MESSAGE(reply.code == errc::ok, std::string{reply.body.view()});
    if (replies.size() > 1)
      REQUIRE_MESSAGE((reply.batch != batch_id{} && reply.batch == replies.front().batch),
                      "the requests of a round must share one batch");
  }
  if (what.check != nullptr)
    what.check(cluster, {key_of(0), static_cast<int>(round / what.keys) + 1, replies.front().body.view()});
}

/// Contains all counted work. It is not inlined, so that callgrind's --toggle-collect can name it.
[[gnu::noinline]] void run_measured_rounds(counted_cluster& cluster, const operation& what, mutant waste) {
  for (auto round = warm_up_rounds; round < warm_up_rounds + rounds; ++round) {
    if (waste == mutant::extra_message)
      cluster.send_needless_message();
    run_round(cluster, what, round);
  }
  cluster.run_for(deferred_work_time);
}

/// The cluster has only the keyspaces, actors and pools that the operation needs.
counted_cluster cluster_for(cluster_spec spec, const operation& what, mutant waste) {
  const auto request = what.request("k");
  const auto& keyspace = request.shards.keyspace;
  std::vector<replicated_actor> actors{replicate<visit_counter, std::string>("visits", {waste})};
  const auto add_keyspace = [&](replicated_actor actor) {
    spec.keyspaces.push_back({.name = actor.keyspace.value(), .shards = 1, .machine = spec.machine});
    actors.push_back(std::move(actor));
  };
  if (keyspace == page_entity::keyspace) {
    add_keyspace(replicate<page_entity, std::string>("page", {.publishes = what.is_followed}));
  } else if (keyspace == page_tour::keyspace) {
    add_keyspace(replicate<page_entity, std::string>("page"));
    add_keyspace(make_workflow<page_tour>("tour"));
  } else if (!keyspace.empty()) {
    spec.keyspaces = {{.name = keyspace, .shards = 1}};
  }
  return {spec, actor_machine(std::move(actors)), request.for_pool ? pool_on_second_node() : nullptr};
}

/// Counts the operation on a new cluster, after a warm-up that writes all keys that it reuses.
cost_table measure(const std::string& protocol, const operation& what, mutant waste = mutant::none) {
  const auto name = protocol + "/" + what.name;
  INFO(name);
  auto spec = local_spec(std::string{actor_machine_name}, 3);
  spec.protocol = protocol;
  auto cluster = cluster_for(spec, what, waste);
  cluster.run_for(std::chrono::seconds{3});
  run_round(cluster, batch_of_puts, 0);
  if (const auto request = what.request("k"); what.is_followed)
    cluster.subscribe({.id = {},
                       .credits = stream_credit_bytes,
                       .service = actor_service,
                       .shards = request.shards,
                       .key = request.key});
  for (std::size_t round = 0; round < warm_up_rounds; ++round)
    run_round(cluster, what, round);
  cluster.run_for(deferred_work_time);
  static_cast<void>(cluster.take_counts());
  run_measured_rounds(cluster, what, waste);
  cost_table table{toolchain(), {}};
  const auto work = cluster.take_counts();
  for (std::size_t node = 0; node < work.size(); ++node)
    table.rows[name + "/" + spec.nodes[node].name] = {work[node]};
  return table;
}

/// Returns each protocol and operation that the table has rows for.
std::vector<std::pair<std::string, operation>> measurements() {
  std::vector<std::pair<std::string, operation>> all;
  for (const auto* protocol : {"mencius", "paxos", "raft"})
    for (const auto& what : operations)
      all.emplace_back(protocol, what);
  all.emplace_back("mencius", pool_call);
  return all;
}

cost_table measure_all() {
  cost_table table{toolchain(), {}};
  for (const auto& [protocol, what] : measurements())
    table.rows.merge(measure(protocol, what).rows);
  return table;
}

}  // namespace

TEST_CASE("each operation costs exactly what the table records") {
  const auto path = source_dir() + "/tests/cost/costs.txt";
  std::ostringstream content;
  content << std::ifstream{path}.rdbuf();
  auto recorded = parse_table(content.str());
  const auto measured = measure_all();
  if (std::getenv("QUORATE_WRITE_COSTS") != nullptr) {
    const auto* reason = std::getenv("QUORATE_COST_REASON");
    recorded = updated(recorded, measured, reason != nullptr ? reason : "");
    std::ofstream file{path};
    file << format_table(recorded) << std::flush;
    REQUIRE_MESSAGE(file.good(), "cannot write ", path);
  }
  if (recorded.toolchain != measured.toolchain)
    MESSAGE("Allocations are neither checked nor updated, because this toolchain is: ", measured.toolchain);
  if (const auto changes = differences(recorded, measured); !changes.empty())
    FAIL("The work of ", rounds, " rounds differs from tests/cost/costs.txt:\n", changes,
         "If counts only fell, record them:\n"
         "  QUORATE_WRITE_COSTS=1 build/release/tests/cost_test\n"
         "If one rose, remove the extra work, or record why it is needed:\n"
         "  QUORATE_WRITE_COSTS=1 QUORATE_COST_REASON='...' build/release/tests/cost_test\n"
         "Then commit the table with your change.");
}

// For profilers; docs/internals/testing.md has the command.
TEST_CASE("one operation alone" * doctest::skip()) {
  for (const auto& [protocol, what] : measurements()) {
    const auto name = protocol + "/" + what.name;
    SUBCASE(name.c_str()) {
      MESSAGE(format_table(measure(protocol, what)));
    }
  }
}

TEST_CASE("the counts do not depend on what the process has run before") {
  const auto changes = differences(measure_all(), measure_all());
  CHECK_MESSAGE(changes.empty(), changes);
}

TEST_CASE("one extra message, row or allocation per command is caught") {
  const auto plain = measure("mencius", actor_command);
  const auto check_caught = [&](mutant waste, const std::string& row, std::uint64_t counts::*count) {
    const auto wasteful = measure("mencius", actor_command, waste);
    CHECK(wasteful.rows.at(row).work.*count == plain.rows.at(row).work.*count + rounds);
    CHECK(differences(plain, wasteful).find(row) != std::string::npos);
    CHECK_THROWS_AS(static_cast<void>(updated(plain, wasteful, "")), std::runtime_error);
  };
  check_caught(mutant::extra_message, "mencius/actor/n1", &counts::peer_messages);
  check_caught(mutant::extra_message, "mencius/actor/n2", &counts::actor_messages);
  check_caught(mutant::extra_read, "mencius/actor/n3", &counts::rows_read);
  check_caught(mutant::extra_row, "mencius/actor/n3", &counts::rows_written);
  if (!sanitized)
    check_caught(mutant::extra_allocation, "mencius/actor/n3", &counts::allocations);
}

}  // namespace quorate::testing::cost
