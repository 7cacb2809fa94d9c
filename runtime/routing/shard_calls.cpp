// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/shard_calls.hpp"

#include "actors/limits.hpp"

namespace quorate {

namespace {

// Both ends of a link must compute the same size, so it depends on serialized fields only.
constexpr std::size_t call_overhead_bytes = 32;

std::string text_of_status(const shard_status& status) {
  const auto worst = status.verdict(call_kind::growing_write);
  return worst == errc::ok ? "" : " " + std::string{to_string(worst)};
}

std::string_view name_of_step(stream_call::step what) {
  switch (what) {
  case stream_call::step::begin:
    return "begin";
  case stream_call::step::credit:
    return "credit";
  case stream_call::step::renew:
    return "renew";
  case stream_call::step::stop:
    return "stop";
  }
  return "unknown";
}

}  // namespace

errc shard_status::verdict(call_kind kind) const {
  if (!serving)
    return errc::moved;
  switch (kind) {
  case call_kind::growing_write:
    return may.verdict(command_class::growing, false);
  case call_kind::freeing_write:
    return may.verdict(command_class::freeing, false);
  case call_kind::read:
    return may.majority_lost ? errc::no_quorum : errc::ok;
  case call_kind::local_read:
    break;
  }
  return errc::ok;
}

bool fits_in_batch(std::string_view key, const payload& body, std::string_view idempotency) {
  // As in group 0, the service number in front of the body does not count.
  return key.size() <= limits::key_bytes_max && key.size() + body.size() <= limits::command_bytes_max + 1 &&
         idempotency.size() <= limits::idempotency_bytes_max;
}

std::string text(const shard_calls& m) {
  std::string out = "shard_calls{";
  for (const auto& calls : m.list) {
    out += (&calls == m.list.data() ? "g" : "; g") + std::to_string(calls.group.value);
    if (calls.is_probe())
      out += " probe";
    for (const auto& c : calls.commands)
      out += (c.what.kind == command_kind::open_session ? " open " : " ") + text(c.what.id);
    for (const auto& q : calls.queries)
      out += " query " + std::to_string(q.id.value);
    for (const auto& s : calls.streams)
      out += " " + std::string{name_of_step(s.what)} + " " + std::to_string(s.id.value);
  }
  return out + "}";
}

std::size_t wire_size(const shard_calls& m) {
  std::size_t bytes = 64;
  for (const auto& calls : m.list) {
    bytes += call_overhead_bytes * (1 + calls.queries.size() + calls.streams.size());
    for (const auto& c : calls.commands)
      bytes += c.what.size();
    for (const auto& q : calls.queries)
      bytes += q.request.size() + q.who.name.size();
  }
  return bytes;
}

std::string text(const shard_replies& m) {
  std::string out = "shard_replies{";
  for (const auto& replies : m.list) {
    out += (&replies == m.list.data() ? "g" : "; g") + std::to_string(replies.group.value);
    if (replies.status)
      out += text_of_status(*replies.status);
    for (const auto& one : replies.outcomes)
      out += " " + text(one.id) + " " + std::string{to_string(one.code)};
    for (const auto& one : replies.refusals)
      out += " " + text(one.id) + " refused " + std::string{to_string(one.code)};
    for (const auto& one : replies.answers)
      out += " query " + std::to_string(one.id.value) + " " + std::string{to_string(one.code)};
    for (const auto& one : replies.parts)
      out += " stream " + std::to_string(one.part.id.value) + "#" + std::to_string(one.number) + "+" +
             std::to_string(one.part.rows.size()) + " " + std::string{to_string(one.part.code)};
  }
  return out + "}";
}

std::size_t wire_size(const shard_replies& m) {
  std::size_t bytes = 64;
  for (const auto& replies : m.list) {
    bytes += call_overhead_bytes * (1 + replies.outcomes.size() + replies.refusals.size() +
                                    replies.answers.size() + replies.parts.size());
    for (const auto& one : replies.outcomes)
      bytes += one.body.size() + one.shown.size();
    for (const auto& one : replies.refusals)
      bytes += one.body.size();
    for (const auto& one : replies.answers)
      bytes += one.body.size();
    for (const auto& one : replies.parts)
      for (const auto& row : one.part.rows)
        bytes += credit_cost(row);
  }
  return bytes;
}

}  // namespace quorate
