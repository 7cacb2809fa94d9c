// SPDX-License-Identifier: BSD-3-Clause
// How much of the key-value store's past is kept: /history, /compact.
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/pages.hpp"

namespace quorate::pages {

namespace {

using namespace kvs;

client_request history_write(const msg::Command& command, const edge_backend& node) {
  client_request r;
  r.kind = request_kind::write;
  r.body = bytes_for(key_value_service, command.SerializeAsString(), node);
  return r;
}

}  // namespace

page_result post_compact(const page_request& asked, const edge_backend& node) {
  const auto given = parse_json_body(asked.body);
  if (given.is_discarded())
    return body_error_answer(json_fault_of(asked.body));
  if (!given.is_object() || given.size() != 1 || !given.contains("revision") ||
      !given["revision"].is_number_unsigned() || given["revision"].get<std::uint64_t>() > INT64_MAX)
    return error_answer(http_error::wrong_field, R"(The body must be {"revision":<a revision>}.)");
  msg::Command command;
  command.mutable_compact()->set_revision(given["revision"].get<std::int64_t>());
  return history_write(command, node);
}

http_answer compact_answer(std::string_view body, std::string_view) {
  msg::Answer answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  http_answer out;
  out.body = R"({"revision":)" + std::to_string(answer.revision()) + "}";
  return out;
}

page_result get_history(const page_request& asked, const edge_backend& node) {
  msg::Query q;
  q.set_status(true);
  client_request r;
  if (auto wrong = read_consistency(asked.query, r.kind))
    return std::move(*wrong);
  r.body = bytes_for(key_value_service, q.SerializeAsString(), node);
  return r;
}

http_answer history_answer(std::string_view body, std::string_view) {
  msg::Status s;
  if (!s.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  http_answer out;
  const auto add = [&](std::string_view name, std::int64_t number) {
    out.body += out.body.empty() ? "{\"" : ",\"";
    out.body.append(name).append("\":") += std::to_string(number);
  };
  add("revision", s.revision());
  add("compacted", s.compacted());
  add("erased", s.swept());
  add("keys", s.keys());
  add("leases", s.leases());
  add("bytes", s.history_bytes());
  add("revisions_max", s.history_revisions_max());
  add("bytes_max", s.history_bytes_max());
  if (s.quota_bytes() != 0) {
    add("quota_bytes", s.quota_bytes());
    add("quota_used_bytes", s.live_bytes() + s.history_bytes());
  }
  out.body += '}';
  return out;
}

page_result put_history(const page_request& asked, const edge_backend& node) {
  const auto given = parse_json_body(asked.body);
  if (given.is_discarded())
    return body_error_answer(json_fault_of(asked.body));
  msg::Command command;
  auto& keep = *command.mutable_keep_history();
  auto known = std::size_t{0};
  const auto read = [&](const char* name, auto set) {
    if (!given.is_object() || !given.contains(name) || !given[name].is_number_unsigned())
      return;
    const auto number = given[name].template get<std::uint64_t>();
    if (number == 0 || number > INT64_MAX)
      return;
    set(static_cast<std::int64_t>(number));
    ++known;
  };
  read("revisions_max", [&](std::int64_t n) { keep.set_revisions(n); });
  read("bytes_max", [&](std::int64_t n) { keep.set_bytes(n); });
  if (known == 0 || known != given.size())
    return error_answer(http_error::wrong_field,
                        R"(The body must have "revisions_max", "bytes_max", or both, each at least 1.)");
  return history_write(command, node);
}

http_answer kept_answer(std::string_view body, std::string_view node) {
  return compact_answer(body, node);
}

}  // namespace quorate::pages
