// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/routing_codec.hpp"

#include "runtime/routing/message_batches.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::routing_codec_test {

namespace {

const command_id some_id{session_id{UINT64_MAX}, sequence{300}};
const principal alice{"user/alice", 3, 4, true};

/// Returns the message as decoded. Every prefix of its bytes must be refused, and no damaged byte may do
/// harm.
template <class M>
M round_trip(const M& message) {
  const auto bytes = encode_routing(message);
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    M broken;
    CHECK(!decode_routing(payload{bytes.substr(0, i)}, broken));
    auto damaged = bytes;
    damaged[i] = '\xff';
    static_cast<void>(decode_routing(payload{damaged}, broken));
  }
  M decoded;
  REQUIRE(decode_routing(payload{bytes + "a later field"}, decoded));
  CHECK(encode_routing(decoded) == bytes);
  CHECK(text(decoded) == text(message));
  return decoded;
}

}  // namespace

TEST_CASE("calls survive the wire, but cannot ask to be relayed") {
  const group_calls sent{group_id{UINT32_MAX},
                         std::chrono::seconds{5},
                         {{{some_id, 7, command_kind::machine, "key", payload{"body"}, "once", alice}, true}},
                         {{token{1}, false, payload{"query"}, alice}},
                         {{token{2}, stream_call::step::renew, 10, 3, 11, true, true}}};
  const auto message = round_trip(shard_calls{9, {sent}, true, node_id{2}});
  CHECK(message.caller == 9);
  CHECK(message.external);
  CHECK(message.relay_to == node_id{});
  const auto& got = message.list.at(0);
  CHECK(got.timeout == sent.timeout);
  const auto& [c, frees_space] = got.commands.at(0);
  CHECK((c.done_below == 7 && c.key == "key" && c.body.view() == "body" && c.idempotency == "once"));
  CHECK((c.who == alice && frees_space));
  const auto& q = got.queries.at(0);
  CHECK((!q.linearizable && q.request.view() == "query" && q.who == alice));
  const auto& s = got.streams.at(0);
  CHECK((s.credits == 10 && s.service == 3 && s.from == 11 && s.only_new && s.resumed));
}

TEST_CASE("replies and routes survive the wire") {
  const feed_part part{token{2}, {{"key", payload{"row"}}}, errc::ok, {}, true, event_window{1, 2, true}};
  const group_replies sent{group_id{1},
                           shard_status{true, {true, false, false}, 5},
                           {{some_id, errc::ok, payload{"body"}, payload{"shown"}, true}},
                           {{some_id, errc::moved, {}}},
                           {{token{1}, errc::compacted, payload{"why"}}},
                           {{3, 4, part}}};
  const auto got = round_trip(shard_replies{9, {sent}}).list.at(0);
  CHECK(got.status.value_or(shard_status{}).may == admission{true, false, false});
  CHECK((got.outcomes.at(0).shown.view() == "shown" && got.outcomes.at(0).shown_before));
  const auto& rows = got.parts.at(0);
  CHECK((rows.subscription == 3 && rows.part.begins_before && rows.part.rows.at(0).bytes.view() == "row"));
  CHECK(rows.part.window.value_or(event_window{}).skipped);

  const routes_reply routes{1,
                            token{2},
                            errc::ok,
                            "",
                            {"k", "m", 3, 4, true, {{group_id{5}, 6, {node_id{7}}, 1}}},
                            {{node_id{7}, "n7", "host:7"}}};
  const auto decoded = round_trip(routes);
  CHECK(decoded.routes == routes.routes);
  CHECK(decoded.nodes == routes.nodes);
}

TEST_CASE("the routes of a split keyspace begin with what earlier releases read") {
  routes_reply routes{.id = token{1}, .routes = {.name = "k", .shards = {{group_id{5}}, {group_id{6}}}}};
  const auto earlier = encode_routing(routes);
  routes.routes.split_from = 1;
  CHECK(encode_routing(routes).starts_with(earlier));
  routes_reply decoded;
  REQUIRE(decode_routing(payload{encode_routing(routes)}, decoded));
  CHECK(decoded.routes == routes.routes);
}

TEST_CASE("a message with too many elements is refused before memory is taken for them") {
  shard_calls message;
  CHECK(!decode_routing(payload{"\x01\x80\x80\x20" + std::string(4 << 20, '\0')}, message));
  CHECK(message.list.capacity() == 0);
}

TEST_CASE("a turn's calls share a message per node up to its size limit") {
  message_batches<node_id, shard_calls> batches;
  for (const auto group : {1U, 2U, 1U})
    batches.entry(node_id{1}, group_id{group}).queries.emplace_back();
  batches.entry(node_id{2}, group_id{1}).queries.emplace_back();
  batches.entry(node_id{1}, group_id{1}, 1 << 20).queries.emplace_back();
  std::string all;
  for (const auto& [node, message] : batches.take())
    all += text(node) + text(message).substr(shard_calls::name.size());
  CHECK(all == "n1{g1 query 0 query 0; g2 query 0}n2{g1 query 0}n1{g1 query 0}");
  CHECK(batches.empty());
}

}  // namespace quorate::testing::routing_codec_test
