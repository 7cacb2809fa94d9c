// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/raft/entry_log.hpp"

#include <algorithm>

namespace quorate::raft {

std::optional<term> entry_log::term_at(place p) const {
  if (p == floor_.at)
    return floor_.of;
  return has(p) ? std::optional{at(p).of} : std::nullopt;
}

std::optional<place> entry_log::find(const batch_id& id) const {
  const auto found = places_.find(id);
  return found == places_.end() ? std::nullopt : std::optional{found->second};
}

std::optional<payload> entry_log::body(place p) const {
  if (at(p).noop)
    return payload{};
  return p < recent_from_ ? std::nullopt : std::optional{bodies_[p - floor_.at - 1]};
}

void entry_log::append(entry e, payload body) {
  e.size = body.size();
  recent_bytes_ += e.size;
  places_.try_emplace(e.id, last() + 1);
  entries_.push_back(e);
  bodies_.push_back(std::move(body));
  for (; recent_bytes_ > share_.of(recent_bytes_max_) && recent_from_ <= last(); ++recent_from_) {
    auto& oldest = bodies_[recent_from_ - floor_.at - 1];
    recent_bytes_ -= oldest.size();
    oldest = {};
  }
}

void entry_log::drop_name(place p) {
  const auto named = places_.find(at(p).id);
  if (named != places_.end() && named->second == p)
    places_.erase(named);
}

void entry_log::cut(place from) {
  while (last() >= from) {
    drop_name(last());
    recent_bytes_ -= bodies_.back().size();
    entries_.pop_back();
    bodies_.pop_back();
  }
  recent_from_ = std::min(recent_from_, last() + 1);
}

void entry_log::forget(place upto) {
  const auto of = at(upto).of;
  while (floor_.at < upto) {
    drop_name(floor_.at + 1);
    recent_bytes_ -= bodies_.front().size();
    entries_.pop_front();
    bodies_.pop_front();
    ++floor_.at;
  }
  floor_.of = of;
  recent_from_ = std::max(recent_from_, upto + 1);
}

void entry_log::begin_at(const position& floor) {
  floor_ = floor;
  entries_.clear();
  bodies_.clear();
  places_.clear();
  recent_from_ = floor.at + 1;
  recent_bytes_ = 0;
}

void entry_log::verify() const {
  std::size_t bytes = 0;
  auto of = floor_.of;
  for (auto p = floor_.at + 1; p <= last(); ++p) {
    const auto who = "raft: entry " + std::to_string(p);
    const auto& e = at(p);
    // Section 5.3: a leader puts entries behind those of earlier terms only.
    ENSURE(e.of >= of, who + " is of an earlier term than the one before it");
    of = e.of;
    const auto& body = bodies_[p - floor_.at - 1];
    bytes += body.size();
    ENSURE(p < recent_from_ ? body.empty() : body.size() == e.size,
           who + " has bytes that it should not have");
  }
  for (const auto& [id, p] : places_)
    ENSURE(has(p) && at(p).id == id, "raft: " + text(id) + " is looked for where something else stands");
  ENSURE(bytes == recent_bytes_ && bytes <= recent_bytes_max_,
         "raft: counts " + std::to_string(recent_bytes_) + " bytes of batches, has " + std::to_string(bytes) +
             ", and may have " + std::to_string(recent_bytes_max_));
}

}  // namespace quorate::raft
