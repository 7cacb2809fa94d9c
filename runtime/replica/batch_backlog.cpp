// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/batch_backlog.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "runtime/replica/log_rows.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

/// Followed by the index. Apart from the prefix, the rows are those of log_rows.
constexpr std::string_view backlog_prefix = "b";
constexpr std::string_view backlog_end = "c";
static_assert(backlog_prefix.size() == log_rows::prefix.size());

/// The tokens of log_server count up from 1.
constexpr token backlog_read{UINT64_MAX};
constexpr std::size_t backlog_cached_bytes_max = std::size_t{16} << 20;
/// Sync fetches the entries again if it gets no response.
constexpr std::size_t open_transfers_max = 4'096;

std::string backlog_key(log_index index) {
  return std::string{backlog_prefix} + log_rows::key(index).substr(log_rows::prefix.size());
}

}  // namespace

batch_backlog::batch_backlog(const replica_setup& setup)
    : limits_{setup.memory.of("replica.backlog_max", setup.limits.entries_max), setup.limits.bytes_max},
      share_(setup.memory.share()),
      cached_bytes_max_(setup.memory.of("replica.deferred_bytes_max", backlog_cached_bytes_max)) {}

void batch_backlog::scan(const journal_view& saved, log_index first,
                         const std::function<bool(placed_batch&&)>& take) {
  saved.scan(backlog_key(first), backlog_end, [&](journal_row&& row) {
    return log_rows::index_of(row) == std::exchange(first, first.next()) &&
           take(log_rows::read(std::move(row)));
  });
}

void batch_backlog::recover(const journal_view& saved, log_index first, epoch_id epoch) {
  first_ = first;
  scan(saved, first, [&](placed_batch&& batch) {
    if (empty() && batch.epoch != epoch)
      return false;
    append(std::move(batch));
    evict_if_needed(entries_.back());
    return true;
  });
  saved_ = end();
  saved.scan(backlog_prefix, backlog_end, [&](const journal_row& row) {
    first_row_ = log_rows::index_of(row);
    return false;
  });
}

void batch_backlog::append(placed_batch batch) {
  const auto bytes = batch.value.body.size();
  const auto commands = count_commands(batch.value.body.view());
  bytes_ += bytes;
  cached_bytes_ += bytes;
  commands_ += commands;
  entries_.push_back({std::move(batch), bytes, commands});
}

bool batch_backlog::append(const apply_entries& msg, epoch_id epoch) {
  if (transfers_.size() >= open_transfers_max)
    return false;
  const auto before = end();
  const auto fits = msg.from <= before && !is_full();
  for (auto i = before.value - msg.from.value; fits && i < msg.entries.size(); ++i) {
    if (empty() && msg.entries[i].epoch != epoch)
      break;  // of another history than this one
    append(msg.entries[i]);
    entries_.back().continues = end() > before.next();
  }
  transfers_.emplace_back(msg.transfer, std::min(end(), log_index{msg.from.value + msg.entries.size()}));
  return end() > before;
}

std::optional<token> batch_backlog::take_finished_transfer(bool all) {
  if (transfers_.empty() || (!all && !empty() && transfers_.front().second > first_))
    return std::nullopt;
  const auto transfer = transfers_.front().first;
  transfers_.pop_front();
  return transfer;
}

const placed_batch* batch_backlog::front(effects& o) {
  if (empty())
    return nullptr;
  if (const auto& first = entries_.front(); first.batch.value.body.size() == first.bytes)
    return &first.batch;
  if (read_ == read_state::idle) {
    read_ = read_state::waiting;
    o.read(backlog_read, backlog_key(first_), backlog_key(end()), share_.of(cached_bytes_max_) / 4 + 1);
  }
  return nullptr;
}

std::vector<placed_batch> batch_backlog::leading(std::size_t batches_max, std::size_t commands_max) const {
  std::vector<placed_batch> batches;
  std::size_t commands = 0;
  for (const auto& one : entries_) {
    if (batches.size() == batches_max || commands >= commands_max ||
        one.batch.value.body.size() != one.bytes || one.batch.epoch != entries_.front().batch.epoch)
      break;
    batches.push_back(one.batch);
    commands += one.commands;
  }
  return batches;
}

bool batch_backlog::take_rows(journal_rows& rows) {
  if (rows.id != backlog_read)
    return false;
  // If the first row has not been written yet, the next tick reads again.
  read_ = read_state::failed;
  for (auto& row : rows.rows) {
    const auto index = log_rows::index_of(row);
    if (index < first_ || index >= end())
      continue;
    auto& own = entries_[index.value - first_.value].batch;
    auto read = log_rows::read(std::move(row));
    if (read.epoch != own.epoch || read.at != own.at)
      continue;  // it has become void since
    cached_bytes_ += read.value.body.size() - own.value.body.size();
    own = std::move(read);
    if (index == first_)
      read_ = read_state::idle;
  }
  return true;
}

void batch_backlog::advance(log_index next) {
  ENSURE(next >= first_, "the state has gone back behind its backlog");
  for (; first_ < next && !empty(); first_ = first_.next()) {
    const auto& done = entries_.front();
    bytes_ -= done.bytes;
    cached_bytes_ -= done.batch.value.body.size();
    commands_ -= done.commands;
    entries_.pop_front();
  }
  first_ = next;
  saved_ = std::max(saved_, next);
}

bool batch_backlog::drop_void(epoch_id epoch, effects& o) {
  if (empty() || entries_.front().batch.epoch == epoch)
    return false;
  clear(o);
  return true;
}

void batch_backlog::clear(effects& o) {
  entries_.clear();
  bytes_ = cached_bytes_ = commands_ = 0;
  saved_ = first_;
  for (auto& transfer : transfers_)
    transfer.second = first_;
  if (std::exchange(first_row_, std::nullopt))
    o.erase(std::string{backlog_prefix}, std::string{backlog_end});
}

bool batch_backlog::is_short_of_memory() const {
  return cached_bytes_ > std::max(share_.of(cached_bytes_max_), cached_bytes_max_ / 8);
}

void batch_backlog::evict_if_needed(entry& saved) {
  // The first one may be running.
  if (is_short_of_memory() && &saved != &entries_.front())
    cached_bytes_ -= std::exchange(saved.batch.value.body, {}).size();
}

void batch_backlog::save(effects& o) {
  for (; saved_ < end(); saved_ = saved_.next()) {
    auto& fresh = entries_[saved_.value - first_.value];
    const auto& [epoch, at, value] = fresh.batch;
    o.save_lazy(backlog_key(saved_), log_rows::value(epoch, at), batch_ref{value.id, value.body});
    evict_if_needed(fresh);
    first_row_ = first_row_.value_or(saved_);
    is_unsynced_ = true;
  }
}

bool batch_backlog::tick(effects& o) {
  if (read_ == read_state::failed)
    read_ = read_state::idle;
  save(o);
  if (empty())
    clear(o);
  else if (std::exchange(first_row_, first_) != first_)
    o.erase(std::string{backlog_prefix}, backlog_key(first_));
  return std::exchange(is_unsynced_, false) && !empty();
}

void batch_backlog::verify(log_index next) const {
  ENSURE(first_ == next && first_ <= saved_ && saved_ <= end(), "the backlog does not begin at the state");
  std::size_t cached = 0;
  auto index = first_;
  for (const auto& one : entries_) {
    ENSURE(one.batch.value.body.size() == one.bytes || index < saved_,
           "the backlog has lost a batch's bytes");
    cached += one.batch.value.body.size();
    index = index.next();
  }
  ENSURE(cached == cached_bytes_, "the backlog miscounts its memory");
}

}  // namespace quorate
