// SPDX-License-Identifier: BSD-3-Clause
// The steps of a node's removal, with the test in the place of the planner and the replica.
#include "runtime/server/node_removal.hpp"

#include "tests/runtime/shards/map_fixture.hpp"

#include <deque>

namespace quorate::testing::node_removal_test {

using namespace map_fixture;

namespace {

struct scripted_node : stored_map {
  scripted_node() : stored_map(4) {}

  /// Removes n4. Returns the steps, and the reply's state or error.
  std::string remove() {
    std::string steps;
    const auto view = [this] {
      return std::make_shared<const shard_view>(
          shard_view{map, std::make_shared<const wire::Epoch>(record), nullptr, {}});
    };
    const auto administer = [&](const keyspace_admin& request,
                                const std::function<void(const client_reply&)>& done) {
      steps += request.what == keyspace_admin::action::drain          ? "drain "
               : request.what == keyspace_admin::action::cancel_drain ? "cancel "
                                                                      : "await ";
      done(take(planner));
    };
    const auto reconfigure = [&](const reconfiguration_request&,
                                 const std::function<void(reconfiguration_reply)>& done) {
      steps += "remove ";
      const auto code = take(replica);
      done({.code = code, .state = code == errc::ok ? "closed" : ""});
    };
    reconfiguration_request request{{}, std::chrono::minutes{1}};
    request.change.what = cluster_wish::kind::remove;
    request.change.node.name = "n4";
    remove_node({view, administer, reconfigure, delay}, request, [&](reconfiguration_reply result) {
      steps += "-> " + (result.code == errc::ok ? result.state : std::string{to_string(result.code)});
      reply = std::move(result);
    });
    return steps;
  }

  template <class T>
  static T take(std::deque<T>& script) {
    REQUIRE(!script.empty());
    auto next = script.front();
    script.pop_front();
    return next;
  }

  std::deque<client_reply> planner;
  std::deque<errc> replica;
  reconfiguration_reply reply;
  duration delay{};
};

client_reply planner_reply(std::string_view body = {}, errc code = errc::ok) {
  return {token{}, code, payload{std::string{body}}};
}

}  // namespace

TEST_CASE("a node that gets a replica while it is being removed is drained") {
  scripted_node n;
  SUBCASE("there was no keyspace") {
    n.replica = {errc::bad_members};
    n.planner = {planner_reply(keyspace_change_continues)};
    CHECK(n.remove() == "remove drain -> draining");
  }
  SUBCASE("it needed no drain") {
    REQUIRE(n.run(creation("users", {{1}})) == errc::ok);
    n.replica = {errc::bad_members, errc::ok};
    n.planner = {planner_reply(), planner_reply()};
    CHECK(n.remove() == "drain remove drain remove -> closed");
  }
  SUBCASE("a refusal with another cause stands") {
    n.replica.assign(3, errc::bad_members);
    n.planner.assign(2, planner_reply());
    CHECK(n.remove() == "remove drain remove drain remove -> bad_members");
  }
}

TEST_CASE("a node without a vote waits for a member to remove a drained node") {
  scripted_node n;
  n.replica = {errc::moved, errc::moved};
  CHECK(n.remove() == "remove -> moved");
  REQUIRE(n.run(creation("users", {{1}})) == errc::ok);
  SUBCASE("it is removed") {
    n.planner = {planner_reply(), planner_reply(record_of(3).SerializeAsString())};
    CHECK(n.remove() == "drain remove await -> closed");
    CHECK(n.reply.epoch.members_size() == 3);
    CHECK(n.reply.epoch.observers().empty());
  }
  SUBCASE("that takes too long") {
    n.planner = {planner_reply(), planner_reply(keyspace_change_continues)};
    CHECK(n.remove() == "drain remove await -> draining");
  }
  SUBCASE("it needed no drain, so no member will remove it") {
    n.planner = {planner_reply(), planner_reply({}, errc::invalid_command)};
    CHECK(n.remove() == "drain remove await -> moved");
  }
}

TEST_CASE("a refused removal takes back its announcement") {
  scripted_node n;
  n.delay = std::chrono::seconds{3};
  n.planner = {planner_reply(node_is_drained), planner_reply()};
  n.replica = {errc::no_majority};
  CHECK(n.remove() == "drain remove cancel -> no_majority");
}

}  // namespace quorate::testing::node_removal_test
