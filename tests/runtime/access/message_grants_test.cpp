// SPDX-License-Identifier: BSD-3-Clause
// Grants that name messages, as a replica of group 0 enforces them.
#include "actors/bytes.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/access/keyspace_needs.hpp"
#include "runtime/access/message_grants.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/machines/sequenced_services.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/replica/executor.hpp"
#include "tests/runtime/machines/tally_machine.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::message_grants_test {

namespace {

access::Grant cart_grant(const std::string& message, access_verb verb = access_verb::write) {
  access::Grant grant;
  grant.set_service(message_grant_service);
  grant.set_from("cart/a");
  grant.set_to("cart/b");
  grant.add_messages(message);
  grant.add_message_verbs(static_cast<std::uint32_t>(verb));
  return grant;
}

payload to_cart(std::string_view message, std::optional<std::string_view> key = "alice") {
  return make_actor_request({"cart", message, key, ""}, false).body;
}

wire::Epoch record_at(std::uint32_t level) {
  auto record = founding_epoch({{node_id{1}, "n1", disk_id{1}}}, "mencius", {});
  record.set_users(true);
  record.set_level(level);
  return record;
}

/// A replica with the user alice. Its program has no actors, so a permitted message is an invalid command.
struct shop {
  explicit shop(std::uint32_t level = message_grants_level) : run{*machine, state, {}, record_at(level)} {
    REQUIRE(!run.load());
    session = session_id{byte_reader{apply(open_command(1)).body.view()}.little<std::uint64_t>()};
  }

  outcome apply(const command& one) {
    return run.apply(encode_commands({one}).view(), epoch_id{0}, cursor{run.point().next.value + 1}).at(0);
  }
  outcome send(const std::string& user, std::string_view body, command_kind kind = command_kind::machine) {
    auto one = count_command(session, next++, "", 0, std::string{body});
    one.who = run.access()->recognize("user/" + user).value_or(principal{});
    one.kind = kind;
    return apply(one);
  }
  outcome give(const std::vector<access::Grant>& grants) {
    access::Change change;
    change.mutable_set_role()->set_name("customer");
    change.mutable_set_role()->mutable_role()->mutable_grants()->Add(grants.begin(), grants.end());
    auto result = send("admin", change.SerializeAsString(), command_kind::access);
    change.mutable_set_user()->set_name("alice");
    change.mutable_set_user()->set_set_roles(true);
    change.mutable_set_user()->add_roles("customer");
    CHECK((send("admin", change.SerializeAsString(), command_kind::access).code == errc::ok) ==
          (result.code == errc::ok));
    return result;
  }
  bool may_send(const payload& body) { return send("alice", body.view()).code != errc::forbidden; }
  [[nodiscard]] principal alice() const {
    return run.access()->recognize("user/alice").value_or(principal{});
  }
  [[nodiscard]] bool may_ask(const payload& body) const {
    return !refuse_query(*run.access(), *machine, body.view(), alice(), state);
  }

  std::unique_ptr<state_machine> machine = actor_machine({})();
  memory_store state;
  executor run;
  session_id session;
  std::uint64_t next = 1;
};

}  // namespace

TEST_CASE("a grant allows only its messages, for its keys and with its verb") {
  shop s;
  REQUIRE(s.give({cart_grant("AddItem"), cart_grant("shop.Get", access_verb::read)}).code == errc::ok);
  CHECK(s.may_send(to_cart("shop::AddItem")));
  CHECK(s.may_send(to_cart("shop.AddItem")));
  for (const auto* other : {"shop::Charged", "shop::ReAddItem", "AddItem::Charged", "shop.Get"})
    CHECK_FALSE(s.may_send(to_cart(other)));
  CHECK_FALSE(s.may_send(to_cart("AddItem", "bob")));
  CHECK_FALSE(s.may_send(to_cart("AddItem", std::nullopt)));
  CHECK(s.may_ask(to_cart("shop.Get")));
  CHECK_FALSE(s.may_ask(to_cart("other.Get")));
  CHECK_FALSE(s.may_ask(to_cart("AddItem")));
  CHECK(s.send("alice", to_cart("Charged").view()).body.view() ==
        R"(user/alice may not write the key "cart/alice" with the message "Charged".)");
}

TEST_CASE("a grant for messages holds for sequenced commands") {
  shop s;
  REQUIRE(s.give({cart_grant("AddItem")}).code == errc::ok);
  CHECK(s.may_send(sequenced({1, 0, true}, to_cart("AddItem").view())));
  CHECK_FALSE(s.may_send(sequenced({1, 0, true}, to_cart("Charged").view())));
}

TEST_CASE("a grant for messages allows no waits, streams or other services") {
  shop s;
  auto grant = cart_grant("AddItem");
  grant.add_message_verbs(static_cast<std::uint32_t>(access_verb::read));
  REQUIRE(s.give({grant}).code == errc::ok);
  CHECK_FALSE(s.may_send(awaiting_event(to_cart("AddItem"))));
  CHECK(s.run.access()->readable_ranges(s.alice(), actor_service).empty());
  std::vector needs{access_need::key(access_verb::read, "cart/alice")};
  needs[0].service = key_value_service;
  CHECK(s.run.access()->refuse(s.alice(), needs, "AddItem"));
  needs[0].service = actor_service;
  CHECK(s.run.access()->refuse(s.alice(), needs));
  CHECK_FALSE(s.run.access()->refuse(s.alice(), needs, "AddItem"));
  place_in_keyspace(needs, "other", "services");
  CHECK(s.run.access()->refuse(s.alice(), needs, "AddItem"));

  access::Grant reading;
  reading.add_verbs(static_cast<std::uint32_t>(access_verb::read));
  REQUIRE(s.give({grant, reading}).code == errc::ok);
  CHECK(s.may_send(awaiting_event(to_cart("AddItem"))));
  CHECK_FALSE(s.may_send(awaiting_event(to_cart("Charged"))));
}

TEST_CASE("a workflow's built-in message needs its full name") {
  shop s;
  REQUIRE(s.give({cart_grant("Cancel")}).code == errc::ok);
  CHECK_FALSE(s.may_send(to_cart("quorate.workflow.Cancel")));
  REQUIRE(s.give({cart_grant("quorate.workflow.Cancel")}).code == errc::ok);
  CHECK(s.may_send(to_cart("quorate.workflow.Cancel")));
}

TEST_CASE("a malformed grant for messages is rejected") {
  auto with_verbs = cart_grant("AddItem");
  with_verbs.add_verbs(static_cast<std::uint32_t>(access_verb::write));
  auto for_all_services = cart_grant("AddItem");
  for_all_services.clear_service();
  for (const auto& grant :
       {with_verbs, for_all_services, cart_grant(""), cart_grant("Add*"), cart_grant("A\nB"),
        cart_grant("quorate.workflow.List"), cart_grant("AddItem", access_verb::admin)})
    CHECK(shop{}.give({grant}).code == errc::invalid_command);
}

TEST_CASE("below its level, a grant for messages gets the result that older replicas give") {
  const auto result = shop{message_grants_level - 1}.give({cart_grant("AddItem")});
  CHECK(result.code == errc::invalid_command);
  CHECK(result.body.view() == "A grant has verbs: read, write, observe or admin.");
}

}  // namespace quorate::testing::message_grants_test
