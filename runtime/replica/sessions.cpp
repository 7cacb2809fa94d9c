// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/sessions.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "runtime/state/store_keys.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr std::uint8_t shown_flag = 0x80;  // beside a code
constexpr std::size_t usual_record_bytes = 1'000;

}  // namespace

sessions sessions::copy() const {
  sessions other{limits_};
  other.open_ = open_;
  for (auto& [id, one] : other.open_)
    one.near = {};
  other.bytes_ = bytes_;
  other.live_ = live_;
  return other;
}

session_id sessions::open(log_index index, std::size_t position, std::uint64_t from, std::string owner) {
  const session_id id{(from + index.value + 1) * limits::batch_commands_max + position};
  ENSURE(!open_.contains(id), "session " + std::to_string(id.value) + " opened twice");
  auto& fresh = open_[id];
  fresh.used = index;
  fresh.owner = std::move(owner);
  touched_.insert(id);
  if (open_.size() > limits_.open_max)
    evict();
  return id;
}

bool sessions::is_others(session_id session, const principal_view& who) const {
  const auto found = open_.find(session);
  return found != open_.end() &&
         (who.direct ? found->second.owner != owner_of(who) : !found->second.owner.empty());
}

void sessions::evict() {
  // By log position, never by time: every replica must choose the same one.
  auto oldest = open_.begin();
  for (auto i = open_.begin(); i != open_.end(); ++i)
    if (i->second.used < oldest->second.used)
      oldest = i;
  while (!oldest->second.blocks.empty())
    drop_first_block(oldest->second);
  touched_.erase(oldest->first);
  closed_.insert(oldest->first);
  open_.erase(oldest);
}

void sessions::make_room() {
  while (bytes_ > limits_.bytes_max) {
    const auto most = std::max_element(open_.begin(), open_.end(), [](const auto& a, const auto& b) {
      return a.second.bytes < b.second.bytes;
    });
    auto& s = most->second;
    // Half at once, so that the search for who holds most is rare.
    for (const auto target = s.bytes / 2; s.bytes > target;) {
      // From here on the window begins behind the block; behind the last one there is nothing.
      const auto last = s.blocks.begin()->first * block_slots + (block_slots - 1);
      s.low = std::max(s.low, last == UINT64_MAX ? last : last + 1);
      drop_first_block(s);
    }
    touched_.insert(most->first);
  }
}

void sessions::count(session& s, std::ptrdiff_t bytes) {
  s.bytes += static_cast<std::size_t>(bytes);
  bytes_ += static_cast<std::size_t>(bytes);
}

const sessions::slot* sessions::find(const session& s, std::uint64_t number) {
  if (s.near.second != nullptr && s.near.first == number / block_slots)
    return &s.near.second->slots[number % block_slots];
  const auto in = s.blocks.find(number / block_slots);
  return in == s.blocks.end() ? nullptr : &in->second.slots[number % block_slots];
}

/// The slot of a sequence that is or will be held.
sessions::slot& sessions::hold(session& s, std::uint64_t number) {
  if (s.near.second == nullptr || s.near.first != number / block_slots) {
    const auto [in, fresh] = s.blocks.try_emplace(number / block_slots);
    if (fresh)
      count(s, sizeof(block));
    s.near = {in->first, &in->second};
  }
  auto& in = *s.near.second;
  auto& place = in.slots[number % block_slots];
  in.held += place.what == slot::state::empty ? 1 : 0;
  return place;
}

/// The slot has an outcome from now on.
void sessions::finish(session& s, slot& place, log_index index, stored_outcome&& result) {
  count(s, static_cast<std::ptrdiff_t>(result.body.size()));
  place.what = slot::state::done;
  place.record = index;
  place.result = std::move(result);
  ++live_[index];
}

void sessions::release(session& s, const slot& place) {
  if (place.what != slot::state::done)
    return;
  count(s, -static_cast<std::ptrdiff_t>(place.result.body.size()));
  recorded_and_dropped_ = recorded_and_dropped_ || (!recorded_.empty() && place.record == recording_);
  if (const auto live = live_.find(place.record); live != live_.end() && --live->second == 0) {
    emptied_.push_back(place.record);
    live_.erase(live);
  }
}

void sessions::drop(session& s, std::map<std::uint64_t, block>::iterator from, std::uint64_t number) {
  auto& place = from->second.slots[number % block_slots];
  if (place.what == slot::state::empty)
    return;
  --from->second.held;
  release(s, place);
  place = {};
}

void sessions::raise_low(session& s, std::uint64_t low) {
  if (low <= s.low)
    return;
  const auto before = std::exchange(s.low, low);
  while (!s.blocks.empty() && s.blocks.begin()->first < low / block_slots)
    drop_first_block(s);
  const auto first = s.blocks.begin();
  if (first == s.blocks.end() || first->first > low / block_slots)
    return;
  for (auto n = std::max(before, low / block_slots * block_slots); n < low; ++n)
    drop(s, first, n);
  // An empty one would count as bytes, and no replica that starts again would have it.
  if (first->second.held == 0)
    drop_first_block(s);
}

void sessions::drop_first_block(session& s) {
  const auto first = s.blocks.begin();
  for (const auto& place : first->second.slots)
    release(s, place);
  count(s, -static_cast<std::ptrdiff_t>(sizeof(block)));
  if (s.near.second == &first->second)
    s.near = {};
  s.blocks.erase(first);
}

sessions::verdict sessions::check(const command_view& command, log_index index) {
  const auto found = open_.find(command.id.session);
  if (found == open_.end())
    return verdict::refuse;
  auto& s = found->second;
  const auto number = command.id.number.value;
  s.used = index;
  touched_.insert(found->first);
  raise_low(s, command.done_below & ~chained_bit);
  if (number >= s.low && number - s.low >= limits_.window)
    raise_low(s, number - limits_.window + 1);
  if (number < s.low)
    return verdict::refuse;
  auto& place = hold(s, number);
  switch (place.what) {
  case slot::state::running:
    return verdict::running;
  case slot::state::done:
    return verdict::repeat;
  case slot::state::empty:
    place.what = slot::state::running;
    return verdict::execute;
  }
  return verdict::refuse;
}

void sessions::record(const command_id& id, log_index index, stored_outcome result) {
  const auto found = open_.find(id.session);
  // A later command of the same batch may have moved the window past it, or evicted the session.
  if (found == open_.end() || id.number.value < found->second.low)
    return;
  auto& place = hold(found->second, id.number.value);
  ENSURE(place.what == slot::state::running, "outcome of " + text(id) + " recorded twice");
  finish(found->second, place, index, std::move(result));
  recording_ = index;
  if (recorded_.empty())
    recorded_rows_.reserve(usual_record_bytes);
  recorded_.push_back(id);
  put_row(recorded_rows_, id, place.result);
}

void sessions::put_row(std::string& rows, const command_id& id, const stored_outcome& result) {
  put_little(
      rows, id.session.value, id.number.value,
      static_cast<std::uint8_t>(static_cast<std::uint8_t>(result.code) | (result.shown ? shown_flag : 0)),
      static_cast<std::uint32_t>(result.body.size()));
  rows += result.body;
}

const sessions::stored_outcome* sessions::find(const command_id& id) const {
  const auto found = open_.find(id.session);
  if (found == open_.end() || id.number.value < found->second.low)
    return nullptr;
  const auto* place = find(found->second, id.number.value);
  return place != nullptr && place->what == slot::state::done ? &place->result : nullptr;
}

bool sessions::has_predecessor(const command_id& id) const {
  const auto found = open_.find(id.session);
  if (found == open_.end() || id.number.value <= found->second.low)
    return false;
  const auto* before = find(found->second, id.number.value - 1);
  return before != nullptr && before->what != slot::state::empty &&
         (before->what == slot::state::running || before->result.code != errc::out_of_order);
}

bool sessions::is_open(const command_id& id) const {
  const auto found = open_.find(id.session);
  return found != open_.end() && id.number.value >= found->second.low && !find(id);
}

void sessions::forget_responses(log_index index, store_batch& writes) {
  constexpr std::string_view text = "the command's response has been purged";
  std::map<log_index, std::string> rows;
  for (auto& [id, s] : open_)
    for (auto& [number, in] : s.blocks)
      for (auto sequence_number = number * block_slots; auto& place : in.slots) {
        const command_id command{id, sequence{sequence_number++}};
        if (place.what != slot::state::done || place.record >= index)
          continue;
        if (!place.result.body.empty()) {
          count(s, std::ssize(text) - std::ssize(place.result.body));
          place.result = {errc::unknown_outcome, std::string{text}};
        }
        put_row(rows[place.record], command, place.result);
      }
  for (auto& [record, row] : rows)
    writes.put(store_keys::of(store_keys::outcome, record.value), std::move(row));
}

void sessions::save(log_index index, store_batch& writes) {
  // Only here: until the batch is done with, its outcomes are asked for.
  make_room();
  for (const auto id : closed_)
    writes.erase(store_keys::of(store_keys::session, id.value));
  for (const auto id : touched_) {
    const auto& s = open_.at(id);
    std::string value;
    put_little(value, s.low);
    put_little(value, s.used.value);
    value += s.owner;
    writes.put(store_keys::of(store_keys::session, id.value), std::move(value));
  }
  // One record per batch, not one per command: the store is written for every batch.
  if (recorded_and_dropped_) {
    recorded_rows_.clear();
    for (const auto& id : recorded_)
      if (const auto* result = find(id))
        put_row(recorded_rows_, id, *result);
  }
  const auto kept = !recorded_rows_.empty();
  if (kept)
    writes.put(store_keys::of(store_keys::outcome, index.value), std::exchange(recorded_rows_, {}));
  // All that this batch had recorded may have been forgotten, and more have come since.
  for (const auto record : emptied_)
    if (record != index || !kept)
      writes.erase(store_keys::of(store_keys::outcome, record.value));
  begin_batch();
}

void sessions::begin_batch() {
  touched_.clear();
  closed_.clear();
  emptied_.clear();
  recorded_.clear();
  recorded_rows_.clear();
  recorded_and_dropped_ = false;
}

status sessions::load(const store_view& view) {
  open_.clear();
  bytes_ = 0;
  live_.clear();
  begin_batch();
  bool sound = true;
  view.scan(store_keys::session, store_keys::end_of(store_keys::session),
            [&](std::string_view key, std::string_view value) {
              byte_reader k{key.substr(1)};
              byte_reader v{value};
              session s;
              const session_id id{k.big<std::uint64_t>()};
              s.low = v.little<std::uint64_t>();
              s.used = log_index{v.little<std::uint64_t>()};
              s.owner = v.take(v.left());
              sound = k.ok() && v.ok() && (s.owner.empty() || s.owner.front() == '=');
              if (sound)
                open_.emplace(id, std::move(s));
              return sound;
            });
  view.scan(store_keys::outcome, store_keys::end_of(store_keys::outcome),
            [&](std::string_view key, std::string_view value) {
              byte_reader k{key.substr(1)};
              byte_reader v{value};
              const log_index index{k.big<std::uint64_t>()};
              while (sound && !v.at_end()) {
                const session_id id{v.little<std::uint64_t>()};
                const auto number = v.little<std::uint64_t>();
                const auto how = v.little<std::uint8_t>();
                const auto code = static_cast<errc>(how & ~shown_flag);
                const auto size = v.little<std::uint32_t>();
                std::string body{v.take(size)};
                sound = k.ok() && v.ok();
                const auto found = open_.find(id);
                // A record lives as long as any of its outcomes; the others' windows may have passed.
                if (!sound || found == open_.end() || number < found->second.low ||
                    number - found->second.low >= limits_.window)
                  continue;
                finish(found->second, hold(found->second, number), index,
                       {code, std::move(body), (how & shown_flag) != 0});
              }
              return sound;
            });
  if (!sound)
    return failure{errc::corrupt, "the sessions in the store cannot be read"};
  return std::nullopt;
}

}  // namespace quorate
