// SPDX-License-Identifier: BSD-3-Clause
// GET /watch: changes of keys as an event stream.
#include "runtime/edges/http/event_stream.hpp"
#include "runtime/edges/http/http_options.hpp"
#include "runtime/edges/http/json_text.hpp"
#include "runtime/edges/http/pages/kv_json.hpp"
#include "runtime/edges/http/pages/pages.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/watching.hpp"

#include <charconv>

namespace quorate::pages {

namespace {

using namespace kvs;

/// {"type":"put","key":…} or {"type":"delete","key":…}, with what was before where it is wanted.
void append_change(std::string& out, const change& c, bool previous) {
  const auto now = decode_entry(c.now);
  const auto before = c.before.empty() ? std::nullopt : decode_entry(c.before);
  const auto put = now && !now->deleted;
  out += put ? R"({"type":"put","entry":)" : R"({"type":"delete",)";
  if (put)
    append_pair(out, past_pair_of(c.key, *now));
  else
    append_bytes_field(out, "key", c.key);
  if (previous && before && !before->deleted) {
    out += R"(,"previous":)";
    append_pair(out, past_pair_of(c.key, *before));
  }
  out += '}';
}

}  // namespace

page_result watch_keys(const page_request& asked, const edge_backend& node) {
  stream_wish wish;
  wish.service = node.services ? key_value_service : service_id{0};
  const auto& query = asked.query;
  const auto* from = query.find("from");
  if (auto fault = query.read("from", 1, INT64_MAX, wish.from))
    return bad_parameter(*fault);
  const auto* key = query.find("key");
  const auto* prefix = query.find("prefix");
  if (key != nullptr && prefix != nullptr)
    return bad_parameter("The parameters \"key\" and \"prefix\" are mutually exclusive.");
  if (key != nullptr) {
    wish.key = *key;
  } else if (prefix != nullptr) {
    wish.prefix = *prefix;
  }
  const auto* previous = query.find("previous");
  if (previous != nullptr && *previous != "true" && *previous != "false")
    return bad_parameter("The parameter \"previous\" must be \"true\" or \"false\".");
  wish.previous = previous != nullptr && *previous == "true";
  // The first revision is the empty store.
  wish.from = std::max<std::uint64_t>(wish.from, 2);
  wish.only_new = from == nullptr;
  if (asked.fields.last_event.empty())
    return wish;
  // A client that has lost its connection asks as it first did, and says what it has.
  std::uint64_t last = 0;
  const auto text = asked.fields.last_event;
  const auto* end = text.data() + text.size();
  const auto [rest, failed] = std::from_chars(text.data(), end, last);
  if (failed != std::errc{} || rest != end || last >= INT64_MAX)
    return bad_parameter("Last-Event-ID is not a valid revision.");
  wish.from = std::max<std::uint64_t>(last + 1, 2);
  wish.only_new = false;
  return wish;
}

std::optional<failure> key_events(std::string& out, const feed_row& row, stream_wish& wish) {
  std::string list;
  std::uint64_t revision = 0;
  const auto tell = [&](bool whole) {
    if (list.empty())
      return;
    // Who comes back with this id has all of the revision; where there is more of it, it has not.
    append_event(out, whole ? std::to_string(revision) : std::string{},
                 R"({"revision":)" + std::to_string(revision) + R"(,"events":[)" + list +
                     (whole ? "]}" : R"(],"more":true})"));
    list.clear();
  };
  std::optional<place> next;
  if (wish.next)
    next = place{wish.next->first, wish.next->second};
  else if (!wish.only_new)
    next = place{wish.from, 0};
  auto wrong = read_changes(row.bytes.view(), next, [&](const change& c) {
    revision = c.at.main;
    if (c.last)
      wish.seen = std::to_string(revision);
    if (wish.passing)
      return;
    if (wish.key ? c.key == *wish.key : c.key.starts_with(wish.prefix)) {
      list += list.empty() ? "" : ",";
      append_change(list, c, wish.previous);
    }
    if (c.last)
      tell(true);
  });
  if (wrong)
    return wrong;
  if (next)
    wish.next = std::pair{next->main, next->sub};
  tell(false);
  wish.passing = false;
  return std::nullopt;
}

}  // namespace quorate::pages
