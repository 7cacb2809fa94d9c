// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/log_server.hpp"

#include "actors/limits.hpp"
#include "runtime/replica/log_rows.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t recent_max = 1'024;
constexpr std::size_t recent_bytes_max = 4u << 20;

}  // namespace

log_server::log_server(const role_limits& memory)
    : share_(memory.share()), chunk_bytes_max_(memory.of("sync.chunk_bytes_max", limits::chunk_bytes_max)),
      recent_max_(memory.of("replica.recent_max", recent_max)),
      hold_time_(std::chrono::milliseconds{memory.of("replica.snapshot_holds_log_ms", 0)}) {}

void log_server::applied(log_index at, placed_batch entry) {
  if (at != recent_next_) {
    recent_.clear();
    recent_bytes_ = 0;
  }
  recent_next_ = at.next();
  recent_bytes_ += entry.value.body.size();
  recent_.push_back(std::move(entry));
  while (recent_.size() > recent_max_ ||
         (recent_bytes_ > share_.of(recent_bytes_max) && (recent_.size() > 1 || !share_.is_whole()))) {
    recent_bytes_ -= recent_.front().value.body.size();
    recent_.pop_front();
  }
}

std::vector<placed_batch> log_server::recent(log_index from, std::size_t bytes_max) const {
  std::vector<placed_batch> out;
  const auto first = recent_next_.value - recent_.size();
  std::size_t bytes = 0;
  for (auto i = from.value; i >= first && i < recent_next_.value; ++i) {
    const auto& entry = recent_[i - first];
    bytes += entry.value.body.size();
    if (!out.empty() && bytes > bytes_max)
      break;
    out.push_back(entry);
  }
  return out;
}

void log_server::hold_for(node_id peer, log_index at, time_point now) {
  holds_[peer] = {at, now + hold_time_};
}

void log_server::renew_hold(node_id peer, log_index at, time_point now) {
  holds_.try_emplace(peer, hold{at, now}).first->second.until = now + hold_time_;
}

void log_server::advance_hold(node_id peer, log_index from, time_point now) {
  constexpr std::size_t reads_trailed = 8;
  const auto found = holds_.find(peer);
  if (found == holds_.end() || from < found->second.from)
    return;
  auto& held = found->second;
  held.until = now + hold_time_;
  held.reads.push_back(from);
  if (held.reads.size() <= reads_trailed)
    return;
  held.from = std::ranges::min(held.reads);
  held.reads.pop_front();
}

std::optional<log_index> log_server::held_from(log_index first, const peer_progress& peers,
                                               time_point now) const {
  std::optional<log_index> lowest;
  for (const auto& [peer, held] : holds_)
    if (const auto from = std::max(held.from, peers.durable_of(peer)); now < held.until && from >= first)
      lowest = std::min(lowest.value_or(from), from);
  return lowest;
}

std::map<node_id, log_index> log_server::with_holds(std::map<node_id, log_index> needed, time_point now) {
  std::erase_if(holds_, [now](const auto& entry) { return now >= entry.second.until; });
  for (const auto& [peer, held] : holds_)
    needed.try_emplace(peer, held.from);  // a member's own progress is no further
  return needed;
}

std::optional<fetch_log> log_server::news(log_index next) {
  return waiting_ && waiting_->from != next ? std::exchange(waiting_, std::nullopt) : std::nullopt;
}

log_server::answer log_server::asked(const fetch_log& msg, const replica_log& log, log_index next) {
  if (msg.state)
    return cut{};
  if (msg.from >= next && msg.wait) {
    waiting_ = msg;
    return later{};
  }
  if (msg.from >= next)
    return log_part{msg.peer, msg.transfer, msg.from, {}, next};
  if (msg.from < log.first())
    return cut{};
  if (auto found = recent(msg.from, std::min(msg.bytes_max, chunk_bytes_max_)); !found.empty())
    return log_part{msg.peer, msg.transfer, msg.from, std::move(found), next};
  const token id{++fetches_};
  fetching_[id] = {msg.peer, msg.transfer, msg.from};
  return read{id, log_rows::key(msg.from), std::string{log_rows::end},
              std::min(msg.bytes_max, chunk_bytes_max_)};
}

std::optional<log_server::found> log_server::rows(journal_rows rows, log_index next) {
  const auto asked = fetching_.find(rows.id);
  if (asked == fetching_.end())
    return std::nullopt;
  found out{{asked->second.peer, asked->second.transfer, asked->second.from, {}, next}};
  fetching_.erase(asked);
  auto expected = out.part.from;
  for (auto& row : rows.rows) {
    if (log_rows::index_of(row) != expected) {
      out.cut_since = true;
      break;
    }
    out.part.entries.push_back(log_rows::read(std::move(row)));
    expected = expected.next();
  }
  return out;
}

}  // namespace quorate
