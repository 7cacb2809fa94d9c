// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/auth/request_guard.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::request_guard_test {

namespace {

using namespace std::chrono_literals;

access::Change role_change(const std::string& name,
                           const std::vector<std::pair<std::string, std::string>>& ranges, access_verb verb) {
  access::Change change;
  change.mutable_set_role()->set_name(name);
  for (const auto& [from, to] : ranges) {
    auto& grant = *change.mutable_set_role()->mutable_role()->add_grants();
    grant.add_verbs(static_cast<std::uint32_t>(verb));
    grant.set_from(from);
    grant.set_to(to);
  }
  return change;
}

access::Change user_change(const std::string& name, const std::string& role) {
  access::Change change;
  change.mutable_set_user()->set_name(name);
  change.mutable_set_user()->set_set_roles(true);
  change.mutable_set_user()->add_roles(role);
  return change;
}

struct node_rules {
  errc apply(const access::Change& change, std::uint32_t level = strict_access_level,
             const principal& by = {"user/admin"}) {
    store_batch writes;
    ++place;
    return rules->change(by, change.SerializeAsString(), log_index{place}, place, writes, level).code;
  }

  std::shared_ptr<access_rules> rules = std::make_shared<access_rules>(true);
  std::uint64_t place = 0;
};

}  // namespace

TEST_CASE("a scoped admin grant applies below level 4, is reported, and is rejected at the edge and from "
          "level 4 on") {
  node_rules node;
  const auto scoped = role_change("partial", {{"a", "b"}}, access_verb::admin);
  CHECK(node.apply(scoped) == errc::invalid_command);
  CHECK(node.rules->warnings().empty());
  REQUIRE(node.apply(scoped, 3) == errc::ok);
  REQUIRE(node.apply(user_change("alice", "partial"), 3) == errc::ok);
  REQUIRE(node.rules->warnings().size() == 1);
  CHECK(node.rules->warnings()[0].find("\"partial\"") != std::string::npos);
  CHECK(node.apply(user_change("alice", "partial")) == errc::ok);
  CHECK(node.apply(user_change("bob", "partial")) == errc::invalid_command);

  access_control control{{.rules = [&] { return node.rules; }}};
  request_guard guard{control, {}, true};
  REQUIRE(guard.authenticate({.certificate = "user/admin"}));
  REQUIRE(guard.admit(required_right::admin));
  client_request request;
  request.about_users = true;
  request.body = payload{scoped.SerializeAsString()};
  CHECK_FALSE(guard.authorize(request));
  CHECK(guard.denied().reason == denial_reason::invalid_change);
}

TEST_CASE("replicas limit what a token may create only from level 4 on") {
  node_rules node;
  REQUIRE(node.apply(user_change("alice", "writer")) == errc::ok);
  const auto token = [](std::uint64_t number, std::uint64_t expires_ms) {
    access::Change change;
    change.mutable_add_token()->set_user("alice");
    change.mutable_add_token()->set_number(number);
    change.mutable_add_token()->set_hash(std::string(32, 'h'));
    change.mutable_add_token()->set_expires_ms(expires_ms);
    return change;
  };
  REQUIRE(node.apply(token(1, 1'000)) == errc::ok);
  const auto by_token = *node.rules->recognize("user/alice", 1);
  CHECK(node.apply(token(2, 1'000), 4, by_token) == errc::ok);
  CHECK(node.apply(token(3, 1'001), 4, by_token) == errc::forbidden);
  CHECK(node.apply(token(3, 1'001), 3, by_token) == errc::ok);
  access::Change password;
  password.mutable_set_user()->set_name("alice");
  password.mutable_set_user()->set_password("hash");
  CHECK(node.apply(password, 4, by_token) == errc::forbidden);
  CHECK(node.apply(password, 3, by_token) == errc::ok);
}

TEST_CASE("readable ranges are merged and sorted") {
  node_rules node;
  REQUIRE(node.apply(role_change("some", {{"x", ""}, {"c", "e"}, {"a", "c"}, {"b", "d"}, {"y", "z"}},
                                 access_verb::read)) == errc::ok);
  REQUIRE(node.apply(user_change("alice", "some")) == errc::ok);
  const std::vector<access_need> expected{{access_verb::read, 1, "a", "e"}, {access_verb::read, 1, "x", ""}};
  CHECK(node.rules->readable_ranges(*node.rules->recognize("user/alice"), 1) == expected);
}

TEST_CASE(
    "a request is denied only with current rules, and is not executed unless its audit line is written") {
  node_rules node;
  REQUIRE(node.apply(user_change("alice", "reader")) == errc::ok);
  std::vector<std::string> outcomes;
  access_control control{
      {.rules = [&] { return node.rules; },
       .audit =
           [&](const audit_entry& entry) {
             outcomes.push_back(entry.outcome);
             return false;
           },
       .audit_reads = true,
       .needs_in_state = [](const command_view&) { return std::vector<access_need>{{access_verb::write}}; }}};
  for (const auto current : {false, true}) {
    request_guard guard{control, {}, current};
    REQUIRE(guard.authenticate({.certificate = "user/alice"}));
    REQUIRE(guard.admit(required_right::data, audit_class::write));
    CHECK_FALSE(guard.authorize(client_request{}));
    CHECK(guard.next() == (current ? request_guard::step::reject : request_guard::step::catch_up));
    REQUIRE(guard.admit(required_right::data, audit_class::read));
    CHECK_FALSE(guard.begin_audit());
    CHECK(guard.denied().reason == denial_reason::audit_failed);
  }
  CHECK(outcomes == std::vector<std::string>{"begun", "audit_failed", "forbidden", "begun", "audit_failed"});
  CHECK(control.permission_denials() == 1);
}

TEST_CASE("parallel guesses are throttled like sequential ones, and a correct password is not") {
  node_rules node;
  auto alice = user_change("alice", "reader");
  alice.mutable_set_user()->set_password(hash_password(secret_text{"correct horse"}, "seed"));
  REQUIRE(node.apply(alice) == errc::ok);
  authenticator identities;
  const time_point now{1h};
  const auto verify_at_once = [&](const std::string& address,
                                  const std::function<std::string(int)>& password) {
    std::vector<std::shared_ptr<password_check>> checks(40);
    for (int i = 0; auto& check : checks)
      check = identities
                  .authenticate(*node.rules, {.user = "alice", .password = secret_text{password(i++)}},
                                address, true, now)
                  .check;
    std::map<std::string_view, std::uint32_t> outcomes;
    for (const auto& check : checks) {
      REQUIRE(check);
      const auto denied = identities.verify(*check, now);
      ++outcomes[denied ? outcome_of(denied->reason) : "ok"];
    }
    return outcomes;
  };
  CHECK(verify_at_once("10.0.0.1", [](int) { return "correct horse"; })["ok"] == 40);
  auto guessed =
      verify_at_once("10.0.0.2", [](int i) { return i == 39 ? "correct horse" : std::to_string(i); });
  CHECK(guessed["wrong_credentials"] == guesses::free_per_user);
  CHECK(guessed["too_many_attempts"] == 40 - guesses::free_per_user);

  // Where the password is cached, an outdated one does not displace it, but guessing does.
  const auto accepts = [&](const std::string& password) {
    const client_credentials given{.user = "alice", .password = secret_text{password}};
    return !identities.authenticate(*node.rules, given, "10.0.0.1", true, now).who.name.empty();
  };
  for (int i = 0; i < 100; ++i)
    CHECK_FALSE(accepts("outdated"));
  CHECK(accepts("correct horse"));
  for (std::uint32_t i = 0; i < authenticator::cache_misses_max; ++i)
    CHECK_FALSE(accepts(std::to_string(i)));
  CHECK_FALSE(accepts("correct horse"));
}

TEST_CASE("a program that repeats an outdated password does not lock out its network") {
  guesses throttle;
  time_point now{1h};
  for (int i = 0; i < 100; ++i) {
    now += throttle.wait("old", "10.0.0.1", now);
    throttle.failed("old", "10.0.0.1", "the same", now);
  }
  CHECK(throttle.wait("old", "10.0.0.1", now) == guesses::wait_max);
  CHECK(throttle.wait("other", "10.0.0.1", now) == duration{0});
  for (std::uint32_t i = 0; i < guesses::free_per_network; ++i)
    throttle.failed("old", "10.0.0.1", std::to_string(i), now);
  CHECK(throttle.wait("other", "10.0.0.1", now) > duration{0});
}

}  // namespace quorate::testing::request_guard_test
