// SPDX-License-Identifier: BSD-3-Clause
#include "actors/cached_view.hpp"
#include "actors/machine_extensions.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/messages/query_notice.hpp"
#include "runtime/replica/reader.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/runtime/machines/tally_machine.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::reader_offload_test {

namespace {

/// "count" counts all rows and notes the result in the cache; "note" returns that note.
struct counting_machine : tally, machine_extensions {
  [[nodiscard]] machine_answer query(std::string_view request, const store_view& view) const override {
    auto* note = cached_view::cache_of<std::size_t>(view);
    if (request == "count") {
      std::size_t rows = 0;
      view.scan("", "", [&](std::string_view, std::string_view) { return ++rows > 0; });
      *note = rows;
    }
    return {errc::ok, std::to_string(*note)};
  }
  [[nodiscard]] bool may_interrupt_query(std::string_view) const override { return interruptible; }
  [[nodiscard]] bool is_built_in() const override { return built_in; }

  bool built_in = true;
  bool interruptible = true;
};

struct offloading_reader {
  offloading_reader() {
    store_batch writes;
    for (int i = 0; i < 2'000; ++i)
      writes.put(std::string{store_keys::machine} + std::to_string(i), "x");
    REQUIRE(!state.write(writes, log_index{1}));
  }
  std::string ask(std::vector<query> list) {
    return role.on(node_id{1}, read_job{state.view(), log_index{1}, std::move(list)});
  }
  std::string finish(std::size_t task, duration waited = {}) {
    return role.on(node_id{1}, tasks.at(task)(waited).value_or(read_job{}));
  }
  [[nodiscard]] std::string body() const {
    return std::string{role.sent<query_results>().at(0).list.at(0).body.view()};
  }

  memory_store state;
  std::vector<long_query_task> tasks;
  std::shared_ptr<counting_machine> machine = std::make_shared<counting_machine>();
  lone_role<reader> role{machine, std::make_shared<answer_budget>(), false, false,
                         reader_offload{[this](long_query_task task) { tasks.push_back(std::move(task)); }}};
};

query query_of(std::uint64_t id, const char* request, time_point deadline = time_point::max()) {
  return {token{id}, false, payload{request}, deadline};
}

}  // namespace

TEST_CASE("short queries are answered before long ones, which read the view of their job") {
  offloading_reader r;
  CHECK(r.ask({query_of(1, "count"), query_of(2, "count"), query_of(3, "note")})
            .ends_with("send_now n1 query_results{3 ok}"));
  store_batch more;
  more.put(std::string{store_keys::machine} + "later", "x");
  REQUIRE(!r.state.write(more, log_index{2}));
  CHECK(r.finish(1) == "send_now n1 query_results{2 ok}");
  CHECK(r.finish(0) == "send_now n1 query_results{1 ok}");
  CHECK(r.body() == "2000");
}

TEST_CASE("a long query's cache serves later queries, unless the state was replaced") {
  offloading_reader r;
  r.ask({query_of(1, "count")});
  REQUIRE(r.tasks.size() == 1);
  std::string expected = "2000";
  SUBCASE("the same state") {}
  SUBCASE("another state") {
    r.role.on(node_id{1}, read_job{});
    expected = "0";
  }
  r.finish(0);
  r.ask({query_of(2, "note")});
  CHECK(r.body() == expected);
}

TEST_CASE("a long query does not run if it has waited past its deadline or its reader is gone") {
  long_query_task orphan;
  {
    offloading_reader r;
    r.ask({query_of(1, "count", std::chrono::seconds{1}), query_of(2, "count")});
    CHECK(r.finish(0, std::chrono::seconds{1}) == "send_now n1 query_results{1 overloaded}");
    orphan = r.tasks.at(1);
  }
  CHECK(!orphan({}).has_value());
}

TEST_CASE("a machine that does not allow interruptions never sees one") {
  offloading_reader r;
  r.machine->interruptible = false;
  CHECK(r.ask({query_of(1, "count")}) == "send_now n1 query_results{1 ok}");
  CHECK(r.tasks.empty());
}

TEST_CASE("a query of user code never runs on the reader's thread, and runs once however often it is sent") {
  offloading_reader r;
  r.machine->built_in = false;
  r.ask({query_of(1, "note")});
  CHECK(r.role.sent<query_results>().empty());
  r.ask({query_of(1, "note")});
  REQUIRE(r.tasks.size() == 1);
  CHECK(r.tasks[0].user_type.has_value());
  CHECK(r.finish(0) == "send_now n1 query_results{1 ok}");
}

TEST_CASE("the caller of a long query gets notices until it has finished") {
  offloading_reader r;
  r.ask({query_of(1, "count")});
  for (const auto wait : {query_notice::first_after, query_notice::repeated_every}) {
    CHECK(r.role.wanted<timer_effect>().at(0).after == wait);
    r.role.pass(wait);
    r.role.tick();
    CHECK(r.role.sent<query_results>().at(0).list.at(0).id == query_notice::id_for(token{1}));
  }
  r.finish(0);
  r.role.pass(query_notice::repeated_every);
  r.role.tick();
  CHECK(r.role.effects().empty());
}

}  // namespace quorate::testing::reader_offload_test
