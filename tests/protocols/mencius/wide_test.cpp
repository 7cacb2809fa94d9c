// SPDX-License-Identifier: BSD-3-Clause
// The rules of a wide member, one role at a time.
#include "protocols/mencius/acceptor.hpp"
#include "protocols/mencius/learner.hpp"
#include "protocols/mencius/proposer.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/harness/core/slow_account.hpp"
#include "tests/protocols/mencius/messages.hpp"
#include "tests/protocols/role_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::mencius_wide_test {

namespace {

using namespace std::chrono_literals;

/// The context of n1, whose round trips to n2 and n3 are 20 and 80 ms.
struct distant_members {
  std::shared_ptr<slow_account> account = std::make_shared<slow_account>();
  protocol_context context = context_of(3);

  distant_members() {
    account->round_trips = {{n2, 20ms}, {n3, 80ms}};
    context.account = account;
  }
};

struct wide_proposer : distant_members, lone_role<me::proposer> {
  wide_proposer() : lone_role(context) {
    start();
    me::Reserved reserved;
    reserved.set_ceiling(me::lane_blocks{}.ceiling);
    on(n1, reserved);
    me::Pace wide;
    wide.set_wide(true);
    wide.set_quorum_round_trip(20'000'000);
    on(n1, wide);
  }
  /// Returns whether the command was suggested at once.
  bool suggests(std::size_t bytes) {
    command c;
    c.id = {session_id{1}, sequence{++commands}};
    c.body = payload{std::string(bytes, 'x')};
    return has(on(n1, propose{{c}}), "Suggest");
  }

  std::uint64_t commands = 0;
};

}  // namespace

TEST_CASE("the option pace takes auto, on and off, and names them otherwise") {
  me::options how;
  CHECK(!me::read_options({{"pace", "off"}, {"window", "2"}}, how));
  CHECK((how.pace == me::pace_mode::off && how.window == 2));
  CHECK(!me::read_options({{"pace", "true"}}, how));
  CHECK(how.pace == me::pace_mode::on);
  const auto wrong = me::read_options({{"pace", "0"}}, how);
  REQUIRE(wrong);
  CHECK(has(wrong->message, "must be auto, on or off"));
}

TEST_CASE("a member becomes wide at a round trip of 10 ms, and stays so until all are below 5 ms") {
  distant_members members;
  members.account->round_trips.clear();
  lone_role<me::learner> learner{members.context};
  CHECK(!has(learner.start(), "Pace"));
  auto wide = false;
  for (const auto& [trip, expected] :
       {std::pair{9ms, false}, {10ms, true}, {5ms, true}, {4ms, false}, {9ms, false}}) {
    members.account->round_trips[n3] = trip;
    learner.pass(100ms);
    learner.tick(2);
    for (const auto& told : learner.sent<me::Pace>())
      wide = told.wide();
    CHECK(wide == expected);
  }
}

TEST_CASE("a wide owner stays half a round trip ahead of the clock, and yields after ten idle seconds") {
  wide_proposer p;
  p.pass(5ms);
  // 5 ms of pace, 10 ms of lead and 1.25 ms towards the next beat, in three lanes.
  CHECK(has(p.tick(2), "OwnClaim{claim { upto: 486 } pace: 50}"));
  p.pass(10s);
  const auto yielded = p.tick(2);
  CHECK(p.sent<me::OwnClaim>().at(0).claim().upto() > me::slot{1} << 22);
  CHECK(!has(yielded, "set_timer"));
}

TEST_CASE("a wide owner has 64 short batches open, and long ones up to its window") {
  for (const auto& [bytes, expected] : {std::pair{10, 64}, {512 * 1024, 16}}) {
    wide_proposer p;
    auto open = 0;
    while (open < 100 && p.suggests(static_cast<std::size_t>(bytes)))
      ++open;
    CHECK(open == expected);
    p.role.verify();
  }
}

TEST_CASE("a suggestion is repeated to no member within 1.5 round trips") {
  wide_proposer p;
  REQUIRE(p.suggests(1));
  const auto repeated_after = [&](duration wait) {
    p.pass(wait);
    p.tick(1);
    return p.sent_to<with_payload<me::Suggest>>();
  };
  CHECK(repeated_after(29ms).empty());
  CHECK(repeated_after(1ms) == std::vector{n1, n2});
  CHECK(repeated_after(120ms) == std::vector{n1, n2, n3});
}

TEST_CASE("a wide member hands its commands to the nearest member that complained") {
  wide_proposer p;
  p.on(n2, me::Slow{});
  p.on(n3, me::Slow{});
  p.suggests(1);
  CHECK(p.sent_to<with_payload<me::HandOff>>() == std::vector{n2});
}

TEST_CASE("a bound is untouched unless a promise covers it or the floor is above it") {
  lone_role<me::acceptor> a{context_of(3)};
  const auto untouched = [&](std::optional<me::slot> bound) {
    me::BarrierQuery query;
    if (bound)
      query.set_bound(*bound);
    a.on(n2, query);
    return a.sent<me::BarrierReply>().at(0).untouched();
  };
  CHECK(untouched(0));
  CHECK(!untouched(std::nullopt));
  a.on(n3, prepare_lane(1, 10, 20, {1, n3}));
  CHECK(untouched(7));
  CHECK(!untouched(10));
  CHECK(!untouched(19));
  CHECK(untouched(22));
  a.on(n1, forget{cursor{25}});
  CHECK(!untouched(22));
  CHECK(untouched(25));
}

}  // namespace quorate::testing::mencius_wide_test
