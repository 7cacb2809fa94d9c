// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/reading.hpp"

#include "runtime/machines/kv/deleted_ranges.hpp"
#include "runtime/machines/kv/history_search.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kvs {

namespace {

/// Where a query's entries begin to be sorted otherwise than by their keys.
struct sorting {
  msg::Range::Target by = msg::Range::KEY;
  bool descending = false;

  explicit sorting(const msg::Range& asked)
      : by(asked.sort_target()), descending(asked.sort_order() == msg::Range::DESCEND) {
    if (asked.sort_order() == msg::Range::NONE && by == msg::Range::KEY)
      descending = false;
  }
  [[nodiscard]] bool is_by_key() const { return by == msg::Range::KEY && !descending; }
  [[nodiscard]] bool operator()(const msg::KeyValue& a, const msg::KeyValue& b) const {
    const auto key = [this](const msg::KeyValue& kv) {
      return by == msg::Range::VERSION  ? kv.version()
             : by == msg::Range::CREATE ? kv.create_revision()
                                        : kv.mod_revision();
    };
    if (by == msg::Range::KEY)
      return descending ? a.key() > b.key() : a.key() < b.key();
    if (by == msg::Range::VALUE)
      return descending ? a.value() > b.value() : a.value() < b.value();
    return descending ? key(a) > key(b) : key(a) < key(b);
  }
};

bool is_wanted(const msg::Range& asked, const entry& e) {
  const auto within = [](std::uint64_t revision, std::int64_t least, std::int64_t most) {
    const auto r = static_cast<std::int64_t>(revision);
    return (least <= 0 || r >= least) && (most <= 0 || r <= most);
  };
  return within(e.mod.main, asked.min_mod_revision(), asked.max_mod_revision()) &&
         within(e.create, asked.min_create_revision(), asked.max_create_revision());
}

}  // namespace

key_range key_range::of(std::string_view key, std::string_view range_end) {
  // "\0" stands for the end, and in front of a range for its beginning.
  const std::string_view zero{"\0", 1};
  if (range_end.empty())
    return {std::string{key}, std::string{key} + '\0'};
  return {key == zero ? std::string{} : std::string{key},
          range_end == zero ? std::string{} : std::string{range_end}};
}

bool key_range::overlaps(const key_range& other) const {
  return (to.empty() || other.from < to) && (other.to.empty() || from < other.to);
}

head head_of(const store_view& rows) {
  const auto row = rows.get(head_key);
  if (!row)
    return {};
  const auto h = decode_head(*row);
  if (!h)
    throw damaged{"the key-value store's first row is damaged"};
  return *h;
}

std::optional<std::string> moment::get(std::string_view key) {
  auto bytes = rows_.get(current_key(key));
  if (!bytes)
    return std::nullopt;
  const auto range = key_range::of(key, {});
  return history_search{rows_, range, before_, pending_, budget_}.entry_of(key, std::move(*bytes));
}

void moment::scan(const key_range& range,
                  const std::function<bool(std::string_view, std::string_view)>& take) {
  if (range.one_key()) {
    if (const auto bytes = get(range.from))
      take(range.from, *bytes);
    return;
  }
  if (!range.to.empty() && range.to <= range.from)
    return;
  if (cache_ != nullptr && before_ == now) {
    cache_->scan(rows_, *head_, range, budget_, take);
    return;
  }
  history_search history{rows_, range, before_, pending_, budget_};
  rows_.scan(current_key(range.from), range.to.empty() ? behind(current_prefix) : current_key(range.to),
             [&](std::string_view key, std::string_view bytes) {
               if (budget_ != nullptr && !budget_->take())
                 return false;
               const auto e = decode_entry(bytes);
               if (!e)
                 throw damaged{"an entry of the key-value store is damaged"};
               key.remove_prefix(current_prefix.size());
               if (e->mod < before_)
                 return e->deleted || take(key, bytes);
               const auto then = history.entry_of(key, std::string{bytes});
               return !then || take(key, *then);
             });
}

bool answer_room::take(std::size_t bytes) {
  exceeded = exceeded || bytes > left;
  if (!exceeded)
    left -= bytes;
  return !exceeded;
}

msg::KeyValue pair_of(std::string_view key, const entry& e, std::uint64_t clock_ms, bool key_only) {
  msg::KeyValue out;
  out.set_key(key.data(), key.size());
  out.set_create_revision(static_cast<std::int64_t>(e.create));
  out.set_mod_revision(static_cast<std::int64_t>(e.mod.main));
  out.set_version(static_cast<std::int64_t>(e.version));
  out.set_lease(static_cast<std::int64_t>(e.lease));
  // It may be a little late, and is there until it is deleted.
  if (e.expires_at != 0)
    out.set_ttl_ms(static_cast<std::int64_t>(e.expires_at > clock_ms ? e.expires_at - clock_ms : 1));
  if (!key_only) {
    out.set_value(e.value.data(), e.value.size());
    out.set_content_type(e.content_type.data(), e.content_type.size());
  }
  return out;
}

msg::KeyValue past_pair_of(std::string_view key, const entry& e) {
  auto out = pair_of(key, e, 0);
  out.clear_ttl_ms();
  return out;
}

msg::RangeAnswer read_range(moment& at, const msg::Range& asked, const head& h, answer_room& room) {
  msg::RangeAnswer out;
  out.set_revision(static_cast<std::int64_t>(h.revision));
  out.set_moment(asked.revision() > 0 ? asked.revision() : static_cast<std::int64_t>(h.revision));
  const sorting order{asked};
  const auto limit = asked.limit() > 0 ? static_cast<std::size_t>(asked.limit()) : SIZE_MAX;
  const auto bytes_max = asked.bytes_max() > 0 ? asked.bytes_max() : UINT64_MAX;
  std::vector<msg::KeyValue> found;
  std::uint64_t bytes = 0;
  std::int64_t count = 0;
  auto more = false;
  at.scan(key_range::of(asked.key(), asked.range_end()), [&](std::string_view key, std::string_view row) {
    ++count;
    const auto e = *decode_entry(row);
    if (asked.count_only() || more || !is_wanted(asked, e))
      return !more || !asked.no_count();
    if (order.is_by_key() && (found.size() == limit || (!found.empty() && bytes >= bytes_max))) {
      more = true;
      return !asked.no_count();
    }
    const auto size = key.size() + (asked.keys_only() ? 0 : e.value.size() + e.content_type.size()) + 64;
    bytes += size;
    if (!room.take(size)) {
      more = true;
      return !asked.no_count();
    }
    found.push_back(
        pair_of(key, e, h.clock_ms, asked.keys_only() && asked.sort_target() != msg::Range::VALUE));
    return true;
  });
  if (!order.is_by_key()) {
    std::ranges::stable_sort(found, order);
    if (found.size() > limit) {
      more = true;
      found.resize(limit);
    }
    if (asked.keys_only())
      for (auto& kv : found) {
        kv.clear_value();
        kv.clear_content_type();
      }
  }
  out.set_keys_only(asked.keys_only());
  out.set_more(more);
  out.set_count(asked.no_count() ? 0 : count);
  for (auto& kv : found)
    *out.add_entries() = std::move(kv);
  return out;
}

std::optional<failure> check_revision(std::int64_t revision, const head& h) {
  if (revision <= 0)
    return std::nullopt;
  const auto asked = static_cast<std::uint64_t>(revision);
  if (asked > h.revision)
    return failure{errc::future_revision, "The store stands at revision " + std::to_string(h.revision) +
                                              ", and " + std::to_string(asked) + " is still to come."};
  if (asked < h.compacted)
    return failure{errc::compacted, "What was before revision " + std::to_string(h.compacted) +
                                        " is forgotten, and " + std::to_string(asked) + " was."};
  return std::nullopt;
}

place place_of(std::int64_t revision) {
  return revision <= 0 ? now : place{static_cast<std::uint64_t>(revision) + 1, 0};
}

}  // namespace quorate::kvs
