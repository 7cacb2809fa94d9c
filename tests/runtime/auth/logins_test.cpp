// SPDX-License-Identifier: BSD-3-Clause
// The limits on failed logins, and the renewal of login tokens.
#include "runtime/ports/auth/access_requests.hpp"
#include "runtime/ports/auth/request_guard.hpp"

#include <doctest/doctest.h>

#include <future>

namespace quorate::testing::logins_test {

namespace {

using namespace std::chrono_literals;

/// Tries a wrong password every millisecond for ten seconds, and returns how many were allowed.
int flood(login_limits& limits, time_point& now, bool can_succeed,
          const std::function<std::string(int)>& user, const std::function<std::string(int)>& network) {
  int allowed = 0;
  for (int i = 0; i < 10'000; ++i) {
    now += 1ms;
    const auto name = user(i);
    const auto from = network(i);
    if (const login_attempt attempt{name, from, can_succeed}; limits.wait(attempt, now) == duration{0}) {
      limits.failed(attempt, std::to_string(i), now);
      ++allowed;
    }
  }
  return allowed;
}

std::string numbered(int i) {
  return std::to_string(i);
}

constexpr int allowed_in_ten_seconds = login_limits::burst + static_cast<int>(10s / login_limits::interval);

}  // namespace

TEST_CASE("unknown names are limited per network and in total, and never delay an existing user") {
  login_limits limits;
  time_point now{1h};
  CHECK(flood(limits, now, false, numbered, [](int) { return "10.0.0.1"; }) <= 20);
  CHECK(limits.wait({"alice", "10.0.0.1"}, now) == duration{0});
  CHECK(flood(limits, now, false, numbered, numbered) <= allowed_in_ten_seconds);
  CHECK(limits.wait({"alice", "10.0.0.1"}, now) == duration{0});
}

TEST_CASE("guesses at one user from many networks are limited in total, and others still log in") {
  login_limits limits;
  time_point now{1h};
  const auto allowed = flood(
      limits, now, true, [](int) { return "root"; }, numbered);
  CHECK(allowed >= login_limits::burst);
  CHECK(allowed <= allowed_in_ten_seconds);
  CHECK(limits.wait({"alice", "10.0.0.1"}, now) == duration{0});
  CHECK(limits.wait({"root", "10.0.0.1", true, true}, now) == duration{0});
  CHECK(limits.wait({"root", "10.0.0.1"}, now + login_limits::interval) == duration{0});
}

TEST_CASE("guesses at many users stop their network, except for users who have logged in from it") {
  login_limits limits;
  time_point now{1h};
  CHECK(flood(limits, now, true, numbered, [](int) { return "10.0.0.1"; }) <= 20);
  CHECK(limits.wait({"alice", "10.0.0.1"}, now) > duration{0});
  CHECK(limits.wait({"alice", "10.0.0.1", true, true}, now) == duration{0});
  CHECK(limits.wait({"alice", "10.0.0.2"}, now) == duration{0});
}

TEST_CASE("hopeless credentials reach neither a queue nor the cluster") {
  auto rules = std::make_shared<const access_rules>(true);
  access_control control{{.rules = [&] { return rules; }}};
  const auto log_in = [&](int i, bool current) {
    request_guard guard{control, {"10.0.0.1", "login"}, current};
    REQUIRE_FALSE(guard.authenticate_as("u" + numbered(i), secret_text{std::string(100'000, 'p')}));
    if (guard.next() == request_guard::step::verify_password)
      CHECK(guard.pending_password()->password.reveal().size() <= password_bytes_max + 1);
    return guard.next();
  };
  int tried = 0;
  while (tried < 200 && log_in(tried, true) == request_guard::step::verify_password)
    ++tried;
  CHECK(tried < 2 * login_limits::burst);
  request_guard guard{control, {}, false};
  REQUIRE(guard.authenticate({.token = "junk"}));
  CHECK_FALSE(guard.admit(required_right::user));
  CHECK(guard.denied().reason == denial_reason::invalid_token);

  authenticator identities;
  const time_point now{1h};
  for (int i = 0; i < 100; ++i)
    static_cast<void>(
        identities.authenticate(*rules, {.user = numbered(i), .password = secret_text{"x"}}, "a", true, now));
  CHECK(identities.throttle(*rules, "next", secret_text{"x"}, "a", now));
}

TEST_CASE("a used login token is renewed until the rules show it, and a fresh one or an API token is not") {
  constexpr std::uint64_t issued_ms = 1'000'000;
  constexpr std::uint64_t used_ms = issued_ms + 3'600'000;
  auto rules = std::make_shared<access_rules>(true);
  for (const std::uint64_t number : {1U, 2U, 3U, 4U}) {
    access::Change change;
    auto& token = *change.mutable_add_token();
    token.set_user("admin");
    token.set_number(number);
    token.set_hash(std::string(32, 'h'));
    token.set_expires_ms(number == 4 ? used_ms : issued_ms + login_seconds * 1'000);
    token.set_login(number != 2);
    store_batch writes;
    REQUIRE(
        rules
            ->change({principal{"user/admin"}}, change.SerializeAsString(), log_index{number}, number, writes)
            .code == errc::ok);
  }
  std::vector<std::string> sent;
  std::promise<void> repeated;
  token_renewer renewer;
  renewer.start({[&] { return rules; },
                 [&](const client_request& request) {
                   sent.emplace_back(request.body.view());
                   if (sent.size() == 2)
                     repeated.set_value();
                 }});
  renewer.note_use(*rules, 1, issued_ms + 1'000);
  renewer.note_use(*rules, 2, used_ms);
  renewer.note_use(*rules, 4, used_ms);
  for (std::uint64_t i = 0; i < 1'000; ++i)
    renewer.note_use(*rules, 3, used_ms + i);
  repeated.get_future().wait();
  renewer.stop();
  access::Change expected;
  expected.mutable_renew_tokens()->add_tokens(3);
  expected.mutable_renew_tokens()->set_expires_ms(used_ms + login_seconds * 1'000);
  for (const auto& change : sent)
    CHECK(change == expected.SerializeAsString());
}

}  // namespace quorate::testing::logins_test
