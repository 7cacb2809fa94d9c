// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/rows.hpp"

#include "actors/bytes.hpp"
#include "runtime/machines/kv/limits.hpp"

#include <algorithm>

namespace quorate::kvs {

namespace {

enum entry_flag : std::uint8_t {
  is_deleted = 1,
  has_lease = 2,
  has_end = 4,
  has_type = 8,
  has_reference = 16
};

constexpr std::uint8_t last_of_revision = 1;

/// Set in a lease's stored TTL if a routing key precedes the owner.
constexpr std::uint64_t has_routing_key = std::uint64_t{1} << 63;
static_assert(ttl_ms_max < has_routing_key);

/// The keys that a flag says are there cost nothing where it does not.
std::uint8_t flags_of(const entry& e) {
  return static_cast<std::uint8_t>(
      (e.deleted ? is_deleted : 0) | (e.lease != 0 ? has_lease : 0) | (e.expires_at != 0 ? has_end : 0) |
      (!e.content_type.empty() ? has_type : 0) | (e.referenced_bytes != 0 ? has_reference : 0));
}

void put_text(std::string& out, std::string_view text) {
  put_little(out, static_cast<std::uint32_t>(text.size()));
  out += text;
}

std::string_view take_text(byte_reader& in) {
  return in.take(in.little<std::uint32_t>());
}

}  // namespace

std::string encode(const entry& e) {
  std::string out;
  out.reserve(64 + e.content_type.size() + e.value.size());
  put_little(out, flags_of(e), e.mod.main, e.mod.sub, e.create, e.version);
  if (e.lease != 0)
    put_little(out, e.lease);
  if (e.expires_at != 0)
    put_little(out, e.expires_at);
  if (!e.content_type.empty())
    put_text(out, e.content_type);
  if (e.referenced_bytes != 0)
    put_little(out, e.referenced_bytes);
  out += e.value;
  return out;
}

std::optional<entry> decode_entry(std::string_view bytes) {
  byte_reader in{bytes};
  entry e;
  const auto flags = in.little<std::uint8_t>();
  e.deleted = (flags & is_deleted) != 0;
  e.mod.main = in.little<std::uint64_t>();
  e.mod.sub = in.little<std::uint32_t>();
  e.create = in.little<std::uint64_t>();
  e.version = in.little<std::uint64_t>();
  if ((flags & has_lease) != 0)
    e.lease = in.little<std::uint64_t>();
  if ((flags & has_end) != 0)
    e.expires_at = in.little<std::uint64_t>();
  if ((flags & has_type) != 0)
    e.content_type = take_text(in);
  if ((flags & has_reference) != 0)
    e.referenced_bytes = in.little<std::uint32_t>();
  e.value = in.take(in.left());
  return in.ok() ? std::optional{e} : std::nullopt;
}

void change_writer::add(const change& c) {
  if (ends_.empty())
    first_ = c.at;
  last_flag_ = changes_.size();
  put_little(changes_, c.last ? last_of_revision : std::uint8_t{0}, c.at.main, c.at.sub,
             static_cast<std::uint32_t>(c.key.size()));
  changes_ += c.key;
  put_text(changes_, c.now);
  changes_ += c.before;
  put_little(ends_, static_cast<std::uint32_t>(changes_.size()));
}

void change_writer::end_revision() {
  if (!ends_.empty())
    changes_[last_flag_] = static_cast<char>(last_of_revision);
}

std::string change_writer::finish() {
  std::string front;
  put_little(front, static_cast<std::uint32_t>(ends_.size() / 4));
  changes_.insert(0, front += std::exchange(ends_, {}));
  return std::exchange(changes_, {});
}

change_row::change_row(std::string_view bytes) {
  byte_reader in{bytes};
  const std::size_t count = in.little<std::uint32_t>();
  if (count > in.left() / 4)
    return;
  ends_ = in.take(4 * count);
  changes_ = in.take(in.left());
  count_ = count;
}

std::size_t change_row::end_of(std::size_t i) const {
  return byte_reader{ends_.substr(4 * i, 4)}.little<std::uint32_t>();
}

std::optional<change> change_row::at(std::size_t i) const {
  const auto begin = i == 0 ? 0 : end_of(i - 1);
  const auto end = end_of(i);
  if (begin > end || end > changes_.size())
    return std::nullopt;
  byte_reader in{changes_.substr(begin, end - begin)};
  change c;
  c.last = in.little<std::uint8_t>() == last_of_revision;
  c.at.main = in.little<std::uint64_t>();
  c.at.sub = in.little<std::uint32_t>();
  c.key = take_text(in);
  c.now = take_text(in);
  c.before = in.take(in.left());
  return in.ok() ? std::optional{c} : std::nullopt;
}

std::optional<change> change_row::find(place where) const {
  std::size_t low = 0;
  for (auto high = count_; low < high;) {
    const auto middle = low + (high - low) / 2;
    const auto c = at(middle);
    if (!c)
      return std::nullopt;
    if (c->at == where)
      return c;
    if (c->at < where)
      low = middle + 1;
    else
      high = middle;
  }
  return std::nullopt;
}

std::string encode(const head& h) {
  std::string out;
  out.reserve(sizeof h);
  put_little(out, h.revision, h.compacted, h.swept, h.clock_ms, h.keys, h.leases, h.due, h.history_bytes,
             h.sweeping, h.overdue, h.keeper, h.revisions_max, h.bytes_max);
  if (h.layout != row_layout::inline_values)
    put_little(out, h.horizon_ms, static_cast<std::uint8_t>(h.layout), static_cast<std::uint8_t>(h.closed),
               h.live_bytes, h.loaded, h.generation);
  else if (h.horizon_ms != 0)
    put_little(out, h.horizon_ms);
  const auto has_measure = h.measure != history_measure::stored_rows || h.shards != 0;
  const auto has_quota = h.quota_bytes != 0 || has_measure;
  if (h.layout != row_layout::inline_values && (h.rests_until_ms != 0 || h.overdue_from != 0 || has_quota))
    put_little(out, h.rests_until_ms, h.overdue_from);
  if (h.layout != row_layout::inline_values && has_quota)
    put_little(out, h.quota_bytes);
  if (has_measure)
    put_little(out, static_cast<std::uint8_t>(h.measure));
  if (h.shards != 0)
    put_little(out, h.shard, h.shards, h.split_revision, static_cast<std::uint8_t>(h.pruning));
  if (h.revisions_max_at_split != 0 || h.bytes_max_at_split != 0)
    put_little(out, h.revisions_max_at_split, h.bytes_max_at_split, h.bytes_since_split);
  return out;
}

std::uint64_t horizon_of(const head& h) {
  return std::max(h.clock_ms + step_ms, h.horizon_ms);
}

std::string first_due_key(const head& h) {
  // New deadlines lie beyond the clock, and each step ends all that it reaches or sets `overdue`.
  return due_key(h.overdue != 0 ? h.overdue_from : h.clock_ms + 1, due_kind::lease, {});
}

std::optional<head> decode_head(std::string_view bytes) {
  byte_reader in{bytes};
  head h;
  for (auto* number : {&h.revision, &h.compacted, &h.swept, &h.clock_ms, &h.keys, &h.leases, &h.due,
                       &h.history_bytes, &h.sweeping, &h.overdue, &h.keeper, &h.revisions_max, &h.bytes_max})
    *number = in.little<std::uint64_t>();
  if (in.ok() && !in.at_end())
    h.horizon_ms = in.little<std::uint64_t>();
  if (in.ok() && !in.at_end()) {
    h.layout = static_cast<row_layout>(in.little<std::uint8_t>());
    h.closed = in.little<std::uint8_t>() != 0;
    h.live_bytes = in.little<std::uint64_t>();
    h.loaded = in.little<std::uint32_t>();
    h.generation = in.little<std::uint32_t>();
    if (h.layout != row_layout::converting && h.layout != row_layout::value_rows)
      return std::nullopt;
  }
  if (in.ok() && !in.at_end()) {
    h.rests_until_ms = in.little<std::uint64_t>();
    h.overdue_from = in.little<std::uint64_t>();
  }
  if (in.ok() && !in.at_end())
    h.quota_bytes = in.little<std::uint64_t>();
  if (in.ok() && !in.at_end())
    h.measure = static_cast<history_measure>(in.little<std::uint8_t>());
  if (in.ok() && !in.at_end()) {
    h.shard = in.little<std::uint32_t>();
    h.shards = in.little<std::uint32_t>();
    h.split_revision = in.little<std::uint64_t>();
    h.pruning = static_cast<pruning_phase>(in.little<std::uint8_t>());
    if (h.shard >= h.shards || h.pruning > pruning_phase::changes)
      return std::nullopt;
  }
  if (in.ok() && !in.at_end())
    for (auto* number : {&h.revisions_max_at_split, &h.bytes_max_at_split, &h.bytes_since_split})
      *number = in.little<std::uint64_t>();
  return in.ok() && in.at_end() && h.measure <= history_measure::versions ? std::optional{h} : std::nullopt;
}

std::string encode(const lease_row& l) {
  std::string out;
  put_little(out, l.ttl_ms | (l.routing_key.empty() ? 0 : has_routing_key));
  put_little(out, l.expires_at);
  put_little(out, l.due_at);
  if (!l.routing_key.empty())
    put_text(out, l.routing_key);
  return out += l.owner;
}

std::optional<lease_row> decode_lease(std::string_view bytes) {
  byte_reader in{bytes};
  lease_row l;
  l.ttl_ms = in.little<std::uint64_t>();
  l.expires_at = in.little<std::uint64_t>();
  l.due_at = in.little<std::uint64_t>();
  if ((l.ttl_ms & has_routing_key) != 0)
    l.routing_key = take_text(in);
  l.ttl_ms &= ~has_routing_key;
  l.owner = in.take(in.left());
  return in.ok() ? std::optional{std::move(l)} : std::nullopt;
}

std::string current_key(std::string_view key) {
  std::string out;
  // The spare bytes let the layers below add their prefixes in place.
  out.reserve(key.size() + 3);
  out.push_back(current_prefix.front());
  out.append(key);
  return out;
}

std::string change_key(place at) {
  std::string out{change_prefix};
  put_big(out, at.main);
  put_big(out, at.sub);
  return out;
}

std::string value_key(place at) {
  std::string out{value_prefix};
  put_big(out, at.main);
  put_big(out, at.sub);
  return out;
}

std::string lease_key(std::uint64_t id) {
  std::string out{lease_prefix};
  put_big(out, id);
  return out;
}

std::string attached_key(std::uint64_t id, std::string_view key) {
  std::string out{attached_prefix};
  put_big(out, id);
  return out.append(key);
}

std::string due_key(std::uint64_t at, due_kind kind, std::string_view name) {
  std::string out{due_prefix};
  put_big(out, at);
  out.push_back(static_cast<char>(kind));
  return out.append(name);
}

std::string behind(std::string_view prefix) {
  std::string out{prefix};
  // Behind all that begins with "\xff…\xff" there is what follows a shorter prefix.
  while (!out.empty() && out.back() == '\xff')
    out.pop_back();
  if (!out.empty())
    out.back() = static_cast<char>(static_cast<unsigned char>(out.back()) + 1);
  return out;
}

}  // namespace quorate::kvs
