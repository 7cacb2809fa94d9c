// SPDX-License-Identifier: BSD-3-Clause
// The key-value store: /kv, /kv/{key}, /txn.
#include "runtime/encoding/hex.hpp"
#include "runtime/machines/kv/again_query.hpp"
#include "runtime/machines/kv/limits.hpp"
#include "runtime/machines/kv/reading.hpp"
#include "runtime/machines/kv/rows.hpp"
#include "runtime/ports/http/http_headers.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/kv_conditions.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <algorithm>
#include <charconv>

namespace quorate::pages {

namespace {

using namespace kvs;

constexpr std::uint64_t listed_max = 10'000;
constexpr std::uint64_t listed = 1'000;
constexpr std::uint64_t listed_bytes = 1024 * 1024;

client_request write_of(const msg::Command& command, std::string_view key, const edge_backend& node) {
  client_request r;
  r.kind = request_kind::write;
  r.key = key;
  r.body = bytes_for(key_value_service, command.SerializeAsString(), node);
  return r;
}

std::optional<http_answer> refuse_key(std::string_view key) {
  if (key.size() <= key_bytes_max)
    return std::nullopt;
  return too_large_answer("key", "key_bytes_max", key_bytes_max);
}

/// Whoever writes with a condition relies on it.
std::optional<http_answer> refuse_conditions(const page_request& asked, std::string_view why) {
  if (!kv_conditions::present_in(asked.fields))
    return std::nullopt;
  return bad_parameter(why);
}

/// The command for one change of a key, with the conditions that the request has.
page_result change_of(const page_request& asked, const edge_backend& node, msg::Op&& op) {
  if (auto wrong = refuse_key(asked.name))
    return std::move(*wrong);
  msg::Command command;
  if (kv_conditions::present_in(asked.fields)) {
    auto conditions = kv_conditions::parse(asked.fields);
    if (auto* wrong = std::get_if<http_answer>(&conditions))
      return std::move(*wrong);
    *command.mutable_txn() = std::get<kv_conditions>(conditions).guard(asked.name, std::move(op));
  } else if (op.has_put())
    *command.mutable_put() = std::move(*op.mutable_put());
  else
    *command.mutable_delete_range() = std::move(*op.mutable_delete_range());
  return write_of(command, asked.name, node);
}

/// The one response to a change, or nothing where its condition did not hold.
std::variant<msg::OpAnswer, http_answer> response_in(std::string_view body, std::int64_t& revision) {
  msg::Answer answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  revision = answer.revision();
  msg::OpAnswer one;
  if (answer.has_put()) {
    *one.mutable_put() = std::move(*answer.mutable_put());
    return one;
  }
  if (answer.has_delete_range()) {
    *one.mutable_delete_range() = std::move(*answer.mutable_delete_range());
    return one;
  }
  if (!answer.has_txn())
    return unreadable_answer();
  auto* guarded = kv_conditions::result_in(*answer.mutable_txn());
  if (guarded == nullptr)
    return error_answer(http_error::precondition_failed,
                        "The If-Match or If-None-Match condition failed; nothing was changed.");
  return std::move(*guarded);
}

constexpr int place_base = 36;

/// "<revision>.<key in hexadecimal digits>": the last key of a page of entries. A scan of several shards has revision 0, and goes on with a
/// dot for each shard and the difference between its revision and the one before.
std::string place_after(const msg::RangeAnswer& page) {
  auto place = std::to_string(page.moment()) + "." + encoding::to_hex(page.entries().rbegin()->key());
  std::array<char, 16> digits{};
  for (std::int64_t before = 0; const auto revision : page.shard_revisions())
    place.append(1, '.').append(
        digits.data(),
        std::to_chars(digits.begin(), digits.end(), revision - std::exchange(before, revision), place_base)
            .ptr);
  return place;
}

bool read_place(std::string_view text, bool in_keyspace, msg::Range& out) {
  const auto* const end = text.data() + text.size();
  std::int64_t revision = 0;
  const auto [dot, failed] = std::from_chars(text.data(), end, revision);
  if (failed != std::errc{} || dot == end || *dot != '.' || revision < (in_keyspace ? 0 : 1))
    return false;
  const auto* at = std::find(dot + 1, end, '.');
  const auto key = encoding::from_hex({dot + 1, at});
  for (std::int64_t of_shard = 0; at != end; out.add_shard_revisions(of_shard)) {
    std::int64_t step = 0;
    const auto read = std::from_chars(at + 1, end, step, place_base);
    if (*at != '.' || revision != 0 || read.ec != std::errc{} ||
        __builtin_add_overflow(of_shard, step, &of_shard))
      return false;
    at = read.ptr;
  }
  if (!key)
    return false;
  if (revision > 0)
    out.set_revision(revision);
  // Right behind it.
  out.set_key(*key + '\0');
  return true;
}

/// The range that "prefix", "from" and "to" name: everything where they are not there.
void read_range(const http_query& query, msg::Range& out) {
  const auto text = [&](std::string_view name) {
    const auto* found = query.find(name);
    return found == nullptr ? std::string{} : *found;
  };
  const auto prefix = text("prefix");
  key_range range{std::max(prefix, text("from")), behind(prefix)};
  if (const auto end = text("to"); !end.empty() && (range.to.empty() || end < range.to))
    range.to = end;
  range.name(out);
}

}  // namespace

page_result put_key(const page_request& asked, const edge_backend& node) {
  msg::Op op;
  auto& put = *op.mutable_put();
  std::uint64_t ttl = 0;
  std::uint64_t lease = 0;
  if (auto fault = asked.query.read("ttl_ms", 1, ttl_ms_max, ttl))
    return bad_parameter(*fault);
  if (auto fault = asked.query.read("lease", 1, INT64_MAX, lease))
    return bad_parameter(*fault);
  if (asked.name.size() + asked.body.size() + asked.fields.content_type.size() > pair_bytes_max)
    return too_large_answer("combined size of key and value", "pair_bytes_max", pair_bytes_max);
  put.set_key(std::string{asked.name});
  put.set_value(std::string{asked.body});
  put.set_content_type(std::string{asked.fields.content_type});
  put.set_ttl_ms(static_cast<std::int64_t>(ttl));
  put.set_lease(static_cast<std::int64_t>(lease));
  return change_of(asked, node, std::move(op));
}

http_answer put_key_answer(std::string_view body, std::string_view) {
  std::int64_t revision = 0;
  auto found = response_in(body, revision);
  if (auto* wrong = std::get_if<http_answer>(&found))
    return std::move(*wrong);
  http_answer out;
  out.body = R"({"revision":)" + std::to_string(revision) + R"(,"version":)" +
             std::to_string(std::get<msg::OpAnswer>(found).put().version()) + "}";
  out.fields.add("ETag", "\"" + std::to_string(revision) + "\"");
  return out;
}

page_result delete_key(const page_request& asked, const edge_backend& node) {
  msg::Op op;
  op.mutable_delete_range()->set_key(std::string{asked.name});
  return change_of(asked, node, std::move(op));
}

http_answer delete_key_answer(std::string_view body, std::string_view) {
  std::int64_t revision = 0;
  auto found = response_in(body, revision);
  if (auto* wrong = std::get_if<http_answer>(&found))
    return std::move(*wrong);
  http_answer out;
  out.body = R"({"deleted":)" + std::to_string(std::get<msg::OpAnswer>(found).delete_range().deleted()) +
             R"(,"revision":)" + std::to_string(revision) + "}";
  return out;
}

page_result get_key(const page_request& asked, const edge_backend& node) {
  if (auto wrong = refuse_key(asked.name))
    return std::move(*wrong);
  msg::Query q;
  q.mutable_range()->set_key(std::string{asked.name});
  std::uint64_t revision = 0;
  if (auto fault = asked.query.read("revision", 1, INT64_MAX, revision))
    return bad_parameter(*fault);
  q.mutable_range()->set_revision(static_cast<std::int64_t>(revision));
  client_request r;
  if (auto wrong = read_consistency(asked.query, r.kind))
    return std::move(*wrong);
  r.key = asked.name;
  r.body = bytes_for(key_value_service, q.SerializeAsString(), node);
  if (!kv_conditions::present_in(asked.fields))
    return r;
  auto parsed = kv_conditions::parse(asked.fields);
  if (auto* wrong = std::get_if<http_answer>(&parsed))
    return std::move(*wrong);
  return own_request{std::move(r),
                     [conditions = std::get<kv_conditions>(std::move(parsed))](std::string_view body) {
                       return conditions.apply_to_read(get_key_answer(body, {}));
                     }};
}

http_answer get_key_answer(std::string_view body, std::string_view) {
  msg::RangeAnswer answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  http_answer out;
  if (answer.entries_size() == 0)
    out = error_answer(http_error::no_such_key, "Key not found.");
  out.fields.add("X-Quorate-Revision", std::to_string(answer.revision()));
  if (answer.entries_size() == 0)
    return out;
  auto& kv = *answer.mutable_entries(0);
  const auto number = [&](std::string_view name, std::int64_t n) {
    if (n != 0)
      out.fields.add(name, std::to_string(n));
  };
  out.fields.add("ETag", "\"" + std::to_string(kv.mod_revision()) + "\"");
  number("X-Quorate-Create-Revision", kv.create_revision());
  number("X-Quorate-Version", kv.version());
  number("X-Quorate-Lease", kv.lease());
  number("X-Quorate-TTL-Ms", kv.ttl_ms());
  out.own_type = is_field_value(kv.content_type()) ? kv.content_type() : "application/octet-stream";
  out.body = std::move(*kv.mutable_value());
  return out;
}

page_result list_keys(const page_request& asked, const edge_backend& node) {
  msg::Query q;
  auto& range = *q.mutable_range();
  if (const auto* to = asked.query.find("to"); to != nullptr && to->empty())
    return bad_parameter("The parameter \"to\" must not be empty; omit it for an unbounded range.");
  read_range(asked.query, range);
  std::uint64_t limit = listed;
  std::uint64_t revision = 0;
  if (auto fault = asked.query.read("limit", 1, listed_max, limit))
    return bad_parameter(*fault);
  if (auto fault = asked.query.read("revision", 1, INT64_MAX, revision))
    return bad_parameter(*fault);
  range.set_revision(static_cast<std::int64_t>(revision));
  if (const auto* after = asked.query.find("after");
      after != nullptr && !read_place(*after, !asked.keyspace.empty(), range))
    return bad_parameter("The parameter \"after\" must be the \"next\" value of a previous response.");
  auto keys_only = false;
  auto count_only = false;
  if (auto fault = asked.query.read_flag("keys_only", keys_only))
    return bad_parameter(*fault);
  if (auto fault = asked.query.read_flag("count_only", count_only))
    return bad_parameter(*fault);
  std::uint64_t value_bytes_max = 0;
  if (auto fault = asked.query.read("value_bytes_max", 1, INT64_MAX, value_bytes_max))
    return bad_parameter(*fault);
  range.set_value_bytes_max(value_bytes_max);
  range.set_limit(static_cast<std::int64_t>(limit));
  range.set_keys_only(keys_only);
  range.set_count_only(count_only);
  range.set_no_count(!count_only);
  range.set_bytes_max(listed_bytes);
  client_request r;
  if (auto wrong = read_consistency(asked.query, r.kind))
    return std::move(*wrong);
  r.body = bytes_for(key_value_service, q.SerializeAsString(), node);
  return r;
}

http_answer list_keys_answer(std::string_view body, std::string_view) {
  msg::RangeAnswer answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  http_answer out;
  out.body = R"({"revision":)" + std::to_string(answer.revision());
  if (answer.count() > 0 || answer.entries_size() == 0)
    out.body += R"(,"count":)" + std::to_string(answer.count());
  out.body += R"(,"entries":[)";
  auto first = true;
  for (const auto& kv : answer.entries()) {
    out.body += std::exchange(first, false) ? "" : ",";
    // Who has asked for keys only has got no value, and not an empty one.
    append_pair(out.body, kv, !answer.keys_only());
  }
  out.body += ']';
  if (answer.more() && answer.entries_size() > 0)
    out.body += R"(,"next":")" + place_after(answer) + "\"";
  out.body += '}';
  return out;
}

page_result increment_key(const page_request& asked, const edge_backend& node) {
  if (auto wrong = refuse_key(asked.name))
    return std::move(*wrong);
  if (auto wrong = refuse_conditions(asked, "An increment does not support conditions: use /txn."))
    return std::move(*wrong);
  const auto given = parse_json_body(asked.body.empty() ? R"({"by":1})" : asked.body);
  if (given.is_discarded())
    return body_error_answer(json_fault_of(asked.body));
  if (!given.is_object() || given.size() != 1 || !given.contains("by") || !given["by"].is_number_integer() ||
      (given["by"].is_number_unsigned() && given["by"].get<std::uint64_t>() > INT64_MAX))
    return error_answer(http_error::wrong_field, R"(The body must be {"by":<a 64-bit integer>}.)");
  msg::Command command;
  command.mutable_increment()->set_key(std::string{asked.name});
  command.mutable_increment()->set_by(given["by"].get<std::int64_t>());
  return write_of(command, asked.name, node);
}

http_answer increment_answer(std::string_view body, std::string_view) {
  msg::Answer answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  http_answer out;
  out.body = R"({"value":)" + std::to_string(answer.number()) + R"(,"revision":)" +
             std::to_string(answer.revision()) + "}";
  return out;
}

payload ask_again(const payload& command, const payload& answer, const edge_backend& node) {
  const auto asked = command.view();
  if (node.services && (asked.empty() || static_cast<std::uint8_t>(asked.front()) != key_value_service))
    return {};
  return bytes_for(key_value_service,
                   kvs::again_query(asked.substr(node.services ? 1 : 0), answer.view(), false), node);
}

}  // namespace quorate::pages
