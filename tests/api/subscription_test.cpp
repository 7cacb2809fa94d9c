// SPDX-License-Identifier: BSD-3-Clause
#include "tests/api/journal.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace api_test::subscriptions {

using namespace quorate;
using namespace std::chrono_literals;

struct received {
  std::vector<kv_change> changes;
  std::vector<log_record> records;
  std::vector<caf::error> ends;
  bool stalls = false;  ///< log messages get no response until `held` is delivered
  caf::response_promise held;
};

caf::actor spawn_subscriber(test_cluster& fixture, const std::shared_ptr<received>& seen) {
  return fixture.system().spawn([seen](caf::event_based_actor* self) -> caf::behavior {
    return {[seen](const kv_changes& m) {
              seen->changes.insert(seen->changes.end(), m.changes.begin(), m.changes.end());
            },
            [seen, self](const log_changes& m) {
              seen->records.insert(seen->records.end(), m.records.begin(), m.records.end());
              if (seen->stalls)
                seen->held = self->make_response_promise();
            },
            [seen](caf::ok_atom) {
              seen->stalls = false;
              seen->held.deliver();
            },
            [seen](const subscription_ended& m) { seen->ends.push_back(m.reason); }};
  });
}

TEST_CASE("a subscription covers its sender's later writes, and ends when it is cancelled") {
  test_cluster fixture;
  const auto seen = std::make_shared<received>();
  const auto store = fixture.kv();
  fixture.request(store, kv_put{"a/0", "before"});
  const auto reply = fixture.request(store, kv_subscribe{"a/", true, 0, spawn_subscriber(fixture, seen)});
  fixture.request(store, kv_put{"a/1", "x"});
  fixture.request(store, kv_put{"b", "outside"});
  fixture.request(store, kv_erase{"a/", true});
  REQUIRE(fixture.run_until([&] { return seen->changes.size() >= 3; }));
  CHECK(seen->changes[0].item.key == "a/1");
  CHECK(static_cast<std::uint64_t>(seen->changes[0].item.revision) == value_of(reply.get()).from);
  CHECK(seen->changes[1].erased);
  CHECK(seen->changes[1].previous.value_or(kv_item{}).value == "before");

  value_of(reply.get()).cancel();
  REQUIRE(static_cast<bool>(fixture.call(store, kv_put{"a/2", "late"})));
  fixture.run_for(100ms);
  CHECK(seen->changes.size() == 3);
  CHECK(seen->ends.empty());
}

TEST_CASE("subscriptions survive the crash and the partition of every node without a gap or a repeat") {
  for (std::uint64_t seed = 1; seed <= (testing::full_run() ? 50 : 2); ++seed) {
    CAPTURE(seed);
    test_cluster fixture{{.handles = {.timeout = 60s}, .seed = seed}};
    const auto seen = std::make_shared<received>();
    const auto subscriber = spawn_subscriber(fixture, seen);
    REQUIRE(
        static_cast<bool>(fixture.call(fixture.kv(), kv_subscribe{.key = "k", .subscriber = subscriber})));
    REQUIRE(
        static_cast<bool>(fixture.call(fixture.log(), log_subscribe{.key = "k", .subscriber = subscriber})));
    std::size_t written = 0;
    for (int round = 0; round < 6; ++round) {
      const auto node = 1 + round % 3;
      for (int i = 0; i < 10; ++i, ++written) {
        if (i == 5)
          round < 3 ? fixture.crash(node) : fixture.partition({node});
        fixture.request(fixture.kv(), kv_put{"k", std::to_string(written)});
        fixture.request(fixture.log(), log_append{"k", std::to_string(written)});
        fixture.request(fixture.log(), log_append{"other", "0"});
        fixture.run_for(1ms);
      }
      REQUIRE(fixture.run_until(
          [&] { return seen->changes.size() >= written && seen->records.size() >= written; }));
      fixture.restart(node);
      fixture.heal();
    }
    fixture.run_for(1s);
    REQUIRE((seen->changes.size() == written && seen->records.size() == written && seen->ends.empty()));
    for (std::size_t i = 0; i < written; ++i) {
      REQUIRE(seen->changes[i].item.value == std::to_string(i));
      REQUIRE(seen->records[i].value == std::to_string(i));
    }
  }
}

TEST_CASE("a slow subscriber pauses its stream at the node") {
  test_cluster fixture{{.nodes = 1}};
  const auto seen = std::make_shared<received>();
  const auto subscriber = spawn_subscriber(fixture, seen);
  const auto log = fixture.log();
  seen->stalls = true;
  REQUIRE(static_cast<bool>(fixture.call(log, log_subscribe{.subscriber = subscriber})));
  constexpr std::size_t entries = 40;
  for (std::size_t i = 0; i < entries; ++i) {
    REQUIRE(static_cast<bool>(fixture.call(log, log_append{"k", std::string(100'000, 'x')})));
    fixture.run_for(10ms);
  }
  CHECK(seen->records.size() == 1);

  SUBCASE("it gets the rest when it resumes") {
    caf::anon_send(subscriber, caf::ok_atom_v);
    CHECK(fixture.run_until([&] { return seen->records.size() == entries; }));
  }
  SUBCASE("little was buffered, so it is told if the rest is gone") {
    REQUIRE(static_cast<bool>(fixture.call(log, log_trim{entries})));
    // The restart empties the node's cache of recent rows.
    fixture.crash(1);
    fixture.restart(1);
    fixture.run_for(1s);
    caf::anon_send(subscriber, caf::ok_atom_v);
    REQUIRE(fixture.run_until([&] { return !seen->ends.empty(); }));
    CHECK(error_cause(seen->ends[0]) == "compacted");
    CHECK(seen->records.size() <= 10);
  }
}

TEST_CASE("a subscription ends with its cluster") {
  const auto seen = std::make_shared<received>();
  {
    test_cluster fixture{{.nodes = 1}};
    REQUIRE(static_cast<bool>(
        fixture.call(fixture.log(), log_subscribe{.subscriber = spawn_subscriber(fixture, seen)})));
  }
  REQUIRE(seen->ends.size() == 1);
  CHECK(error_cause(seen->ends[0]) == "shutting_down");
}

}  // namespace api_test::subscriptions
