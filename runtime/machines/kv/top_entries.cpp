// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/top_entries.hpp"

#include "runtime/machines/kv/values.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kvs {

namespace {

/// Beyond this, values are loaded again for each comparison.
constexpr std::size_t sorted_value_bytes_max = 2 * read_bytes_max;

}  // namespace

top_entries::top_entries(const store_view& rows, const msg::Range& asked, std::size_t count_max,
                         std::uint64_t bytes_max)
    : rows_(rows), target_(asked.sort_target()), descending_(asked.sort_order() == msg::Range::DESCEND),
      count_max_(count_max), bytes_max_(bytes_max) {}

void top_entries::start_after(std::string_view key, std::string_view row) {
  start_ = candidate_of(key, row, 0);
}

void top_entries::offer(std::string_view key, std::string_view row, std::size_t bytes) {
  auto next = candidate_of(key, row, bytes);
  if (start_ && !precedes(*start_, next))
    return;
  ++offered_;
  if ((heap_.size() == count_max_ || bytes_ >= bytes_max_) && !precedes(next, heap_.front()))
    return;
  const auto order = [this](const candidate& a, const candidate& b) { return precedes(a, b); };
  bytes_ += next.bytes;
  value_bytes_ += next.value.size();
  heap_.push_back(std::move(next));
  std::ranges::push_heap(heap_, order);
  while (heap_.size() > count_max_ || bytes_ - heap_.front().bytes >= bytes_max_) {
    std::ranges::pop_heap(heap_, order);
    bytes_ -= heap_.back().bytes;
    value_bytes_ -= heap_.back().value.size();
    heap_.pop_back();
  }
}

std::vector<top_entries::candidate> top_entries::take() {
  std::ranges::sort_heap(heap_, [this](const candidate& a, const candidate& b) { return precedes(a, b); });
  bytes_ = 0;
  value_bytes_ = 0;
  return std::exchange(heap_, {});
}

top_entries::candidate top_entries::candidate_of(std::string_view key, std::string_view row,
                                                 std::size_t bytes) const {
  const auto e = stored_entry(row);
  candidate out{std::string{key}, std::string{row}, bytes};
  out.rank = target_ == msg::Range::VERSION  ? e.version
             : target_ == msg::Range::CREATE ? e.create
                                             : e.mod.main;
  if (target_ == msg::Range::VALUE && value_bytes_ < sorted_value_bytes_max)
    static_cast<void>(with_value(rows_, e, out.value));
  return out;
}

bool top_entries::precedes(const candidate& a, const candidate& b) const {
  auto order = a.rank <=> b.rank;
  if (target_ == msg::Range::KEY) {
    order = a.key.compare(b.key) <=> 0;
  } else if (target_ == msg::Range::VALUE) {
    std::string first;
    std::string second;
    order = value_of(a, first).compare(value_of(b, second)) <=> 0;
  }
  if (std::is_eq(order))
    return a.key < b.key;
  return descending_ ? std::is_gt(order) : std::is_lt(order);
}

std::string_view top_entries::value_of(const candidate& c, std::string& buffer) const {
  return c.value.empty() ? with_value(rows_, stored_entry(c.row), buffer).value : std::string_view{c.value};
}

}  // namespace quorate::kvs
