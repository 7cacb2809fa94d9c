// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/reading.hpp"

#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/deleted_ranges.hpp"
#include "runtime/machines/kv/empty_ranges.hpp"
#include "runtime/machines/kv/foreign_keys.hpp"
#include "runtime/machines/kv/history_search.hpp"
#include "runtime/machines/kv/values.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kvs {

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
  auto bytes = get_stored(key);
  if (!bytes)
    return std::nullopt;
  std::string buffer;
  return encode(with_value(rows_, stored_entry(*bytes), buffer));
}

void moment::scan(const key_range& range,
                  const std::function<bool(std::string_view, std::string_view)>& take) {
  std::string buffer;
  scan_stored(range, [&](std::string_view key, std::string_view bytes) {
    const auto e = stored_entry(bytes);
    return e.referenced_bytes == 0 ? take(key, bytes) : take(key, encode(with_value(rows_, e, buffer)));
  });
}

std::optional<std::string> moment::get_stored(std::string_view key) {
  auto bytes = rows_.get(current_key(key));
  if (!bytes || (pruning_ != nullptr && is_foreign(*pruning_, key)))
    return std::nullopt;
  if (const auto e = stored_entry(*bytes); e.mod < before_)
    return e.deleted ? std::nullopt : std::move(bytes);
  const auto range = key_range::of(key, {});
  return history_search{rows_, range, before_, pending_, budget_}.entry_of(key, std::move(*bytes));
}

void moment::scan_stored(const key_range& range,
                         const std::function<bool(std::string_view, std::string_view)>& take) {
  if (range.one_key()) {
    if (const auto bytes = get_stored(range.from))
      take(range.from, *bytes);
    return;
  }
  if (pruning_ == nullptr)
    return scan_range(range, take);
  scan_range(range, [&](std::string_view key, std::string_view bytes) {
    return is_foreign(*pruning_, key) || take(key, bytes);
  });
}

void moment::scan_range(const key_range& range,
                        const std::function<bool(std::string_view, std::string_view)>& take) {
  if (!range.to.empty() && range.to <= range.from)
    return;
  if (cache_ != nullptr && before_ == now) {
    cache_->scan(rows_, *head_, range, budget_, take);
    return;
  }
  if (empty_ranges_ != nullptr && before_ == now) {
    empty_ranges_->scan(range, budget_, take);
    return;
  }
  history_search history{rows_, range, before_, pending_, budget_, notes_};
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

std::uint64_t moment::count(const key_range& range) {
  std::uint64_t keys = 0;
  if (before_ == now || pruning_ != nullptr || range.one_key() ||
      (!range.to.empty() && range.to <= range.from)) {
    scan_stored(range, [&keys](std::string_view, std::string_view) {
      ++keys;
      return true;
    });
    return keys;
  }
  history_search history{rows_, range, before_, pending_, budget_, notes_};
  rows_.scan(current_key(range.from), range.to.empty() ? behind(current_prefix) : current_key(range.to),
             [&](std::string_view key, std::string_view bytes) {
               if (budget_ != nullptr && !budget_->take())
                 return false;
               const auto e = stored_entry(bytes);
               if (e.mod < before_)
                 keys += e.deleted ? 0 : 1;
               else if ((!e.deleted && e.create < before_.main) ||
                        history.entry_of(key.substr(current_prefix.size()), std::string{bytes}))
                 ++keys;
               return true;
             });
  return keys;
}

bool moment::satisfies(const msg::Compare& compare) {
  auto any = false;
  auto all = true;
  std::string buffer;
  scan_stored(
      key_range::of(compare.key(), compare.range_end()), [&](std::string_view, std::string_view bytes) {
        const auto e = stored_entry(bytes);
        any = true;
        all = compares(compare, compare.target() == msg::Compare::VALUE ? with_value(rows_, e, buffer) : e);
        return all;
      });
  return any ? all : compares(compare, std::nullopt);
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

msg::KeyValue loaded_pair_of(const store_view& rows, std::string_view key, const entry& e,
                             std::uint64_t clock_ms) {
  std::string buffer;
  return pair_of(key, with_value(rows, e, buffer), clock_ms);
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

std::optional<failure> check_revision(const msg::Range& asked, const head& h) {
  if (auto wrong = check_revision(asked.revision(), h); wrong || h.shards == 0 || asked.revision() <= 0)
    return wrong;
  if (!precedes_split(h, key_range::of(asked.key(), asked.range_end()), place_of(asked.revision())))
    return std::nullopt;
  return failure{errc::compacted, "This shard was split at revision " + std::to_string(h.split_revision) +
                                      ". At earlier revisions, read one key or the keys of one tag."};
}

place place_of(std::int64_t revision) {
  return revision <= 0 ? now : place{static_cast<std::uint64_t>(revision) + 1, 0};
}

}  // namespace quorate::kvs
