// SPDX-License-Identifier: BSD-3-Clause
// Grants that name a keyspace.
#include "runtime/access/keyspace_needs.hpp"
#include "runtime/access/rules.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::keyspace_grants_test {

namespace {

access::Grant grant_of(const std::string& keyspace, access_verb verb = access_verb::read) {
  access::Grant grant;
  grant.add_verbs(static_cast<std::uint32_t>(verb));
  grant.set_keyspace(keyspace);
  return grant;
}

/// Rules with the user alice.
struct alice_rules {
  errc change(const access::Change& what, std::uint32_t level) {
    return rules.change(principal{"user/admin"}, what.SerializeAsString(), log_index{1}, 0, writes, level)
        .code;
  }
  errc assign(const std::string& role) {
    access::Change user;
    user.mutable_set_user()->set_name("alice");
    user.mutable_set_user()->set_set_roles(true);
    user.mutable_set_user()->add_roles(role);
    return change(user, keyspace_grants_level);
  }
  errc give(const access::Grant& grant, std::uint32_t level = keyspace_grants_level) {
    access::Change role;
    role.mutable_set_role()->set_name("own");
    *role.mutable_set_role()->mutable_role()->add_grants() = grant;
    const auto code = change(role, level);
    return code == errc::ok ? assign("own") : code;
  }
  [[nodiscard]] bool may_read(std::string_view keyspace, std::string_view machine = "key_value") const {
    std::vector needs{access_need::key(access_verb::read, "a")};
    if (!keyspace.empty())
      place_in_keyspace(needs, keyspace, machine);
    const auto allowed = !rules.refuse(alice, needs);
    CHECK(rules.readable_ranges(alice, needs[0].service, keyspace).empty() == !allowed);
    return allowed;
  }

  principal alice{"user/alice"};
  access_rules rules{true};
  store_batch writes;
};

}  // namespace

TEST_CASE("a grant covers group 0, one keyspace or all keyspaces, and a built-in role covers everything") {
  for (const std::string granted : {"", "users", "*"})
    for (const std::string asked : {"", "users", "other"}) {
      CAPTURE(granted);
      CAPTURE(asked);
      alice_rules s;
      auto grant = grant_of(granted);
      grant.set_to("b");
      REQUIRE(s.give(grant) == errc::ok);
      CHECK(s.may_read(asked) == (granted == asked || (granted == "*" && !asked.empty())));
      REQUIRE(s.assign("reader") == errc::ok);
      CHECK(s.may_read(asked));
    }
}

TEST_CASE("a grant for a service covers the keyspaces that run that machine alone, and no others") {
  for (const auto service : {append_log_service, key_value_service}) {
    alice_rules s;
    auto grant = grant_of("*");
    grant.set_service(service + 1U);
    REQUIRE(s.give(grant) == errc::ok);
    CHECK(s.may_read("k", "key_value") == (service == key_value_service));
    CHECK(s.may_read("k", "append_log") == (service == append_log_service));
    CHECK(s.may_read("k", "services") == (service == append_log_service));
    CHECK(!s.may_read("k", "bank"));
  }
}

TEST_CASE("a keyspace grant needs level 5, a valid name, and verbs that concern data") {
  alice_rules s;
  CHECK(s.give(grant_of("users"), 4) == errc::not_spoken);
  CHECK(s.give(grant_of("us*")) == errc::invalid_command);
  CHECK(s.give(grant_of("users", access_verb::admin)) == errc::invalid_command);
  CHECK(s.give(grant_of("*", access_verb::observe)) == errc::invalid_command);
  CHECK(s.rules.find_user("alice") == nullptr);
}

}  // namespace quorate::testing::keyspace_grants_test
