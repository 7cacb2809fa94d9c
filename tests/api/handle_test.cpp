// SPDX-License-Identifier: BSD-3-Clause
#include "tests/api/journal.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace api_test::handles {

/// A response that can be encoded, but throws when it is decoded.
struct Brittle {
  template <class Inspector>
  friend bool inspect(Inspector& f, Brittle& x) {
    if constexpr (Inspector::is_loading)
      throw std::length_error{"brittle"};
    return f.object(x).fields();
  }
};

}  // namespace api_test::handles

QUORATE_MESSAGE_BLOCK(7, api_test::handles::Brittle)

namespace api_test::handles {

using namespace quorate;
using namespace std::chrono_literals;

using number_reply = test_cluster::reply<std::int64_t>;

static_assert(
    std::is_same_v<actor_handle<journal>,
                   caf::typed_actor<caf::result<std::int64_t>(Write), caf::result<std::int64_t>(Last),
                                    caf::result<void>(Clear), caf::result<Echo>(Echo)>>);

template <class Message>
constexpr bool can_call = requires(test_cluster& c, actor_handle<journal> h) {
  c.call(h, Message{});
};
static_assert(can_call<Write> && !can_call<Unhandled> && !can_call<kv_put>);

TEST_CASE("a handle carries structs, Protobuf messages and void responses to the actor of its name") {
  test_cluster fixture{{}, journal_named("a"), journal_named("b")};
  const auto a = fixture.actor<journal>("a");
  CHECK((a == fixture.actor<journal>("a")));
  CHECK(value_of(fixture.call(a, Write{1, 7})) == 0);
  CHECK(value_of(fixture.call(fixture.actor<journal, Last>("a"), Last{1})) == 7);
  CHECK(value_of(fixture.call(fixture.actor<journal>("b"), Last{1})) == 0);
  Echo echo;
  echo.set_key("k");
  CHECK(value_of(fixture.call(a, echo)).key() == "k");
  CHECK(caf::to_string(caf::make_message(echo)).find("key") != std::string::npos);
  CHECK(static_cast<bool>(fixture.call(a, Clear{})));
  CHECK(value_of(fixture.call(a, Last{1})) == 0);
}

TEST_CASE("errors distinguish rejected, not executed and unknown outcome") {
  test_cluster fixture{{.handles = {.timeout = 1s}}, journal_named("a")};
  const auto a = fixture.actor<journal>("a");
  const auto rejected = error_of(fixture.call(a, Write{1, -1}));
  CHECK((rejected == request_error::rejected));
  CHECK(error_message(rejected) == "minus one");
  CHECK(error_cause(rejected) == "precondition_failed");
  CHECK(caf::to_string(rejected).starts_with("rejected("));
  CHECK((error_of(fixture.call(a, Write{1, -2})) == request_error::rejected));
  CHECK((error_of(fixture.call(fixture.actor<journal>("missing"), Write{1, 1})) == request_error::rejected));
  Echo huge;
  huge.set_value(std::string(2 << 20, 'x'));
  CHECK(error_cause(error_of(fixture.call(a, huge))) == "too_large");
  CHECK((classify(caf::sec::request_timeout) == request_error::unknown_outcome));

  // A node has proposed the command, and cannot learn its fate.
  fixture.set_network_faults({.loss_percent = 100});
  CHECK((error_of(fixture.call(a, Write{1, 1})) == request_error::unknown_outcome));
  for (const auto node : {1, 2, 3})
    fixture.crash(node);
  fixture.run_for(1ms);  // otherwise the seed decides whether the handle knows of the crashes
  CHECK((error_of(fixture.call(a, Write{2, 1})) == request_error::not_executed));
  CHECK((error_of(fixture.call(a, Last{2})) == request_error::not_executed));
  fixture.set_network_faults({});
  for (const auto node : {1, 2, 3})
    fixture.restart(node);
  fixture.run_for(2s);
  CHECK(value_of(fixture.call(a, Last{2})) == 0);
}

TEST_CASE("requests beyond the limit fail at once, and the others are executed") {
  test_cluster fixture{{.handles = {.requests_max = 10}}, journal_named("a")};
  const auto a = fixture.actor<journal>("a");
  std::vector<number_reply> replies;
  for (std::int64_t i = 1; i <= 12; ++i)
    replies.push_back(fixture.request(a, Write{1, i}));
  CHECK((error_of(replies[11].get()) == request_error::not_executed));
  CHECK(error_cause(error_of(replies[10].get())) == "overloaded");
  CHECK(value_of(replies[9].get()) == 9);
  CHECK(value_of(fixture.call(a, Write{1, 13})) == 10);
}

TEST_CASE("a handle survives a sender that fails") {
  test_cluster fixture{{.nodes = 1}, journal_named("a")};
  const auto a = fixture.actor<journal>("a");
  const auto sender = fixture.system().spawn([a](caf::event_based_actor* self) -> caf::behavior {
    self->link_to(a);
    self->send(a, Write{1, 1});
    return {[self](std::int64_t) {
      self->quit(caf::sec::runtime_error);
      return caf::make_error(caf::sec::unexpected_message);
    }};
  });
  fixture.run_for(2s);
  CHECK(value_of(fixture.call(a, Last{1})) == 1);
}

TEST_CASE("a handle survives a response that throws when it is decoded") {
  struct workshop {
    [[nodiscard]] Brittle on(const Clear&, state&) const { return {}; }
    [[nodiscard]] std::int64_t on(const Last& last, const state&) const { return last.writer; }
  };
  test_cluster fixture{{.nodes = 1}, replicate<workshop, Clear, Last>("w")};
  const auto w = fixture.actor<workshop, Clear, Last>("w");
  CHECK(error_cause(error_of(fixture.call(w, Clear{}))) == "unknown_outcome");
  CHECK(value_of(fixture.call(w, Last{4})) == 4);
}

TEST_CASE("code written for any cluster can call through a test cluster") {
  test_cluster fixture{{.nodes = 1}, journal_named("a")};
  cluster_access& any = fixture;
  const auto a = any.actor<journal>("a");
  CHECK(value_of(any.call(a, Write{1, 7})) == 0);
  CHECK((error_of(any.call(a, Write{1, -1})) == request_error::rejected));
  CHECK(value_of(any.call(a, Last{1})) == 7);
}

TEST_CASE("256 commands of one sender share a few round trips") {
  test_cluster fixture{{}, journal_named("a")};
  const auto a = fixture.actor<journal>("a");
  REQUIRE(static_cast<bool>(fixture.call(a, Clear{})));
  // A round trip now takes about 20 ms of simulated time.
  fixture.set_network_faults({.delay_max = 20ms});
  std::vector<number_reply> replies;
  for (std::int64_t i = 1; i <= 256; ++i)
    replies.push_back(fixture.request(a, Write{1, i}));
  CHECK(fixture.run_until([&] { return replies.back().ready(); }, 1s));
  CHECK(value_of(replies.back().get()) == 255);
}

TEST_CASE("a sender's commands and queries take effect once and in order under faults") {
  for (const auto* protocol : {"mencius", "paxos", "raft"})
    for (std::uint64_t seed = 1; seed <= (testing::full_run() ? 100 : 3); ++seed) {
      CAPTURE(std::string{protocol});
      CAPTURE(seed);
      test_cluster fixture{{.protocol = protocol, .handles = {.timeout = 60s}, .seed = seed},
                           journal_named("a")};
      const auto a = fixture.actor<journal>("a");
      REQUIRE(static_cast<bool>(fixture.call(a, Clear{})));
      fixture.set_network_faults({.loss_percent = 5, .duplicate_percent = 5, .delay_max = 10ms});
      std::vector<std::pair<number_reply, std::int64_t>> expected;
      std::int64_t written = 0;
      for (int round = 0; round < 6; ++round) {
        const auto node = 1 + (round + static_cast<int>(seed)) % 3;
        for (int burst = 0; burst < 8; ++burst) {
          if (burst == 4)
            round % 2 == 0 ? fixture.crash(node) : fixture.partition({node});
          for (int i = 0; i < 4; ++i, ++written)
            expected.emplace_back(fixture.request(a, Write{1, written + 1}), written);
          // An exception undoes the command's place in the sequence too.
          if (burst == 6)
            fixture.request(a, Write{1, -2});
          fixture.run_for(2ms);
        }
        expected.emplace_back(fixture.request(a, Last{1}), written);
        expected.emplace_back(fixture.request(a, Last{1}), written);
        fixture.run_for(300ms);
        fixture.restart(node);
        fixture.heal();
      }
      for (const auto& [reply, number] : expected)
        REQUIRE(value_of(reply.get()) == number);
    }
}

TEST_CASE("the key-value store and the log have handles") {
  test_cluster fixture;
  const auto store = fixture.kv();
  const auto first = value_of(fixture.call(store, kv_put{"a/1", "x"})).revision;
  CHECK(error_cause(error_of(fixture.call(store, kv_put{.key = "a/1", .value = "y", .if_revision = 0}))) ==
        "precondition_failed");
  CHECK(value_of(fixture.call(store, kv_put{.key = "a/1", .value = "y", .if_revision = first})).revision ==
        first + 1);
  CHECK(value_of(fixture.call(store, kv_increment{"a/2", 5})).value == 5);
  CHECK(value_of(fixture.call(store, kv_get{"a/1"})).item.value_or(kv_item{}).value == "y");
  const auto page = value_of(fixture.call(store, kv_list{.prefix = "a/", .limit = 1}));
  REQUIRE((page.more && page.items.size() == 1));
  CHECK(value_of(fixture.call(store, kv_erase{"a/", true})).count == 2);
  const auto rest = value_of(fixture.call(store, kv_list{"a/", page.items[0].key, 10, page.revision}));
  REQUIRE((!rest.more && rest.items.size() == 1));
  CHECK(rest.items[0].value == "5");
  REQUIRE(static_cast<bool>(fixture.call(store, kv_put{"brief", "x", 1s})));
  fixture.run_for(3s);
  CHECK(!value_of(fixture.call(store, kv_get{"brief"})).item);

  const auto log = fixture.log();
  for (std::uint64_t i = 0; i < 3; ++i)
    CHECK(value_of(fixture.call(log, log_append{"k", std::to_string(i)})).index == i);
  CHECK((error_of(fixture.call(log, log_append{"k", ""})) == request_error::rejected));
  CHECK(value_of(fixture.call(log, log_trim{1})).index == 1);
  const auto entries = value_of(fixture.call(log, log_read{}));
  REQUIRE(entries.records.size() == 2);
  CHECK(entries.records[1].value == "2");
  CHECK(error_cause(error_of(fixture.call(log, log_read{.from = 0}))) == "compacted");
}

}  // namespace api_test::handles
