// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/pending_writes.hpp"

#include "actors/ensure.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr int answer_patience = 4;  // times the patience with a node, while it sends something long

command as_sent(const pending_write& w) {
  auto sent = w.what;
  sent.done_below |= w.is_chained ? chained_bit : 0;
  return sent;
}

}  // namespace

void pending_writes::queue(pending_write w) {
  w.arrival = ++arrivals_;
  bytes_ += w.what.body.size();
  queue_.push_back(std::move(w));
}

void pending_writes::add(pending_write&& w, time_point now, std::vector<command>& batch) {
  if (!queue_.empty() || w.line != 0 || !numbered_.is_open() || !numbered_.has_room())
    return queue(std::move(w));
  bytes_ += w.what.body.size();
  auto& added = numbered_.add(std::move(w));
  batch.push_back(added.what);
  leave(added, now);
}

void pending_writes::queue_again(const pending_write& w) {
  pending_write again;
  again.id = w.id;
  again.deadline = w.deadline;
  again.line = w.line;
  again.arrival = w.arrival;
  again.what = w.what;
  // In front of those that came behind it on its line.
  const auto behind = std::ranges::find_if(queue_, [&](const pending_write& other) {
    return w.line != 0 && other.line == w.line && other.arrival > w.arrival;
  });
  bytes_ += again.what.body.size();
  queue_.insert(behind, std::move(again));
}

std::vector<command> pending_writes::submit(time_point now, std::vector<command> batch) {
  if (!numbered_.is_open() || queue_.empty())
    return batch;
  // Writes that wait for their lines may be many, and stay.
  batch.reserve(lines_.empty() ? queue_.size() : 0);
  std::vector<pending_write> later;  // behind another one of their lines
  std::uint64_t last_line = 0;       // of the write that has just got its number
  for (; !queue_.empty() && numbered_.has_room(); queue_.pop_front()) {
    auto& next = queue_.front();
    next.is_chained = next.line != 0 && next.line == last_line;
    if (next.line != 0 && !next.is_chained && lines_.contains(next.line)) {
      later.push_back(std::move(next));
      continue;
    }
    last_line = next.line;
    if (next.line != 0)
      ++lines_[next.line];
    auto& w = numbered_.add(std::move(next));
    batch.push_back(as_sent(w));
    leave(w, now);
  }
  queue_.insert(queue_.begin(), std::make_move_iterator(later.begin()), std::make_move_iterator(later.end()));
  return batch;
}

std::map<std::vector<node_id>, std::vector<command>> pending_writes::resubmit(time_point now) {
  std::map<std::vector<node_id>, std::vector<command>> by_others;
  numbered_.each([&](pending_write& w) {
    if (w.now != pending_write::state::waiting)
      return;
    by_others[w.others].push_back(as_sent(w));
    leave(w, now);
  });
  return by_others;
}

void pending_writes::leave(pending_write& w, time_point now) {
  w.since = now;
  w.now = direct_ ? pending_write::state::handed : pending_write::state::choosing;
  if (!direct_)
    return;
  w.at = self_;
  ++news_.of[self_].taken;
}

void pending_writes::note(const routed& where) {
  for (const auto& group : where.list)
    for (const auto& id : group.ids) {
      auto* found = numbered_.find(id);
      if (found == nullptr) {
        ++news_.of[group.node].released;  // answered before we heard where it had gone
        continue;
      }
      auto& w = *found;
      w.now = pending_write::state::handed;
      w.at = group.node;
      w.upto.reset();
      w.taken.reset();
      if (w.at != self_)
        w.others.push_back(w.at);
    }
  for (const auto& id : where.nowhere)
    if (auto* found = numbered_.find(id))
      found->now = pending_write::state::waiting;
}

void pending_writes::give_up(pending_write& w, time_point now) {
  if (w.now != pending_write::state::handed)
    return;
  auto& e = news_.of[w.at];
  ++e.failed;
  e.waited += now - w.since;
  w.now = pending_write::state::waiting;
}

void pending_writes::give_up_if_slow(pending_write& w, time_point now) {
  if (w.now != pending_write::state::handed || w.at == self_)
    return;
  const auto patience = patience_ * (1U << std::min<std::size_t>(w.others.size(), 17)) / 2;
  const auto waited = now - std::max(w.since, w.moved);
  if (on_its_way(w, now))
    w.moved = now;
  else if (waited >= patience && waited >= 4 * account_->round_trip(w.at))
    give_up(w, now);
}

void pending_writes::pass_on(pending_write& w, time_point now) {
  // No session keeps a step of a cut from being executed twice.
  if (w.now != pending_write::state::handed || w.at != self_ || w.withdrawing ||
      w.what.kind == command_kind::cut)
    return;
  // The balancer returns it if no other member can take it.
  if (std::ranges::find(w.others, self_) == w.others.end())
    w.others.push_back(self_);
  else if (now - w.since < patience_)
    return;
  give_up(w, now);
}

bool pending_writes::on_its_way(pending_write& w, time_point now) const {
  if (w.what.body.size() <= link_account::short_bytes_max)
    return false;
  if (!w.upto)
    w.upto = account_->handed(w.at);  // it has left by now
  if (!w.taken && account_->taken(w.at, *w.upto))
    w.taken = now;
  // What comes back may be others': it counts for a while only.
  return !w.taken || (account_->arriving(w.at) && now - *w.taken <= patience_ * answer_patience);
}

void pending_writes::complete(pending_write& w, std::optional<node_id> by, time_point now) {
  bytes_ -= w.what.body.size();
  if (w.line != 0 && --lines_.at(w.line) == 0)
    lines_.erase(w.line);
  if (w.now == pending_write::state::handed) {
    auto& e = news_.of[w.at];
    if (by == w.at) {
      ++e.answered;
      e.waited += now - w.since;
    } else {
      ++e.released;
    }
  }
  numbered_.complete(w.what.id.number);
}

void pending_writes::verify(const std::string& whose) const {
  std::size_t bytes = 0;
  for (const auto& w : queue_) {
    bytes += w.what.body.size();
    ENSURE(w.now == pending_write::state::waiting && w.others.empty() && !w.withdrawing,
           whose + "a command without a number was handed over");
  }
  numbered_.verify(whose);
  std::map<std::uint64_t, std::size_t> lines;
  numbered_.each([&](const pending_write& w) {
    if (w.line != 0)
      ++lines[w.line];
    const auto which = [&] { return whose + "command " + std::to_string(w.what.id.number.value); };
    bytes += w.what.body.size();
    if (w.now == pending_write::state::handed)
      ENSURE(w.at == self_ || std::find(w.others.begin(), w.others.end(), w.at) != w.others.end(),
             which() + " was handed to " + text(w.at) + ", which is not noted");
    ENSURE(!w.withdrawing || w.only_at(self_), which() + " is taken back, although a copy may be elsewhere");
  });
  ENSURE(lines == lines_, whose + "miscounts the commands of a line");
  ENSURE(bytes == bytes_,
         whose + "counts " + std::to_string(bytes_) + " bytes of commands, has " + std::to_string(bytes));
}

}  // namespace quorate
