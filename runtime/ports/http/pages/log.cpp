// SPDX-License-Identifier: BSD-3-Clause
// GET /log, GET /log/watch, and POST /log/trim.
#include "runtime/encoding/user_text.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include "actors/limits.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/machines/append_log_format.hpp"
#include "runtime/ports/http/event_stream.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/append_body.hpp"
#include "runtime/ports/http/pages/json_body.hpp"

#include <nlohmann/json.hpp>

#include <limits>
#include <utility>

namespace quorate::pages {

namespace {

constexpr std::string_view no_text = "The parameter \"key\" must be valid UTF-8.";

/// A SAX handler that accepts any JSON nested at most json_depth_max deep.
struct nesting_check {
  std::size_t depth = 0;

  bool start_object(std::size_t) { return ++depth <= limits::json_depth_max; }
  bool start_array(std::size_t size) { return start_object(size); }
  bool end_object() { return depth-- > 0; }
  bool end_array() { return end_object(); }
  static bool key(const std::string&) { return true; }
  static bool null() { return true; }
  static bool boolean(bool) { return true; }
  static bool number_integer(std::int64_t) { return true; }
  static bool number_unsigned(std::uint64_t) { return true; }
  static bool number_float(double, const std::string&) { return true; }
  static bool string(const std::string&) { return true; }
  static bool binary(const nlohmann::json::binary_t&) { return true; }
  static bool parse_error(std::size_t, const std::string&, const nlohmann::json::exception&) { return false; }
};

/// Whether `text` can be copied into a response without making it unreadable. The library stops at a zero
/// byte and skips a byte order mark, and the parsers of clients limit the nesting (RFC 8259, section 9).
bool is_embeddable_json(std::string_view text) {
  nesting_check check;
  return text.find('\0') == text.npos && !text.starts_with(encoding::byte_order_mark) &&
         nlohmann::json::sax_parse(text, &check);
}

/// {"index":…,"key":…,"value":…}
void append_entry(std::string& out, const log_entry& entry) {
  out += R"({"index":)";
  append_number(out, entry.index);
  out += R"(,"key":)";
  append_json_string(out, entry.key);
  out += R"(,"value":)";
  // POST /command takes any bytes.
  if (is_embeddable_json(entry.value))
    out += entry.value;
  else
    append_json_string(out, entry.value);
  out += '}';
}

}  // namespace

page_result get_log(const page_request& asked, const edge_backend& node) {
  const auto& query = asked.query;
  client_request request;
  log_query wanted;
  std::uint64_t limit = wanted.limit;
  wanted.from_first = query.find("from") == nullptr;
  if (auto fault = query.read("from", 0, std::numeric_limits<std::uint64_t>::max(), wanted.from))
    return bad_parameter(*fault);
  if (auto fault = query.read("limit", 1, limits::log_page_entries_max, limit))
    return bad_parameter(*fault);
  wanted.limit = static_cast<std::uint32_t>(limit);
  if (const auto* key = query.find("key")) {
    if (!is_utf8(*key))
      return bad_parameter(no_text);
    if (key->size() > limits::key_bytes_max)
      return bad_parameter("The parameter \"key\" is longer than key_bytes_max (" +
                           std::to_string(limits::key_bytes_max) + " bytes).");
    wanted.key = *key;
    request.key = *key;
  }
  if (auto wrong = read_consistency(query, request.kind))
    return std::move(*wrong);
  request.body = bytes_for(append_log_service, encode(wanted), node);
  return request;
}

page_result post_trim(const page_request& asked, const edge_backend& node) {
  const auto given = parse_json_body(asked.body);
  if (given.is_discarded())
    return body_error_answer(json_fault_of(asked.body));
  if (!given.is_object() || given.size() != 1 || !given.contains("before") ||
      !given["before"].is_number_unsigned())
    return error_answer(http_error::wrong_field, R"(The body must be {"before":<an index of the log>}.)");
  client_request request;
  request.kind = request_kind::write;
  request.key = trim_key(given["before"].get<std::uint64_t>());
  request.body = bytes_for(append_log_service, {}, node);
  return request;
}

http_answer trim_answer(std::string_view body, std::string_view) {
  const auto first = decode_index(body);
  if (!first)
    return unreadable_answer();
  http_answer answer;
  answer.body = R"({"first":)" + std::to_string(*first) + "}";
  return answer;
}

page_result watch_log(const page_request& asked, const edge_backend&) {
  stream_wish wish;
  if (auto fault = asked.query.read("from", 0, std::numeric_limits<std::uint64_t>::max(), wish.from))
    return bad_parameter(*fault);
  wish.from_first = asked.query.find("from") == nullptr && asked.fields.last_event.empty();
  if (const auto* key = asked.query.find("key")) {
    if (!is_utf8(*key))
      return bad_parameter(no_text);
    wish.key = *key;
  }
  if (asked.fields.last_event.empty())
    return wish;
  // A client that has lost its connection asks as it first did, and says what it has.
  std::uint64_t last = 0;
  if (!encoding::parse_number(asked.fields.last_event, last) ||
      last == std::numeric_limits<std::uint64_t>::max())
    return bad_parameter("Last-Event-ID is not a valid log index.");
  wish.from = last + 1;
  wish.resumed = true;
  return wish;
}

std::optional<failure> log_events(std::string& out, const feed_row& row, stream_wish& wish) {
  const auto next = wish.next ? wish.next->first : wish.from;
  // Only the first row may begin anywhere: behind it something would be missing.
  const auto anywhere = std::exchange(wish.from_first, false);
  if (auto lost = anywhere ? status{} : check_log_position(row.position(), row.bytes.view(), next))
    return lost;
  for (const auto& entry : entries_in(row.position(), row.bytes.view())) {
    if (entry.index < next)
      continue;
    wish.progress.row_unfinished = wish.progress.must_pause(out);
    if (wish.progress.row_unfinished)
      break;
    wish.seen = std::to_string(entry.index);
    wish.next = std::pair{entry.index + 1, 0};
    if (entry.value.empty() || (wish.key && entry.key != *wish.key))
      continue;
    wish.progress.append(out, row, entry.value, [&](std::string& text) {
      std::string data;
      append_entry(data, entry);
      append_event(text, wish.seen, data);
    });
    wish.progress.sent_id = wish.seen;
  }
  return std::nullopt;
}

http_answer log_answer(std::string_view body, std::string_view) {
  const auto page = decode_log_page(body);
  if (!page)
    return error_answer(http_error::internal, "The state machine's response is not a list of log entries.");
  http_answer answer;
  auto& out = answer.body;
  // An entry's numbers and names take about as much more as its binary head does.
  out.reserve(body.size() + 64 + 40 * page->entries.size());
  out += R"({"entries":[)";
  std::string_view before;
  for (const auto& entry : page->entries) {
    out += std::exchange(before, ",");
    append_entry(out, entry);
  }
  out += R"(],"first":)";
  append_number(out, page->first);
  out += R"(,"next":)";
  append_number(out, page->next);
  out += R"(,"end":)";
  append_number(out, page->end);
  out += '}';
  return answer;
}

}  // namespace quorate::pages
