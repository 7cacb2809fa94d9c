// SPDX-License-Identifier: BSD-3-Clause
// The details of errors on their way between processes.
#include "runtime/messages/lag_errors.hpp"
#include "runtime/messages/query_notice.hpp"
#include "runtime/messages/shell/client_messages.hpp"
#include "runtime/routing/routing_codec.hpp"
#include "runtime/shards/shard_count.hpp"
#include "runtime/shards/wait_text.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <doctest/doctest.h>

namespace quorate::testing::error_details_test {

namespace {

struct known_error {
  errc code;
  payload text;
};

std::vector<known_error> known_errors() {
  constexpr std::chrono::milliseconds time{2'500};
  return {{errc::no_quorum, lag_errors::lagging(time)},
          {errc::overloaded, lag_errors::overload(time)},
          {errc::overloaded, query_notice::deadline_error()},
          {errc::moved, shard_split_error()},
          {errc::precondition_failed, other_shard_count("k", 2, 8)},
          {errc::precondition_failed, other_shard_count("k", 0, 8)}};
}

/// Returns the message as it arrives.
template <class Message>
Message received(const Message& sent) {
  caf::byte_buffer bytes;
  caf::binary_serializer sink{nullptr, bytes};
  REQUIRE(sink.apply(sent));
  caf::binary_deserializer source{nullptr, bytes};
  Message result;
  REQUIRE(source.apply(result));
  return result;
}

/// Returns the details with which the error arrives in each kind of message.
std::vector<error_detail> details_on_arrival(const known_error& error) {
  const client_results results{{}, {}, {{{}, errc::ok, payload{"result"}}, {{}, error.code, error.text}}};
  const client_answers answers{{{token{1}, error.code, error.text}}};
  const group_replies replies{.group = group_id{1},
                              .refusals = {{{}, error.code, error.text}},
                              .answers = {{token{1}, errc::ok, {}}, {token{2}, error.code, error.text}},
                              .parts = {{0, 0, {token{3}, {}, error.code, error.text}}}};
  const auto bytes = encode_routing(shard_replies{1, {replies}});
  shard_replies routed;
  REQUIRE(decode_routing(payload{bytes}, routed));
  const auto& got = routed.list.at(0);
  return {detail_of(received(results).list.at(1).body), detail_of(received(answers).list.at(0).body),
          detail_of(got.refusals.at(0).body), detail_of(got.answers.at(1).body),
          detail_of(got.parts.at(0).part.why)};
}

}  // namespace

TEST_CASE("what a shard waits for is read back from its name") {
  for (const auto wait : {shard_wait::nothing, shard_wait::progress, shard_wait::repair,
                          shard_wait::operator_action, shard_wait::replica_node})
    CHECK(shard_wait_named(to_string(wait)) == wait);
}

TEST_CASE("an error's detail crosses the wire whatever its text says") {
  for (const auto& [code, text] : known_errors()) {
    const auto detail = detail_of(text);
    REQUIRE(detail != error_detail{});
    CHECK(details_on_arrival({code, with_detail("other words", detail)}) == std::vector(5, detail));
    // For example the rejection of a user's state machine.
    CHECK(details_on_arrival({code, payload{std::string{text.view()}}}) == std::vector(5, error_detail{}));
  }
}

TEST_CASE("a stream's request says that it resumes") {
  const client_follow request{.id = token{1}, .from = 7, .credits = 9, .resumed = true};
  CHECK(received(request).resumed);
  CHECK(received(request).credits == 9);
}

}  // namespace quorate::testing::error_details_test
