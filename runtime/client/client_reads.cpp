// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_reads.hpp"

#include "runtime/client/client_core.hpp"
#include "runtime/messages/query_notice.hpp"

#include <algorithm>

namespace quorate {

void client_reads::submit(token id, bool linearizable, payload request, time_point deadline, time_point now) {
  const token own{++count_};
  auto& e = open_[own];
  e.id = id;
  e.linearizable = linearizable;
  e.request = std::move(request);
  e.deadline = deadline;
  ask_next(own, e, now);
}

void client_reads::ask_next(token id, entry& e, time_point now) {
  e.running = false;
  for (std::size_t i = 0; i < connected_.size(); ++i) {
    const auto node = (current_ + i) % connected_.size();
    // Where there is no other one, the same may have changed its mind.
    const auto only = std::ranges::count(connected_, true) == 1;
    if (!connected_[node] || (node == e.node && !only))
      continue;
    e.node = node;
    e.asked_at = now;
    e.ask_again_at =
        now + distances_.timeout(node, retry_after_) * (std::int64_t{1} << std::min(e.attempts, 8U));
    ++e.attempts;
    effects_.asks.push_back({node, id, e.linearizable, e.request, e.deadline - now});
    return;
  }
  // Nobody: as soon as there is somebody.
  e.node = nobody;
  e.ask_again_at = now + retry_after_;
}

void client_reads::connected(std::size_t node, time_point now) {
  connected_[node] = true;
  for (std::size_t other = 0; other < connected_.size(); ++other)
    if (connected_[other] && distances_.is_nearer(other, current_))
      current_ = other;
  for (auto& [id, e] : open_)
    if (e.node == nobody)
      ask_next(id, e, now);
}

void client_reads::lost(std::size_t node, time_point now) {
  connected_[node] = false;
  for (auto& [id, e] : open_)
    if (e.node == node)
      ask_next(id, e, now);
}

void client_reads::on(std::size_t node, const result& answer, time_point now) {
  // A near node that was slow once is used again when its late response arrives.
  if (!never_ordered(answer.code) && distances_.is_nearer(node, current_))
    current_ = node;
  const auto found = open_.find(query_notice::query_of(answer.id));
  if (found == open_.end())
    return;
  auto& e = found->second;
  if (query_notice::is_notice(answer.id)) {
    e.running = true;
    e.node = node;
    e.ask_again_at = now + query_notice::valid_for;
    e.refusal = query_notice::code;
    e.why = query_notice::deadline_error();
    return;
  }
  // It would take as long at any other node.
  const auto timed_out =
      e.running && answer.code == query_notice::code && has_reason(answer.body, error_reason::query_deadline);
  if (!never_ordered(answer.code) || timed_out) {
    if (!connected_[current_] || !distances_.is_nearer(current_, node))
      current_ = node;
    if (e.linearizable && e.attempts == 1 && !e.running && answer.code == errc::ok)
      distances_.responded(node, now - e.asked_at);
    effects_.results.push_back({e.id, answer.code, answer.body, node});
    open_.erase(found);
    return;
  }
  e.refusal = answer.code;
  e.why = answer.body;
  // At its time: a node that refuses at once is not to be asked a thousand times a second.
  if (e.node == node)
    e.ask_again_at = std::min(e.ask_again_at, now + retry_after_ / 4);
}

void client_reads::tick(time_point now) {
  for (auto i = open_.begin(); i != open_.end();) {
    auto& [id, e] = *i;
    if (e.deadline <= now) {
      effects_.results.push_back({e.id, e.refusal, e.why});
      i = open_.erase(i);
      continue;
    }
    if (e.ask_again_at <= now) {
      if (e.node == current_)
        current_ = (current_ + 1) % connected_.size();
      ask_next(id, e, now);
    }
    ++i;
  }
}

void client_reads::close(errc code, const payload& why) {
  for (const auto& [id, e] : open_)
    effects_.results.push_back({e.id, code, why});
  open_.clear();
}

}  // namespace quorate
