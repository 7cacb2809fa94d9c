// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/state/machine_view.hpp"

#include "actors/ensure.hpp"
#include "actors/hash.hpp"
#include "actors/joined_key.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace quorate {

namespace {

std::string prefixed(std::string_view prefix, std::string_view key) {
  std::string out(prefix.size() + key.size(), '\0');
  key.copy(out.data() + prefix.copy(out.data(), prefix.size()), key.size());
  return out;
}

std::string full(std::string_view key) {
  return prefixed(store_keys::machine, key);
}

/// A key below `key` above which there are few others: there is no largest one, as keys may be of any length. \pre not empty
std::string just_below(std::string_view key) {
  constexpr std::size_t padding = 1'024;
  std::string out{key};
  if (out.back() == '\0') {
    out.pop_back();
    return out;
  }
  out.back() = static_cast<char>(static_cast<unsigned char>(out.back()) - 1);
  return out.append(padding, '\xff');
}

}  // namespace

// --- ranges --------------------------------------------------------------------------------------

void key_ranges::add(std::string from, std::string to) {
  if (!to.empty() && to <= from)
    return;
  auto place = ranges_.upper_bound(from);
  if (place != ranges_.begin())
    if (const auto before = std::prev(place); before->second.empty() || before->second >= from) {
      from = before->first;
      place = before;
    }
  while (place != ranges_.end() && (to.empty() || place->first <= to)) {
    if (place->second.empty() || (!to.empty() && place->second > to))
      to = place->second;
    place = ranges_.erase(place);
  }
  ranges_.emplace_hint(place, std::move(from), std::move(to));
}

void key_ranges::cut_out(std::string_view key) {
  const auto* whole = around(key);
  if (whole == nullptr)
    return;
  auto parts = ranges_.extract(whole->first);
  if (auto next = std::string{key} + '\0'; parts.mapped().empty() || next < parts.mapped())
    ranges_.emplace(std::move(next), std::move(parts.mapped()));
  if (parts.key() < key)
    ranges_.emplace(std::move(parts.key()), key);
}

const key_ranges::range* key_ranges::around(std::string_view key) const {
  auto place = ranges_.upper_bound(key);
  if (place == ranges_.begin())
    return nullptr;
  --place;
  return place->second.empty() || key < place->second ? &*place : nullptr;
}

const key_ranges::range* key_ranges::next(std::string_view key) const {
  const auto place = ranges_.lower_bound(key);
  return place == ranges_.end() ? nullptr : &*place;
}

// --- a batch's writes ----------------------------------------------------------------------------

std::optional<std::size_t> batch_state::fetched_slot(std::string_view key) const {
  // Prefetching is optional, so keys that collide too often are left out.
  constexpr std::size_t probes_max = 16;
  const auto hash = fetched_slots_.empty() ? 0 : hash_bytes(0, key);
  for (std::size_t probe = 0; probe < std::min(probes_max, fetched_slots_.size()); ++probe) {
    const auto slot = (hash + probe) & (fetched_slots_.size() - 1);
    if (const auto at = fetched_slots_[slot]; at == free_slot || fetched_keys_[at] == key)
      return slot;
  }
  return std::nullopt;
}

std::uint32_t batch_state::fetched_position(std::string_view key) const {
  const auto slot = fetched_slot(key);
  return slot && fetched_slots_[*slot] < fetched_.size() ? fetched_slots_[*slot] : free_slot;
}

std::optional<std::string> batch_state::get(std::string_view key) const {
  const auto own = changes_.lower_bound(key);
  if (remembers_vacant_)
    last_read_ = own;
  if (own != changes_.end() && !key_less{}(key, own->first))
    return own->second;
  if (!erased_.empty() && erased_.around(key) != nullptr)
    return std::nullopt;
  if (const auto at = fetched_position(key); at != free_slot)
    return fetched_[at];
  return below_.get(key);
}

void batch_state::change(std::string&& key, std::optional<std::string>&& value) {
  if (!vacant_.empty())
    update_vacant(key, value.has_value());
  if (const auto at = writes_in_place_ ? fetched_position(key) : free_slot; at != free_slot) {
    overwritten_.push_back(at);
    fetched_[at] = std::move(value);
  } else {
    changes_.insert_or_assign(last_read_, std::move(key), std::move(value));
  }
}

void batch_state::order_changes() const {
  if (!writes_in_place_)
    return;
  for (const auto at : overwritten_)
    changes_.try_emplace(fetched_keys_[at], std::move(fetched_[at]));
  overwritten_.clear();
  writes_in_place_ = false;
}

void batch_state::forget_fetched() {
  fetched_slots_.clear();
  fetched_keys_.clear();
  fetched_.clear();
  overwritten_.clear();
  writes_in_place_ = false;
}

void batch_state::prefetch(std::vector<std::string> keys) {
  order_changes();
  forget_fetched();
  fetched_keys_.reserve(keys.size());
  fetched_slots_.assign(std::bit_ceil(4 * keys.size()), free_slot);
  for (auto& key : keys)
    if (const auto slot = fetched_slot(key); slot && fetched_slots_[*slot] == free_slot) {
      fetched_slots_[*slot] = static_cast<std::uint32_t>(fetched_keys_.size());
      fetched_keys_.push_back(std::move(key));
    }
  fetched_ = below_.get_many(fetched_keys_);
  overwritten_.reserve(keys.size());
  writes_in_place_ = remembers_vacant_ && changes_.empty() && erased_.empty();
}

void batch_state::update_vacant(const std::string& key, bool has_row) {
  if (has_row)
    vacant_.cut_out(key);
  else
    vacant_.add(key, key + '\0');
}

void batch_state::erase_range(std::string from, std::string to) {
  if (!to.empty() && to <= from)
    return;
  order_changes();
  changes_.erase(changes_.lower_bound(from), to.empty() ? changes_.end() : changes_.lower_bound(to));
  last_read_ = changes_.end();
  erased_.add(std::move(from), std::move(to));
}

void batch_state::scan(std::string_view from, std::string_view to,
                       const std::function<bool(std::string_view, std::string_view)>& pair) const {
  order_changes();
  std::string after_vacant;
  if (const auto* vacant = vacant_.around(from)) {
    if (vacant->second.empty())
      return;
    from = after_vacant = vacant->second;
  }
  if (!to.empty() && to <= from)
    return;
  auto own = changes_.lower_bound(from);
  const auto end = to.empty() ? changes_.end() : changes_.lower_bound(to);
  auto more = true;
  auto is_first = remembers_vacant_;
  auto passed_erased = false;
  const auto remember_vacant_until = [&](std::string_view key) {
    if (std::exchange(is_first, false) && passed_erased)
      vacant_.add(std::string{from}, std::string{key});
  };
  const auto tell = [&](std::string_view key, std::string_view value) {
    remember_vacant_until(key);
    more = pair(key, value);
  };
  const auto tell_own = [&] {
    if (own->second)
      tell(own->first, *own->second);
    else
      passed_erased = true;
    ++own;
  };
  const auto tell_below = [&](std::string_view key, std::string_view value) {
    while (more && own != end && own->first < key)
      tell_own();
    if (!more)
      return false;
    if (own != end && own->first == key)
      tell_own();
    else
      tell(key, value);
    return more;
  };
  // What lies below is there between the erased ranges only.
  const auto* gone = erased_.around(from);
  for (auto at = gone != nullptr ? std::string_view{gone->second} : from; gone == nullptr || !at.empty();) {
    if (!to.empty() && at >= to)
      break;
    gone = erased_.next(at);
    const auto upto =
        gone != nullptr && (to.empty() || gone->first < to) ? std::string_view{gone->first} : to;
    below_.scan(at, upto, tell_below);
    if (!more || gone == nullptr)
      break;
    at = gone->second;
  }
  while (more && own != end)
    tell_own();
  remember_vacant_until(to);
}

std::optional<std::pair<std::string, std::string>> batch_state::last(std::string_view from,
                                                                     std::string_view upto) const {
  order_changes();
  std::string start_of_vacant;
  if (const auto* vacant = vacant_.around(upto)) {
    if (vacant->first <= from)
      return std::nullopt;
    upto = start_of_vacant = vacant->first;
  }
  auto found = below_.last(from, upto);
  auto passed_erased = false;
  // What the batch has erased is not there; what it has written is found among its own.
  while (found) {
    if (const auto* gone = erased_.around(found->first))
      found = last_below(from, gone->first);
    else if (const auto* vacant = vacant_.around(found->first))
      found = last_below(from, vacant->first);
    else if (const auto own = changes_.find(found->first); own != changes_.end() && !own->second)
      found = last_below(from, found->first);
    else
      break;
  }
  for (auto own = changes_.upper_bound(upto); own != changes_.begin();) {
    --own;
    if (own->first < from || (found && own->first < found->first))
      break;
    if (own->second) {
      found = {own->first, *own->second};
      break;
    }
    passed_erased = true;
  }
  if (passed_erased && remembers_vacant_)
    vacant_.add(found ? found->first + '\0' : std::string{from}, std::string{upto} + '\0');
  return found;
}

std::optional<std::pair<std::string, std::string>> batch_state::last_below(std::string_view from,
                                                                           std::string_view before) const {
  if (before <= from)
    return std::nullopt;
  const auto near = just_below(before);
  auto found = near < from ? std::nullopt : below_.last(from, near);
  below_.scan(std::max<std::string_view>(from, near), before,
              [&](std::string_view key, std::string_view value) {
                found = {std::string{key}, std::string{value}};
                return true;
              });
  return found;
}

std::size_t batch_state::changed_bytes(std::size_t bytes_per_change) const {
  order_changes();
  std::size_t bytes = 0;
  for (const auto& [from, to] : erased_.list())
    bytes += from.size() + to.size() + bytes_per_change;
  for (const auto& [key, value] : changes_)
    bytes += key.size() + (value ? value->size() : 0) + bytes_per_change;
  return bytes;
}

void batch_state::keep(store_batch& to, std::string_view prefix) {
  // Before what was put there since.
  for (const auto& [from, end] : erased_.list()) {
    ENSURE(!end.empty() || !prefix.empty(), "the end of all keys has no name");
    to.erase_range(std::string{prefix} + from,
                   end.empty() ? store_keys::end_of(prefix) : std::string{prefix} + end);
  }
  erased_.clear();
  const auto add = [&to](std::string&& whole, std::optional<std::string>& value) {
    if (value)
      to.put(std::move(whole), std::move(*value));
    else
      to.erase(std::move(whole));
  };
  std::ranges::sort(overwritten_, key_less{},
                    [this](auto at) { return std::string_view{fetched_keys_[at]}; });
  overwritten_.erase(std::unique(overwritten_.begin(), overwritten_.end()), overwritten_.end());
  auto other = changes_.begin();
  for (const auto at : overwritten_) {
    for (; other != changes_.end() && key_less{}(other->first, fetched_keys_[at]); ++other)
      add(prefixed(prefix, other->first), other->second);
    add(std::move(fetched_keys_[at].insert(0, prefix)), fetched_[at]);
  }
  for (; other != changes_.end(); ++other)
    add(prefixed(prefix, other->first), other->second);
  undo();
}

void batch_state::keep(batch_state& to) {
  order_changes();
  for (const auto& [from, end] : erased_.list())
    to.erase_range(from, end);
  erased_.clear();
  for (auto& [key, value] : changes_)
    to.change(std::string{key}, std::move(value));
  undo();
}

std::optional<std::string> machine_view::get(std::string_view key) const {
  return whole_.get(joined_key{store_keys::machine, key}.view());
}

std::vector<std::optional<std::string>> machine_view::get_many(std::span<const std::string> keys) const {
  std::vector<std::string> whole;
  whole.reserve(keys.size());
  for (const auto& key : keys)
    whole.push_back(full(key));
  return whole_.get_many(whole);
}

void machine_view::scan(std::string_view from, std::string_view to,
                        const std::function<bool(std::string_view, std::string_view)>& pair) const {
  whole_.scan(full(from), to.empty() ? store_keys::end_of(store_keys::machine) : full(to),
              [&](std::string_view key, std::string_view value) { return pair(key.substr(1), value); });
}

std::optional<std::pair<std::string, std::string>> machine_view::last(std::string_view from,
                                                                      std::string_view upto) const {
  auto found = whole_.last(full(from), full(upto));
  if (found)
    found->first.erase(0, 1);
  return found;
}

}  // namespace quorate
