// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_streams.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr std::uint64_t credits = 256 * 1024;  // bytes that may be on their way; one row may be longer
constexpr duration confirmation_timeout = std::chrono::seconds{2};
constexpr duration stall_timeout = std::chrono::seconds{5};
/// A node's access rules may lag behind a new grant for this long.
constexpr duration forbidden_timeout = std::chrono::seconds{2};

/// Whether this is said of the stream, and not of the node.
bool is_final(errc code) {
  switch (code) {
  case errc::compacted:
  case errc::future_revision:
  case errc::invalid_command:
  case errc::corrupt:
    return true;
  default:
    return false;
  }
}

}  // namespace

void client_streams::begin(token owner, wish wanted, time_point now) {
  auto& s = streams_[owner];
  s.wanted = std::move(wanted);
  subscribe(owner, s, now);
}

void client_streams::stop(token owner) {
  const auto found = streams_.find(owner);
  if (found == streams_.end())
    return;
  const auto& s = found->second;
  if (s.node != nobody)
    effects_.orders.push_back({s.node, order::kind::stop, s.id});
  owners_.erase(s.id);
  streams_.erase(found);
}

void client_streams::subscribe(token owner, stream& s, time_point now) {
  const auto last = std::exchange(s.node, nobody);
  s.confirmed = false;
  s.unserved_since = s.unserved_since.value_or(now);
  // In turn, so that every node is tried.
  const auto first = last == nobody ? 0 : last + 1;
  for (std::size_t i = 0; i < connected_.size() && s.node == nobody; ++i)
    if (const auto node = (first + i) % connected_.size(); connected_[node])
      s.node = node;
  if (s.node == nobody) {
    s.again_at = now + retry_after_;
    return;
  }
  s.again_at = now + confirmation_timeout;
  s.id = token{++count_};
  owners_[s.id] = owner;
  auto wanted = s.wanted;
  // The row that has come last comes again, and is dropped: where it is gone, the reader sees that something is missing.
  if (s.last)
    wanted = {.service = s.wanted.service,
              .from = s.last->empty() ? 0 : feed_row{*s.last, {}}.position(),
              .resumed = !s.last->empty()};
  s.withheld = s.unacknowledged < credits ? 0 : credits;
  effects_.orders.push_back({s.node, order::kind::begin, s.id, wanted, credits - s.withheld});
}

void client_streams::acknowledge(token owner, std::size_t bytes) {
  if (const auto found = streams_.find(owner); found != streams_.end()) {
    found->second.unacknowledged -= std::min(bytes, found->second.unacknowledged);
    return_credits(found->second);
  }
}

void client_streams::return_credits(stream& s) {
  if (s.withheld > 0 && s.unacknowledged < credits && s.id != token{})
    effects_.orders.push_back({s.node, order::kind::more, s.id, {}, std::exchange(s.withheld, 0)});
}

void client_streams::leave(stream& s, time_point again_at) {
  owners_.erase(s.id);
  s.id = {};
  s.confirmed = false;
  s.again_at = again_at;
}

void client_streams::connected(std::size_t node, time_point now) {
  connected_[node] = true;
  for (auto& [owner, s] : streams_)
    if (s.node == nobody)
      subscribe(owner, s, now);
}

void client_streams::lost(std::size_t node, time_point now) {
  connected_[node] = false;
  for (auto& [owner, s] : streams_)
    if (s.node == node) {
      leave(s, now);
      subscribe(owner, s, now);
    }
}

void client_streams::on(std::size_t node, feed_part part, time_point now) {
  const auto found = owners_.find(part.id);
  if (found == owners_.end())
    return;
  const auto owner = found->second;
  auto& s = streams_.at(owner);
  if (s.node != node)
    return;
  if (part.code == errc::forbidden && !s.forbidden_since)
    s.forbidden_since = now;
  const auto denied =
      part.code == errc::forbidden && now - s.forbidden_since.value_or(now) >= forbidden_timeout;
  if (part.code != errc::ok && !is_final(part.code) && !denied) {
    // Another one may serve it.
    s.refusal = part.why.view();
    leave(s, now + retry_after_);
    return;
  }
  s.confirmed = true;
  s.unserved_since.reset();
  s.forbidden_since.reset();
  s.stall_reported = false;
  s.refusal.clear();
  std::uint64_t taken = 0;
  for (const auto& row : part.rows)
    taken += row.bytes.size() + 16;
  std::erase_if(part.rows, [&](const feed_row& row) { return s.last && row.key <= *s.last; });
  if (!part.rows.empty())
    s.last = part.rows.back().key;
  else if (s.wanted.only_new && !s.last && part.code == errc::ok)
    // Nothing was there: from now on that is everything.
    s.last = "";
  if (s.wanted.paced)
    for (const auto& row : part.rows)
      s.unacknowledged += row.bytes.size();
  s.withheld += taken;
  if (part.code == errc::ok)
    return_credits(s);
  const auto ends = part.code != errc::ok;
  if (ends) {
    owners_.erase(found);
    streams_.erase(owner);
  }
  if (ends || !part.rows.empty()) {
    part.id = owner;
    effects_.parts.push_back(std::move(part));
  }
}

void client_streams::tick(time_point now) {
  for (auto& [owner, s] : streams_) {
    if (s.unserved_since && now - *s.unserved_since >= stall_timeout &&
        !std::exchange(s.stall_reported, true))
      effects_.stalls.push_back(s.refusal);
    if (s.confirmed || s.again_at > now)
      continue;
    if (s.id != token{}) {
      effects_.orders.push_back({s.node, order::kind::stop, s.id});
      leave(s, now);
    }
    subscribe(owner, s, now);
  }
}

void client_streams::close(errc code) {
  for (const auto& [owner, s] : streams_)
    effects_.parts.push_back({owner, {}, code, {}});
  streams_.clear();
  owners_.clear();
}

}  // namespace quorate
