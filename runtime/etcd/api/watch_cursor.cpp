// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/watch_cursor.hpp"

#include <utility>

namespace quorate::etcd {

void watch_cursor::reset(std::uint64_t revision) {
  skip_to(revision);
  rows_.clear();
  at_ = 0;
  credit_ = 0;
}

void watch_cursor::skip_to(std::uint64_t revision) {
  constexpr std::size_t reused_changes_max = 1'024;
  revision_ = revision;
  // A response that is not sent yet keeps its changes.
  if (current_.use_count() > 1 || current_->changes.size() > reused_changes_max)
    current_ = std::make_shared<revision_changes>();
  current_->changes.clear();
  current_->rows.clear();
}

void watch_cursor::add(std::vector<feed_row> rows) {
  for (auto& row : rows)
    rows_.push_back(std::move(row.bytes));
}

watch_cursor::step watch_cursor::next() {
  constexpr std::size_t credit_per_row = 16;  // the feed charges this besides a row's bytes
  auto& [changes, held_rows] = *current_;
  if (!changes.empty() && changes.back().last)
    return step::revision;
  for (; !rows_.empty(); rows_.pop_front(), at_ = 0) {
    const auto& bytes = rows_.front();
    const kvs::change_row row{bytes.view()};
    for (; at_ < row.size(); ++at_) {
      const auto change = row.at(at_);
      if (!change)
        return step::damaged;
      const kvs::place expected{revision_ + 1, static_cast<std::uint32_t>(changes.size())};
      if (change->at < expected)
        continue;
      if (change->at > expected) {
        skip_to(change->at.sub == 0 ? change->at.main - 1 : change->at.main);
        return step::gap;
      }
      if (held_rows.empty() || held_rows.back().view().data() != bytes.view().data())
        held_rows.push_back(bytes);
      changes.push_back(*change);
      if (change->last) {
        ++at_;
        return step::revision;
      }
    }
    credit_ += bytes.size() + credit_per_row;
  }
  return step::needs_rows;
}

std::size_t watch_cursor::take_credit(std::size_t least) {
  return credit_ < least ? 0 : std::exchange(credit_, 0);
}

}  // namespace quorate::etcd
