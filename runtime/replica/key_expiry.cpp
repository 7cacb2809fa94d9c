// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/key_expiry.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/idempotency_key.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace quorate {

namespace {

constexpr std::string_view expiry_head_row = "hh";
constexpr std::string_view expiry_account_rows = "ha";  ///< + owner: the bytes of the owner's keys
constexpr std::string_view expiry_mark_rows = "hm";     ///< + clock: the ends of the queues at that step
constexpr std::array<std::string_view, 2> expiry_queue_rows{"hl", "hb"};  ///< + number: the keys of one batch
static_assert(expiry_head_row.starts_with(store_keys::idempotent_expiry));

constexpr std::array<std::uint64_t, 2> queue_lifetime_ms{idempotency_key::kept_ms,
                                                         idempotency_key::automatic_kept_ms};
constexpr std::size_t keys_erased_per_step = 4'096;
/// A client whose clock is far ahead must not get the keys of all others refused.
constexpr std::uint64_t forgotten_age_ms_min = idempotency_key::automatic_kept_ms / 2;

std::string account_row_of(std::string_view owner) {
  return std::string{expiry_account_rows}.append(owner);
}

std::uint64_t bytes_in_account(std::string_view owner, const store_view& view) {
  const auto row = view.get(account_row_of(owner));
  return row ? byte_reader{*row}.little<std::uint64_t>() : 0;
}

std::string_view owner_in_key(std::string_view key) {
  return key.substr(0, key.find('\n'));
}

}  // namespace

struct key_expiry::batch_changes {
  const store_view& view;
  store_batch& writes;
  std::map<std::string, std::int64_t, std::less<>> accounts = {};  ///< the change of each owner's bytes
};

std::string key_expiry::step::encode() const {
  std::string bytes;
  put_little(bytes, from_ms, by_ms, wall_ms);
  return bytes;
}

std::optional<key_expiry::step> key_expiry::step::decode(std::string_view bytes) {
  byte_reader in{bytes};
  const step read{in.little<std::uint64_t>(), in.little<std::uint64_t>(), in.little<std::uint64_t>()};
  return in.ok() && in.at_end() ? std::optional{read} : std::nullopt;
}

status key_expiry::load(const store_view& view) {
  head_ = {};
  added_.clear();
  step_.reset();
  const auto row = view.get(expiry_head_row);
  if (!row)
    return std::nullopt;
  byte_reader in{*row};
  for (auto* number : {&head_.clock_ms, &head_.wall_ms, &head_.forgotten_ms, &head_.caller_bytes,
                       &head_.automatic_bytes, &head_.counted_next})
    *number = in.little<std::uint64_t>();
  for (auto& one : head_.queues)
    one = {in.little<std::uint64_t>(), in.little<std::uint64_t>(), in.little<std::uint64_t>()};
  if (!in.ok() || !in.at_end())
    return failure{errc::corrupt, "the expiry of idempotency keys in the store cannot be read"};
  return std::nullopt;
}

bool key_expiry::has_room_for(std::string_view owner, const store_view& view) const {
  // As with a node's connections, the last eighth is for owners who hold at most 1/64.
  return head_.caller_bytes < most_.bytes_max / 8 * 7 ||
         (head_.caller_bytes < most_.bytes_max && bytes_in_account(owner, view) < most_.bytes_max / 64);
}

bool key_expiry::has_keys(std::uint64_t counted) const {
  return head_.counted_next < counted ||
         std::ranges::any_of(head_.queues, [](const queue& one) { return one.first < one.next; });
}

bool key_expiry::has_expired_counted_keys(std::uint64_t counted) const {
  return head_.counted_next < counted && head_.clock_ms >= idempotency_key::kept_ms;
}

bool key_expiry::has_expired_keys(std::uint64_t counted) const {
  return has_expired_counted_keys(counted) ||
         std::ranges::any_of(head_.queues, [](const queue& one) { return one.first < one.expired_below; });
}

void key_expiry::take(const step& next) {
  // Of two steps from one value, the second has measured the same time again.
  if (next.from_ms == head_.clock_ms && (!step_ || step_->by_ms == 0))
    step_ = next;
}

void key_expiry::save(const store_view& view, std::uint64_t counted, store_batch& writes) {
  if (added_.empty() && !step_)
    return;
  batch_changes batch{view, writes};
  const auto wanted = 2 * added_.size() + (step_ ? keys_erased_per_step : 0);
  enqueue(batch);
  if (step_ && step_->by_ms > 0)
    move_clock(batch);
  step_.reset();

  std::size_t erased = 0;
  for (const auto of : {brief, lasting})
    while (erased < wanted && head_.queues[of].first < head_.queues[of].expired_below)
      erased += erase_first_entry(of, batch);
  for (; erased < wanted && has_expired_counted_keys(counted); ++erased)
    erase_first_counted_key(counted, batch);

  for (const auto& [owner, change] : batch.accounts) {
    std::string row;
    const auto bytes = bytes_in_account(owner, view) + static_cast<std::uint64_t>(change);
    put_little(row, bytes);
    if (bytes == 0)
      writes.erase(account_row_of(owner));
    else
      writes.put(account_row_of(owner), std::move(row));
  }
  std::string row;
  put_little(row, head_.clock_ms, head_.wall_ms, head_.forgotten_ms, head_.caller_bytes,
             head_.automatic_bytes, head_.counted_next);
  for (const auto& one : head_.queues)
    put_little(row, one.first, one.expired_below, one.next);
  writes.put(std::string{expiry_head_row}, std::move(row));
}

void key_expiry::enqueue(batch_changes& batch) {
  std::array<std::string, 2> entries;
  for (const auto& one : added_) {
    const auto into = one.is_automatic && head_.automatic_bytes >= most_.automatic_bytes ? brief : lasting;
    if (!one.is_automatic) {
      head_.caller_bytes += one.bytes;
      batch.accounts[std::string{owner_in_key(one.key)}] += one.bytes;
    } else if (into == lasting) {
      head_.automatic_bytes += one.bytes;
    }
    put_little(entries[into], one.bytes, static_cast<std::uint8_t>(one.is_automatic),
               static_cast<std::uint16_t>(one.key.size()));
    entries[into] += one.key;
  }
  added_.clear();
  for (const auto of : {lasting, brief})
    if (!entries[of].empty())
      batch.writes.put(store_keys::of(expiry_queue_rows[of], head_.queues[of].next++),
                       std::move(entries[of]));
}

void key_expiry::move_clock(batch_changes& batch) {
  head_.clock_ms += step_->by_ms;
  head_.wall_ms = step_->wall_ms;
  // A mark says that its keys were added before the clock had this value. Their lifetime counts from there.
  for (const auto of : {lasting, brief}) {
    if (head_.clock_ms < queue_lifetime_ms[of])
      continue;
    const auto newest = store_keys::of(expiry_mark_rows, head_.clock_ms - queue_lifetime_ms[of]);
    const auto mark = batch.view.last(expiry_mark_rows, newest);
    if (!mark || !mark->first.starts_with(expiry_mark_rows))
      continue;
    byte_reader in{mark->second};
    const std::array ends{in.little<std::uint64_t>(), in.little<std::uint64_t>()};
    head_.queues[of].expired_below = std::max(head_.queues[of].expired_below, ends[of]);
    if (of == lasting)
      batch.view.scan(expiry_mark_rows, mark->first + '\0', [&](std::string_view key, std::string_view) {
        batch.writes.erase(std::string{key});
        return true;
      });
  }
  std::string ends;
  put_little(ends, head_.queues[lasting].next, head_.queues[brief].next);
  batch.writes.put(store_keys::of(expiry_mark_rows, head_.clock_ms), std::move(ends));
}

std::size_t key_expiry::erase_first_entry(queue_id of, batch_changes& batch) {
  auto row_key = store_keys::of(expiry_queue_rows[of], head_.queues[of].first++);
  const auto entry = batch.view.get(row_key);
  ENSURE(entry.has_value(), "an entry in the queue of idempotency keys is missing");
  batch.writes.erase(std::move(row_key));
  std::size_t count = 0;
  for (byte_reader in{*entry}; !in.at_end(); ++count) {
    const auto bytes = in.little<std::uint32_t>();
    const auto is_automatic = in.little<std::uint8_t>() != 0;
    const auto key = in.take(in.little<std::uint16_t>());
    ENSURE(in.ok(), "an entry in the queue of idempotency keys cannot be read");
    batch.writes.erase(std::string{store_keys::idempotent}.append(key));
    if (!is_automatic) {
      head_.caller_bytes -= bytes;
      batch.accounts[std::string{owner_in_key(key)}] -= bytes;
      continue;
    }
    head_.automatic_bytes -= of == lasting ? bytes : 0;
    const auto made_ms = idempotency_key::time_of_automatic(key.substr(key.find('\n') + 1)).value_or(0);
    const auto latest_ms = head_.wall_ms - std::min(head_.wall_ms, forgotten_age_ms_min);
    head_.forgotten_ms = std::max(head_.forgotten_ms, std::min(made_ms, latest_ms));
  }
  return count;
}

void key_expiry::erase_first_counted_key(std::uint64_t counted, batch_changes& batch) {
  head_.counted_next = std::max(head_.counted_next, counted - std::min(counted, most_.count_below_level_10));
  auto order = store_keys::of(store_keys::idempotent_order, head_.counted_next++);
  if (const auto key = batch.view.get(order)) {
    batch.writes.erase(std::string{store_keys::idempotent}.append(*key));
    batch.writes.erase(std::move(order));
  }
}

}  // namespace quorate
