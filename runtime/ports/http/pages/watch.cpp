// SPDX-License-Identifier: BSD-3-Clause
// GET /watch: changes of keys as an event stream.
#include "runtime/encoding/number.hpp"
#include "runtime/machines/kv/change_outline.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/watching.hpp"
#include "runtime/ports/http/event_stream.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <utility>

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

/// The bytes of a change that its text is made from. They are adjacent in its row.
std::string_view rendered_part(const change& c, bool previous) {
  const auto last = previous && !c.before.empty() ? c.before : c.now;
  return {c.key.data(), last.data() + last.size()};
}

/// Whether the revision of the change at index `at` ends in this row. Nothing if one of its changes is damaged.
std::optional<bool> revision_ends_in(const change_row& row, std::size_t at) {
  for (; at < row.size(); ++at) {
    const auto c = row.at(at);
    if (!c || c->last)
      return c ? std::optional{true} : std::nullopt;
  }
  return false;
}

/// Only the last part of a revision has its ID, since a client that resumes from an ID skips the whole revision.
void open_event(std::string& out, std::uint64_t revision, bool last_part) {
  const auto number = std::to_string(revision);
  if (last_part)
    out.append("id: ").append(number).append("\n");
  out.append(R"(data: {"revision":)").append(number).append(R"(,"events":[)");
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
  if (key != nullptr && (key->empty() || key->size() > key_bytes_max))
    return bad_parameter("The parameter \"key\" must have 1 to " + std::to_string(key_bytes_max) + " bytes.");
  if (key != nullptr) {
    wish.key = *key;
    wish.only_key = {*key, outline_of_changes};
  } else if (prefix != nullptr) {
    wish.prefix = *prefix;
  }
  if (auto fault = query.read_flag("previous", wish.previous))
    return bad_parameter(*fault);
  // The first revision is the empty store.
  wish.from = std::max<std::uint64_t>(wish.from, 2);
  wish.only_new = from == nullptr;
  if (asked.fields.last_event.empty())
    return wish;
  // A client that has lost its connection asks as it first did, and says what it has.
  std::uint64_t last = 0;
  if (!encoding::parse_number(asked.fields.last_event, last) || last >= INT64_MAX)
    return bad_parameter("Last-Event-ID is not a valid revision.");
  wish.from = std::max<std::uint64_t>(last + 1, 2);
  wish.only_new = false;
  wish.resumed = true;
  return wish;
}

std::optional<failure> key_events(std::string& out, const feed_row& row, stream_wish& wish) {
  auto& progress = wish.progress;
  const change_row changes{row.bytes.view()};
  std::optional<place> next;
  if (wish.next)
    next = place{wish.next->first, wish.next->second};
  else if (!wish.only_new)
    next = place{wish.from, 0};
  if (row.follows_skipped)
    skip_to_row(row.bytes.view(), next);
  auto at = std::exchange(progress.next_item, 0);
  auto damaged_row = false;
  auto wrong = read_changes(changes, at, next, [&](const change& c) {
    // A change without a key is the placeholder of another shard's.
    if (!wish.passing && !c.key.empty() && (wish.key ? c.key == *wish.key : c.key.starts_with(wish.prefix))) {
      if (progress.event_open) {
        out += ',';
      } else if (const auto last_part = revision_ends_in(changes, at)) {
        open_event(out, c.at.main, *last_part);
        progress.event_open = true;
      } else {
        damaged_row = true;
        return false;
      }
      progress.append(out, row, rendered_part(c, wish.previous),
                      [&](std::string& text) { append_change(text, c, wish.previous); });
    }
    if (c.last) {
      wish.seen = std::to_string(c.at.main);
      // A revision that was split needs its last part, even if that has no matching key.
      if (progress.event_split && !progress.event_open)
        open_event(out, c.at.main, true);
      if (progress.event_split || progress.event_open) {
        progress.tail(out) += "]}\n\n";
        progress.sent_id = wish.seen;
      }
      progress.event_open = progress.event_split = false;
    }
    return !progress.must_pause(out);
  });
  if (damaged_row)
    return failure{errc::corrupt, "A row of changes is damaged."};
  if (wrong)
    return wrong;
  if (next)
    wish.next = std::pair{next->main, next->sub};
  progress.row_unfinished = at < changes.size();
  if (progress.row_unfinished) {
    progress.next_item = at;
    return std::nullopt;
  }
  if (std::exchange(progress.event_open, false)) {
    progress.tail(out) += "],\"more\":true}\n\n";
    progress.event_split = true;
  }
  wish.passing = false;
  return std::nullopt;
}

}  // namespace quorate::pages
