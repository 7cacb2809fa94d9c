// SPDX-License-Identifier: BSD-3-Clause
// The checks before replication refuse what the store would refuse, and nothing else.
#include "runtime/machines/kv/arrival.hpp"

#include "actors/protobuf_versions.hpp"
#include "runtime/machines/kv/refusals.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/machines/sequenced_services.hpp"
#include "runtime/messages/command_classifier.hpp"
#include "tests/runtime/machines/kv/applied_store.hpp"
#include "tests/runtime/machines/kv/command_generator.hpp"

namespace quorate::testing::arrival_test {

namespace {

using namespace kvs;

msg::Command with_comparisons(int count) {
  msg::Command command;
  for (int i = 0; i < count; ++i)
    command.mutable_txn()->add_compare()->set_key("k");
  return command;
}

}  // namespace

TEST_CASE("a command that is refused on arrival gets the error that the store gives") {
  applied_store store;
  dumb_store position;
  command_generator draw{1, position, 700};
  prng random{2};
  silence_protobuf_log();
  int refused = 0;
  for (int i = 0; i < 3'000; ++i) {
    auto bytes = draw.command().SerializeAsString();
    if (random.chance(20))
      bytes += draw.command().SerializeAsString();
    if (random.chance(30))
      bytes[random.below(bytes.size())] = static_cast<char>(random.below(256));
    const auto answer = store.execute_batch({bytes}).front();
    if (const auto wrong = check_command(bytes)) {
      ++refused;
      REQUIRE(wrong->code == answer.code);
      REQUIRE(wrong->message == answer.body);
    }
  }
  CHECK(refused > 300);
  CHECK(refused < 2'000);
}

TEST_CASE("the parts of a request are counted without parsing it") {
  const auto too_many = [](const status& wrong) {
    return wrong && reason_of(wrong->code, wrong->message) == refusal_reason::too_many_operations;
  };
  const auto largest = with_comparisons(txn_parts_max).SerializeAsString();
  const auto oversized = with_comparisons(txn_parts_max + 1).SerializeAsString();
  CHECK(!check_size(msg::Command::descriptor(), largest));
  CHECK(too_many(check_size(msg::Command::descriptor(), oversized)));
  // The parser would fail at the end, and merge the two transactions.
  CHECK(too_many(check_command(oversized + "\xff")));
  CHECK(too_many(check_size(msg::Command::descriptor(), largest + largest)));
  // An unknown group, number 15.
  CHECK(too_many(check_size(msg::Command::descriptor(), "\x7b\x7c" + oversized)));
  CHECK(!check_size(msg::Command::descriptor(), "\x7b" + oversized + "\x7c"));

  msg::Query query;
  query.mutable_again()->set_command(oversized + "\xff");
  CHECK(too_many(parse_query(query.SerializeAsString(), query)));

  msg::Command import;
  for (int i = 0; i < 70'000; ++i)
    import.mutable_import_step()->mutable_copy()->add_entries();
  CHECK(check_command(import.SerializeAsString()).value_or(failure{}).code == errc::too_large);
}

TEST_CASE("the check on arrival reaches the store through services and a client's sequence header") {
  command_classifier classifier{find_machine("services")->make};
  for (const auto comparisons : {txn_ops_max, txn_ops_max + 1}) {
    command sent;
    sent.body = to_service(key_value_service, with_comparisons(comparisons).SerializeAsString());
    CHECK(classifier.check(sent).has_value() == (comparisons > txn_ops_max));
    sent.body = sequenced({1, 1, true}, sent.body.view());
    CHECK(classifier.check(sent).has_value() == (comparisons > txn_ops_max));
    sent.kind = command_kind::access;
    CHECK(!classifier.check(sent));
  }
}

}  // namespace quorate::testing::arrival_test
