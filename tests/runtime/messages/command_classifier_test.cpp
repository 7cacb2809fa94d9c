// SPDX-License-Identifier: BSD-3-Clause
// Which commands a full cluster accepts, on both client ports.
#include "runtime/messages/command_classifier.hpp"

#include "runtime/machines/append_log_format.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/machines.hpp"
#include "runtime/machines/plain_map.hpp"

#include <doctest/doctest.h>
#include <google/protobuf/text_format.h>

namespace quorate::testing::command_classifier_test {

namespace {

constexpr admission below_reserve{false, false, true};
constexpr admission below_second_reserve{false, false, false};

/// Checks that both ports agree, and that only the first reserve depends on the command.
bool is_accepted_when_full(const machine_factory& make, const payload& body, const std::string& key = {}) {
  command_classifier classifier{make};
  const client_request request{token{1}, request_kind::write, key, body};
  const command direct{{}, 0, command_kind::machine, key, body};
  for (const auto& may : {admission{}, below_reserve, below_second_reserve})
    CHECK(classifier.verdict(may, request) == classifier.verdict(may, direct));
  CHECK(classifier.verdict(admission{}, request) == errc::ok);
  CHECK(classifier.verdict(below_second_reserve, request) == errc::disk_full);
  return classifier.verdict(below_reserve, request) == errc::ok;
}

}  // namespace

TEST_CASE("a full cluster accepts the key-value commands that add no data") {
  const std::pair<std::string, bool> commands[] = {
      {"delete_range {key: 'a' range_end: 'b'}", true},
      {"compact {revision: 3}", true},
      {"keep_history {revisions: 1}", true},
      {"revoke {id: 1}", true},
      {"keep_alive {ids: 1}", true},
      {"txn {compare {key: 'a'} success {delete_range {key: 'a'}} failure {range {key: 'a'}}}", true},
      {"txn {success {txn {failure {delete_range {key: 'a'}}}}}", true},
      {"txn {success {delete_range {key: 'a'}} failure {put {key: 'a'}}}", false},
      {"txn {success {delete_range {key: 'a'}} success {txn {failure {put {key: 'a'}}}}}", false},
      {"put {key: 'a'}", false},
      {"increment {key: 'a' by: 1}", false},
      {"grant {id: 1 ttl: 5}", false},
      {"", false},
  };
  for (const auto& row : commands) {
    INFO(row.first);
    kvs::msg::Command c;
    REQUIRE(google::protobuf::TextFormat::ParseFromString(row.first, &c));
    CHECK(is_accepted_when_full(find_machine("services")->make,
                                to_service(key_value_service, c.SerializeAsString())) == row.second);
  }
}

TEST_CASE("a full cluster accepts a trim and removals from a plain map, and nothing malformed") {
  const auto& services = find_machine("services")->make;
  CHECK(is_accepted_when_full(services, to_service(append_log_service, ""), trim_key(7)));
  CHECK(!is_accepted_when_full(services, to_service(append_log_service, "value"), trim_key(7)));
  CHECK(!is_accepted_when_full(services, to_service(key_value_service, "\xff")));
  CHECK(!is_accepted_when_full(services, to_service(200, "")));
  CHECK(!is_accepted_when_full(services, payload{}));
  const machine_factory map = [] { return std::make_unique<quorate::plain_map>(); };
  CHECK(is_accepted_when_full(map, payload{quorate::plain_map::erase()}));
  CHECK(is_accepted_when_full(map, payload{quorate::plain_map::compare_and_set("a", std::nullopt)}));
  CHECK(!is_accepted_when_full(map, payload{quorate::plain_map::compare_and_set(std::nullopt, "a")}));
}

TEST_CASE("sessions and access changes use the second reserve, and a roomy cluster examines nothing") {
  command_classifier classifier{[]() -> std::unique_ptr<state_machine> {
    FAIL_CHECK("a state machine was made");
    return nullptr;
  }};
  client_request request{token{1}, request_kind::write, {}, {}};
  CHECK(classifier.verdict(admission{}, request) == errc::ok);
  CHECK(classifier.verdict(below_reserve, command{{}, 0, command_kind::open_session, {}, {}}) == errc::ok);
  request.about_users = true;
  CHECK(classifier.verdict(below_reserve, request) == errc::ok);
  request.about_users = false;
  request.frees_space = true;
  CHECK(classifier.verdict(below_reserve, request) == errc::ok);
}

TEST_CASE("overload refuses clients' commands, except those that renew or revoke a lease") {
  const admission busy{.lag = {.queue_delay = std::chrono::seconds{3}}};
  const admission lagging{.lag = {.pace = member_pace::lagging}};
  for (const std::string machine : {"services", "key_value"})
    for (const std::string given : {"keep_alive {ids: 1}", "revoke {id: 1}", "put {key: 'a'}",
                                    "delete_range {key: 'a'}", "txn {}", "grant {ttl: 5}", ""}) {
      INFO(machine, " ", given);
      kvs::msg::Command c;
      REQUIRE(google::protobuf::TextFormat::ParseFromString(given, &c));
      const auto body = machine == "services" ? to_service(key_value_service, c.SerializeAsString())
                                              : payload{c.SerializeAsString()};
      command_classifier classifier{find_machine(machine)->make};
      const auto expected = c.has_keep_alive() || c.has_revoke() ? errc::ok : errc::overloaded;
      const command direct{{}, 0, command_kind::machine, {}, body};
      CHECK(classifier.verdict(busy, client_request{token{1}, request_kind::write, {}, body}) == expected);
      CHECK(classifier.verdict(busy, direct) == expected);
      CHECK(classifier.verdict(lagging, direct) == expected);
    }
  command_classifier classifier;
  CHECK(classifier.verdict(busy, command{{}, 0, command_kind::open_session, {}, {}}) == errc::ok);
  for (const auto flag : {&client_request::about_users, &client_request::about_keyspaces,
                          &client_request::about_cut, &client_request::from_node}) {
    client_request request;
    request.*flag = true;
    CHECK(classifier.verdict(busy, request) == errc::ok);
  }
}

}  // namespace quorate::testing::command_classifier_test
