// SPDX-License-Identifier: BSD-3-Clause
// The details of errors, and the texts that take their place for programs of releases up to 0.5.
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

/// Returns the message as it arrives without its last `omitted` bytes.
template <class Message>
Message received(const Message& sent, std::size_t omitted) {
  caf::byte_buffer bytes;
  caf::binary_serializer sink{nullptr, bytes};
  REQUIRE(sink.apply(sent));
  bytes.resize(bytes.size() - omitted);
  caf::binary_deserializer source{nullptr, bytes};
  Message result;
  REQUIRE(source.apply(result));
  return result;
}

/// Returns the details with which the error arrives in each kind of message.
std::vector<error_detail> details_on_arrival(const known_error& error, bool from_earlier_release) {
  const std::size_t omitted = from_earlier_release ? 5 : 0;
  const client_results results{{}, {}, {{{}, errc::ok, payload{"result"}}, {{}, error.code, error.text}}};
  const client_answers answers{{{token{1}, error.code, error.text}}};
  const group_replies replies{.group = group_id{1},
                              .refusals = {{{}, error.code, error.text}},
                              .answers = {{token{1}, errc::ok, {}}, {token{2}, error.code, error.text}},
                              .parts = {{0, 0, {token{3}, {}, error.code, error.text}}}};
  auto bytes = encode_routing(shard_replies{1, {replies}});
  bytes.resize(bytes.size() - (from_earlier_release ? 9 : 0));
  shard_replies routed;
  REQUIRE(decode_routing(payload{bytes}, routed));
  const auto& got = routed.list.at(0);
  return {detail_of(received(results, omitted).list.at(1).body),
          detail_of(received(answers, omitted).list.at(0).body), detail_of(got.refusals.at(0).body),
          detail_of(got.answers.at(1).body), detail_of(got.parts.at(0).part.why)};
}

}  // namespace

TEST_CASE("the error texts that released programs parse do not change") {
  const auto errors = known_errors();
  CHECK(errors[0].text.view().starts_with("this node is lagging by "));
  CHECK(errors[1].text.view().starts_with("the members are overloaded: commands wait "));
  CHECK(std::string{errors[2].text.view()} ==
        "the query was still running, or waiting for a thread, at its deadline; raise the timeout, or read "
        "less at a time");
  CHECK(std::string{errors[3].text.view()} == "the shard was split; its children continue the stream");
  CHECK(errors[4].text.view().ends_with("name the count: shards=8"));
  CHECK(errors[5].text.view().ends_with("name the count: shards=8"));
}

TEST_CASE("the words of a shard's status that released programs parse do not change") {
  CHECK(waiting_for(awaited_plan) == "waiting for a plan");
  CHECK(waiting_for(awaited_node) == "waiting for a node that can take one");
  CHECK(std::string{replica_fault_words} == "the replica on");
  CHECK(std::string{restoring_words} == "being restored");
  for (const auto& [why, wait] : std::vector<std::pair<std::string, shard_wait>>{
           {"", shard_wait::nothing},
           {"copying to n4", shard_wait::progress},
           {"it has 4 of 3 replicas; waiting for a plan", shard_wait::progress},
           {"the replica on n2 is stopped", shard_wait::repair},
           {"the replica on n2 is stopped; waiting for room there", shard_wait::operator_action},
           {"being restored: it has 2 of 3 replicas; waiting for a node that can take one",
            shard_wait::replica_node}}) {
    CHECK(wait_in_released_text(why) == wait);
    CHECK(shard_wait_named(to_string(wait)) == wait);
  }
}

TEST_CASE("an error's detail crosses the wire whatever its text says") {
  for (const auto& [code, text] : known_errors()) {
    const auto detail = detail_of(text);
    REQUIRE(detail != error_detail{});
    CHECK(details_on_arrival({code, with_detail("other words", detail)}, false) == std::vector(5, detail));
    // For example the rejection of a user's state machine.
    CHECK(details_on_arrival({code, payload{std::string{text.view()}}}, false) ==
          std::vector(5, error_detail{}));
  }
}

TEST_CASE("an error from an earlier release gets its detail from its text") {
  for (const auto& [code, text] : known_errors())
    CHECK(details_on_arrival({code, payload{std::string{text.view()}}}, true) ==
          std::vector(5, detail_of(text)));
}

TEST_CASE("a stream's request says that it resumes, except from an earlier release") {
  const client_follow request{.id = token{1}, .from = 7, .credits = 9, .resumed = true};
  CHECK(received(request, 0).resumed);
  CHECK(!received(request, 1).resumed);
  CHECK(received(request, 1).credits == 9);
}

}  // namespace quorate::testing::error_details_test
