// SPDX-License-Identifier: BSD-3-Clause
// GET /actors/NAME/events: the events that an actor publishes in one group, as server-sent events.
#include "runtime/edges/http/event_stream.hpp"
#include "runtime/edges/http/http_options.hpp"
#include "runtime/edges/http/json_text.hpp"
#include "runtime/edges/http/pages/kv_json.hpp"
#include "runtime/edges/http/pages/pages.hpp"
#include "runtime/effects/effect_rows.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/machines/actor_batch.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/replicated/codec/json_codec.hpp"

#include <charconv>
#include <utility>

namespace quorate::pages {

namespace {

/// It depends only on the event and its group, so all streams of that group can share it.
void append_actor_event(std::string& out, const effect_wire::Event& event, const shard_selector& group) {
  out += R"({"id":)";
  append_json_string(out, group.keyspace + "/" + std::to_string(group.shard) + "/" +
                              std::to_string(event.position()));
  append_number(out += R"(,"position":)", event.position());
  append_number(out += R"(,"time_ms":)", event.time_ms());
  if (event.from().has_key())
    append_bytes_field(out += ',', "key", event.from().key());
  append_json_string(out += R"(,"type":)", event.type());
  if (const auto json = stored_message_to_json(event.type(), event.body()))
    out.append(R"(,"body":)").append(*json);
  else
    append_json_string(out += R"(,"body_base64":)", encoding::to_base64(event.body()));
  out += '}';
}

}  // namespace

page_result watch_actor_events(const page_request& asked, const edge_backend& node) {
  const std::string actor{asked.name};
  if (auto refusal = refuse_without_effects(node, &actor))
    return std::move(*refusal);
  if (const auto& own = *find_actor(actors_of(*node.data->hosted_machine()), actor);
      own.keyspace && *own.keyspace != asked.keyspace)
    return bad_parameter(where_to_reach(own));
  stream_wish wish;
  wish.service = actor_service;
  wish.prefix = actor + '/';
  if (const auto* key = asked.query.find("key"))
    wish.key = wish.prefix + *key;
  if (const auto wrong = asked.query.read("from", 0, INT64_MAX, wish.from))
    return bad_parameter(*wrong);
  wish.only_new = asked.query.find("from") == nullptr;
  if (const auto text = asked.fields.last_event; !text.empty()) {
    const auto [rest, failed] = std::from_chars(text.data(), text.data() + text.size(), wish.from);
    if (failed != std::errc{} || rest != text.data() + text.size() || wish.from >= INT64_MAX)
      return bad_parameter("Last-Event-ID is not the position of an event.");
    ++wish.from;
    wish.only_new = false;
  }
  // A client that reconnects before the group's first event must not miss it.
  if (wish.only_new)
    wish.seen = "0";
  return wish;
}

std::optional<failure> actor_events(std::string& out, const feed_row& row, stream_wish& wish) {
  effect_wire::Event event;
  if (!event.ParseFromArray(row.bytes.view().data(), static_cast<int>(row.bytes.size())))
    return failure{errc::corrupt, "An event is damaged."};
  const auto is_old = std::exchange(wish.passing, false);
  if (event.position() < wish.from)
    return std::nullopt;
  if (wish.from > 0 && event.previous() >= wish.from)
    return failure{errc::compacted, "Events from the position " + std::to_string(wish.from) +
                                        " on were erased. Use from=0 for the oldest retained event."};
  wish.from = event.position() + 1;
  wish.seen = std::to_string(event.position());
  const auto key = qualified_key(event.from());
  if (is_old || !(wish.key ? event.from().has_key() && key == *wish.key : key.starts_with(wish.prefix)))
    return std::nullopt;
  out.append("id: ").append(wish.seen).append("\ndata: ");
  wish.progress.append(out, row, row.bytes.view(),
                       [&](std::string& text) { append_actor_event(text, event, wish.shards); });
  wish.progress.tail(out) += "\n\n";
  wish.progress.sent_id = wish.seen;
  return std::nullopt;
}

}  // namespace quorate::pages
