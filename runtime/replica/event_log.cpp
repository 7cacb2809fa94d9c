// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/event_log.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "runtime/state/machine_view.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

event_log::event_log(const event_rows& rows, std::size_t kept_bytes_max, memory_share share)
    : rows_(rows), prefix_(std::string{store_keys::machine} + rows.prefix), kept_bytes_max_(kept_bytes_max),
      share_(std::move(share)) {}

event_log event_log::filtered(const store_view& view, event_filter filter) const {
  event_log log{rows_, kept_bytes_max_, share_};
  log.filter_ = std::move(filter);
  log.inherited_end_ = inherited_end_;
  log.begin_at_end(view);
  return log;
}

std::optional<std::string_view> event_log::key_of(std::string_view stored_key) const {
  if (!stored_key.starts_with(prefix_) || stored_key.size() < prefix_.size() + sizeof(std::uint64_t))
    return std::nullopt;
  return stored_key.substr(prefix_.size());
}

feed_row event_log::row_of(const store_view& view, std::string_view key, std::string_view stored) const {
  std::string position{key};
  if (const auto known = in_use_.find(position); known != in_use_.end())
    if (auto bytes = known->second.lock())
      return {std::move(position), payload{std::move(bytes)}};
  std::string own;
  if (inherited_end_ != 0 && rows_.hide_foreign != nullptr &&
      byte_reader{key}.big<std::uint64_t>() < inherited_end_) {
    own = rows_.hide_foreign(rows_.prefix, stored, machine_view{view});
    stored = own;
  }
  if (!expands_)
    expands_ =
        rows_.expand != nullptr && (rows_.expand_if.empty() || machine_view{view}.get(rows_.expand_if));
  auto expanded =
      *expands_ || version_ ? rows_.expand(rows_.prefix, stored, machine_view{view}, filter_) : std::nullopt;
  auto bytes = std::make_shared<const std::string>(expanded ? std::move(*expanded) : std::string{stored});
  constexpr std::size_t shared_bytes_min = 1'024;
  if (bytes->size() >= shared_bytes_min && !filter_) {
    if (in_use_.size() > prune_at_) {
      std::erase_if(in_use_, [](const auto& row) { return row.second.expired(); });
      prune_at_ = 2 * in_use_.size();
    }
    in_use_[position] = bytes;
  }
  return {std::move(position), payload{std::move(bytes)}};
}

void event_log::begin_at_end(const store_view& view) {
  forget();
  version_ = version_in(view);
  const auto last = view.last(prefix_, prefix_ + ordered_key(UINT64_MAX));
  if (const auto key = last ? key_of(last->first) : std::nullopt)
    before_ = newest_ = std::string{*key};
}

std::optional<std::string> event_log::version_in(const store_view& view) const {
  return rows_.expansion_version.empty() ? std::nullopt : machine_view{view}.get(rows_.expansion_version);
}

void event_log::forget() {
  recent_.clear();
  recent_bytes_ = 0;
  before_.reset();
  newest_.reset();
  in_use_.clear();
}

void event_log::read_new_rows(const store_view& view, bool may_hide_events) {
  // The rows in memory may show what the state now hides.
  if ((may_hide_events ? version_in(view) : std::nullopt) != version_)
    return begin_at_end(view);
  std::size_t bytes = 0;
  auto many = false;
  view.scan(prefix_ + newest_.value_or(""), store_keys::end_of(prefix_),
            [&](std::string_view stored_key, std::string_view value) {
              const auto key = key_of(stored_key);
              if (!key || key == newest_)
                return true;
              auto row = row_of(view, *key, value);
              bytes += row.bytes.size();
              many = bytes > kept_bytes_max_;
              if (many)
                return false;
              newest_ = row.key;
              recent_bytes_ += row.bytes.size();
              recent_.push_back(std::move(row));
              return true;
            });
  // The state has come on by a snapshot: whoever wants all of it reads it from there.
  if (many)
    begin_at_end(view);
  while (recent_bytes_ > share_.of(kept_bytes_max_)) {
    before_ = recent_.front().key;
    recent_bytes_ -= recent_.front().bytes.size();
    recent_.pop_front();
  }
}

void event_log::take(const store_view& view, place& at, std::vector<feed_row>& out,
                     const std::function<bool()>& full) const {
  const auto give = [&](feed_row row) {
    at.last = row.key;
    out.push_back(std::move(row));
  };
  if (at.last && (!before_ || *at.last >= *before_)) {
    const auto next = std::ranges::upper_bound(recent_, *at.last, {}, &feed_row::key);
    for (auto row = next; row != recent_.end() && !full(); ++row)
      give(*row);
    return;
  }
  auto from = prefix_ + (at.last ? *at.last : ordered_key(at.from));
  // What holds its first position may have begun before it.
  if (!at.last)
    if (const auto holds = view.last(prefix_, from); holds && holds->first.starts_with(prefix_))
      from = holds->first;
  view.scan(from, store_keys::end_of(prefix_), [&](std::string_view stored_key, std::string_view value) {
    if (full())
      return false;
    if (const auto key = key_of(stored_key); key && key != at.last)
      give(row_of(view, *key, value));
    return !full();
  });
  // The remaining rows were erased after this log saw them. The reader must still reach the end.
  if (at.last && before_ && *at.last < *before_ && !full())
    at.last = before_;
}

void event_log::verify() const {
  std::size_t bytes = 0;
  auto last = before_;
  for (const auto& row : recent_) {
    bytes += row.bytes.size();
    ENSURE(!last || *last < row.key, "feed: its rows are not in order");
    last = row.key;
  }
  ENSURE(bytes == recent_bytes_,
         "feed: it counts " + std::to_string(recent_bytes_) + " bytes, and has " + std::to_string(bytes));
  ENSURE(recent_.empty() || recent_.back().key == newest_, "feed: its newest row is not the last");
}

}  // namespace quorate
