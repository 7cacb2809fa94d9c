// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/pending_reads.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace quorate {

namespace {

constexpr duration overlap_from = std::chrono::milliseconds{5};
constexpr int barriers_per_round_trip = 16;

}  // namespace

void pending_reads::set_links(std::size_t barriers_max, duration quorum, duration longest) {
  barriers_max_ = barriers_max;
  quorum_ = quorum;
  longest_ = longest;
}

std::optional<barrier> pending_reads::drop(const std::vector<token>& ids) {
  const std::set<token> gone{ids.begin(), ids.end()};
  const auto dropped = [&](const query& q) { return gone.contains(q.id); };
  std::erase_if(behind_, dropped);
  std::erase_if(next_, dropped);
  for (auto& one : earlier_)
    std::erase_if(one.reads, dropped);
  while (!earlier_.empty() && earlier_.front().reads.empty())
    earlier_.pop_front();
  if (open_ == token{} || !behind_.empty() || !earlier_.empty())
    return std::nullopt;
  open_ = token{};
  return barrier{open_};
}

std::optional<barrier> pending_reads::clear() {
  earlier_.clear();
  behind_.clear();
  next_.clear();
  if (std::exchange(open_, token{}) == token{})
    return std::nullopt;
  return barrier{open_};
}

barrier pending_reads::start(time_point now) {
  open_ = token{++count_};
  asked_ = now;
  std::move(next_.begin(), next_.end(), std::back_inserter(behind_));
  next_.clear();
  return newest();
}

std::optional<barrier> pending_reads::open(time_point now) {
  if (next_.empty())
    return std::nullopt;
  if (open_ != token{}) {
    if (const auto at = next_opening(); !at || now < *at)
      return std::nullopt;
    earlier_.push_back({open_, asked_, std::exchange(behind_, {})});
  }
  return start(now);
}

std::optional<time_point> pending_reads::next_opening() const {
  // A barrier that goes through a leader takes longer than the round trip to this node's majority.
  const auto round = std::max(quorum_, std::min(took_, 2 * longest_));
  if (round < overlap_from || next_.empty() || open_ == token{} || earlier_.size() + 1 >= barriers_max_)
    return std::nullopt;
  return asked_ + round / barriers_per_round_trip;
}

std::optional<barrier> pending_reads::reopen(time_point now) {
  if (open_ == token{})
    return std::nullopt;
  for (; !earlier_.empty(); earlier_.pop_back()) {
    auto& reads = earlier_.back().reads;
    behind_.insert(behind_.begin(), std::make_move_iterator(reads.begin()),
                   std::make_move_iterator(reads.end()));
  }
  return start(now);
}

std::optional<barrier> pending_reads::overdue(time_point now, duration after) const {
  if (open_ == token{} || now - asked_ < after)
    return std::nullopt;
  return newest();
}

std::vector<query> pending_reads::reached(token id) {
  std::vector<query> ready;
  if (open_ == token{} || id.value > open_.value)
    return ready;
  const auto release = [&](std::vector<query>& reads) {
    if (ready.empty())
      ready.swap(reads);
    std::ranges::move(reads, std::back_inserter(ready));
    reads.clear();
  };
  for (; !earlier_.empty() && earlier_.front().id.value <= id.value; earlier_.pop_front())
    release(earlier_.front().reads);
  if (id == open_) {
    open_ = token{};
    release(behind_);
  }
  return ready;
}

std::vector<query> pending_reads::reached(token id, time_point now) {
  if (id == open_)
    took_ = now - asked_;
  else if (const auto found = std::ranges::find(earlier_, id, &earlier_barrier::id); found != earlier_.end())
    took_ = now - found->asked;
  return reached(id);
}

template <class Visit>
void pending_reads::for_each(Visit visit) const {
  for (const auto& one : earlier_)
    std::ranges::for_each(one.reads, visit);
  std::ranges::for_each(behind_, visit);
  std::ranges::for_each(next_, visit);
}

std::vector<token> pending_reads::ids() const {
  std::vector<token> all;
  for_each([&](const query& read) { all.push_back(read.id); });
  return all;
}

std::vector<query> pending_reads::find(const std::vector<token>& ids) const {
  const std::set<token> wanted{ids.begin(), ids.end()};
  std::vector<query> found;
  for_each([&](const query& read) {
    if (wanted.contains(read.id))
      found.push_back(read);
  });
  return found;
}

}  // namespace quorate
