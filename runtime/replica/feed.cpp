// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/feed.hpp"

#include "actors/ensure.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/state/machine_view.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr timer_tag gathered{1};
constexpr timer_tag go_on{2};
constexpr timer_tag barrier_overdue{3};
constexpr timer_tag opening_overdue{4};
constexpr duration barrier_timeout = std::chrono::seconds{1};
constexpr duration gather =
    std::chrono::milliseconds{2};  // batches that are executed within it go out together
constexpr std::size_t kept_bytes = 16u << 20;
constexpr std::size_t page_bytes = 256 * 1024;
constexpr std::size_t connection_bytes_max = 2u << 20;  // unacknowledged; the last row may exceed it

}  // namespace

feed::feed(node_id self, std::string machine, const std::vector<event_rows>& events,
           const role_limits& memory, bool users, std::shared_ptr<const state_machine> source)
    : self_(self), machine_(std::move(machine)), page_bytes_(memory.of("feed.page_bytes", page_bytes)),
      source_(std::move(source)), rules_(users) {
  for (const auto& rows : events)
    events_.emplace(rows.service,
                    event_log{rows, memory.of("feed.kept_bytes_max", kept_bytes), memory.share()});
}

// --- subscribers ---------------------------------------------------------------------------------

void feed::on(node_id, const feed_subscribe& msg, out& o) {
  if (!events_.contains(msg.service)) {
    o.send_now(self_, feed_parts{{{msg.id,
                                   {},
                                   errc::invalid_command,
                                   payload{"this cluster's state machine (" + machine_ +
                                           ") does not support event streams"}}}});
    return;
  }
  auto& s = subscribers_[msg.id];
  s = {.service = msg.service,
       .at = {msg.from, std::nullopt},
       .credits = static_cast<std::int64_t>(msg.credits),
       .only_new = msg.only_new,
       .who = msg.who,
       .needs = msg.needs,
       .connection = msg.connection,
       .resumed = msg.resumed,
       .barrier = barriers_requested_ + 1,
       .trusted = msg.trusted,
       .filter = msg.filter};
  const auto fresh = msg.fresh || msg.only_new;
  if (fresh) {
    s.opens_by = o.now() + barrier_timeout;
    if (opening_.empty())
      o.set_timer(opening_overdue, barrier_timeout);
    opening_.push_back(msg.id);
  }
  const auto had_backlog = std::exchange(wants_backlog_, wants_backlog_ || fresh || msg.trusted);
  if (!view_ && !watching_) {
    watching_ = true;
    o.send_now(self_, watch_state{std::nullopt, 0, wants_backlog_});
  } else if (view_ && watching_ && had_backlog != wants_backlog_) {
    o.send_now(self_, watch_state{at_, 0, true});
  }
  if (!view_)
    return;
  if (fresh) {
    if (!barrier_pending_)
      request_barrier(o);
    return;
  }
  round first;
  serve_one(msg.id, s, first);
  const auto ahead = s.resumed;
  finish(std::move(first), o);
  if (ahead)
    request_barrier(o);
}

void feed::on(node_id, const feed_credit& msg, out& o) {
  const auto found = subscribers_.find(msg.id);
  if (found == subscribers_.end())
    return;
  auto& s = found->second;
  round next;
  if (msg.stop) {
    next.ended.push_back(msg.id);
  } else {
    s.credits += static_cast<std::int64_t>(msg.bytes);
    acknowledge(s, msg.bytes);
    if (view_)
      serve_one(msg.id, s, next);
  }
  finish(std::move(next), o);
}

void feed::acknowledge(subscriber& s, std::size_t bytes) {
  bytes = std::min(bytes, s.unacknowledged);
  if (bytes == 0)
    return;
  s.unacknowledged -= bytes;
  connections_.at(s.connection).unacknowledged -= bytes;
  acknowledged_.insert(s.connection);
}

void feed::forget_rows() {
  for (auto& [service, rows] : events_)
    rows.forget();
  view_.reset();
  connections_.clear();
  followed_.clear();
  opening_.clear();
  wants_backlog_ = barrier_pending_ = false;
  // The replica may keep the question until something is executed: whoever comes next asks anew.
  watching_ = false;
}

// --- rows ----------------------------------------------------------------------------------------

void feed::on(node_id, const state_moved& msg, out& o) {
  watching_ = false;
  if (subscribers_.empty())
    return;
  if (!msg.view) {
    feed_parts ends;
    for (const auto& [id, s] : subscribers_)
      ends.list.push_back({id, {}, msg.code, msg.why});
    subscribers_.clear();
    forget_rows();
    o.send_now(self_, std::move(ends));
    return;
  }
  const auto first = !view_;
  read_state(msg);
  barrier_reached_ = std::max(barrier_reached_, msg.barrier);
  barrier_pending_ = barrier_pending_ && barrier_reached_ < barriers_requested_;
  o.set_timer(gathered, gather);
  serve(o);
  open_waiting(o);
  if (first || (!opening_.empty() && !barrier_pending_))
    request_barrier(o);
}

void feed::read_state(const state_moved& msg) {
  // The backlog is needed only if events that were not read yet may have been erased.
  auto overtaken = false;
  if (source_)
    for (auto& [service, rows] : events_) {
      auto& window = windows_[service];
      const auto unread = view_ && window ? window->next : UINT64_MAX;
      window = machine_extensions::of(*source_).retained_events(service, machine_view{*msg.view});
      overtaken = overtaken || (window && window->first > unread);
      rows.set_inherited_end(window ? window->inherited_end : 0);
    }
  view_ = msg.view;
  view_rules_ = rules_.of(*view_);
  at_ = msg.at;
  const auto read = [&](event_log& rows) {
    if (overtaken)
      for (const auto& earlier : msg.backlog)
        rows.read_new_rows(*earlier, msg.may_hide_events);
    rows.read_new_rows(*view_, msg.may_hide_events);
  };
  std::set<std::uint8_t> wanted;
  for (auto& [id, s] : subscribers_) {
    if (s.filtered_rows)
      read(*s.filtered_rows);
    else if (!s.filter)
      wanted.insert(s.service);
  }
  for (auto& [service, rows] : events_) {
    if (!followed_.contains(service))
      continue;
    if (wanted.contains(service)) {
      read(rows);
    } else {
      rows.forget();
      followed_.erase(service);
    }
  }
}

const event_log& feed::rows_of(subscriber& s) {
  auto& shared = events_.at(s.service);
  if (s.filter) {
    if (!s.filtered_rows)
      s.filtered_rows = std::make_unique<event_log>(shared.filtered(*view_, s.filter));
    return *s.filtered_rows;
  }
  if (followed_.insert(s.service).second)
    shared.begin_at_end(*view_);
  return shared;
}

void feed::open_waiting(out& o) {
  if (opening_.empty() || !view_)
    return;
  round opened;
  for (; !opening_.empty(); opening_.pop_front()) {
    const auto found = subscribers_.find(opening_.front());
    if (found == subscribers_.end() || !found->second.opens_by)
      continue;
    auto& s = found->second;
    if (barrier_reached_ < s.barrier && o.now() < *s.opens_by) {
      o.set_timer(opening_overdue, *s.opens_by - o.now());
      break;
    }
    s.opens_by.reset();
    serve_one(found->first, s, opened);
  }
  finish(std::move(opened), o);
}

void feed::on(timer_tag tag, out& o) {
  if (tag == gathered && !subscribers_.empty() && !watching_) {
    watching_ = true;
    o.send_now(self_, watch_state{at_, 0, wants_backlog_});
  } else if (tag == go_on) {
    serve(o);
  } else if (tag == barrier_overdue) {
    barrier_pending_ = false;
    request_barrier(o);
  } else if (tag == opening_overdue) {
    open_waiting(o);
  }
}

void feed::request_barrier(out& o) {
  const auto resumed = [](const auto& one) { return one.second.resumed; };
  if (!view_ || (opening_.empty() && std::ranges::none_of(subscribers_, resumed)))
    return;
  barrier_pending_ = true;
  o.send_now(self_, watch_state{std::nullopt, ++barriers_requested_});
  o.set_timer(barrier_overdue, barrier_timeout);
}

bool feed::take_rows(token id, subscriber& s, std::vector<feed_row>& out) {
  const auto& rows = rows_of(s);
  if (s.credits <= 0 || s.queued || rows.at_end(s.at))
    return false;
  auto* connection = s.connection == 0 ? nullptr : &connections_[s.connection];
  // The first row of a subscriber who wants only new ones marks its start, and cannot wait.
  if (connection != nullptr && !s.only_new &&
      (connection->unacknowledged >= connection_bytes_max ||
       (!connection->waiting.empty() && connection->waiting.front() != id))) {
    connection->waiting.push_back(id);
    s.queued = true;
    return false;
  }
  std::size_t bytes = 0;
  std::size_t counted = out.size();
  const auto before = s.at.last;
  rows.take(*view_, s.at, out, [&] {
    for (; counted < out.size(); ++counted)
      bytes += out[counted].bytes.size() + 16;
    return static_cast<std::int64_t>(bytes) >= s.credits || bytes >= page_bytes_;
  });
  for (; counted < out.size(); ++counted)
    bytes += out[counted].bytes.size() + 16;
  s.credits -= static_cast<std::int64_t>(bytes);
  if (connection != nullptr) {
    s.unacknowledged += bytes;
    connection->unacknowledged += bytes;
  }
  // Without progress, another turn would only spin.
  return s.credits > 0 && !rows.at_end(s.at) && s.at.last.has_value() && s.at.last != before;
}

std::optional<std::string> feed::judge(subscriber& s, const shared_rules& rules) {
  if (s.trusted)
    return std::nullopt;
  if (!rules)
    return "The access rules cannot be read.";
  if (s.judged_at == rules->version())
    return std::nullopt;
  s.judged_at = rules->version();
  return rules->refuse(s.who, s.needs);
}

std::optional<std::string> feed::check_start(subscriber& s) const {
  const auto found = windows_.find(s.service);
  const auto window = found != windows_.end() && !s.only_new ? found->second : std::nullopt;
  s.resumed = s.resumed && window && s.at.from > window->next;
  if (s.resumed && barrier_reached_ >= s.barrier)
    return "The cluster has not reached event " + std::to_string(s.at.from - 1) +
           ", so it was restored or created anew since this watch received it. Read the current state and "
           "watch from there.";
  // Otherwise a subscriber finds gaps in its rows, and may ask for a row again that it has had in full.
  if (window && window->skipped && s.at.from < window->first)
    return "The cluster was restored, and its history begins at " + std::to_string(window->first) +
           ". Read the current state and watch from there.";
  return std::nullopt;
}

void feed::serve_one(token id, subscriber& s, round& to) {
  if (s.opens_by)
    return;
  const auto end = [&](errc code, std::string why) {
    to.parts.list.push_back({id, {}, code, payload{std::move(why)}});
    to.ended.push_back(id);
  };
  if (auto why = judge(s, view_rules_))
    return end(errc::forbidden, std::move(*why));
  feed_part part{id, {}, errc::ok, {}};
  if (auto why = check_start(s)) {
    // Over HTTP, `compacted` is always the last event of a stream, and never a status.
    if (!s.told)
      to.parts.list.push_back(std::move(part));
    return end(errc::compacted, std::move(*why));
  }
  const auto& rows = rows_of(s);
  // The first rows of an empty history are then taken from memory, where compaction cannot erase them.
  if (const auto& window = windows_[s.service];
      wants_backlog_ && !s.at.last && rows.newest().empty() && window && s.at.from <= window->next)
    s.at.last = "";
  if (s.only_new) {
    // The last one that there is says where it begins.
    part.begins_before = !rows.newest().empty();
    s.at.from = UINT64_MAX;
    if (!part.begins_before)
      s.at.last = "";
  }
  to.more = take_rows(id, s, part.rows) || to.more;
  s.only_new = false;
  part.window = windows_[s.service];
  const auto first = part.window ? part.window->first : 0;
  const auto compacted = first != s.first_told && s.connection == 0 && rows.at_end(s.at);
  if (part.rows.empty() && s.told && !compacted)
    return;
  s.told = true;
  s.first_told = first;
  to.parts.list.push_back(std::move(part));
}

void feed::serve(out& o) {
  if (!view_)
    return;
  round all;
  for (auto& [id, s] : subscribers_)
    serve_one(id, s, all);
  finish(std::move(all), o);
}

void feed::finish(round&& done, out& o) {
  while (!done.ended.empty() || !acknowledged_.empty()) {
    for (const auto id : std::exchange(done.ended, {}))
      if (auto gone = subscribers_.extract(id))
        acknowledge(gone.mapped(), SIZE_MAX);
    for (const auto number : std::exchange(acknowledged_, {})) {
      auto& connection = connections_.at(number);
      for (; !connection.waiting.empty() && connection.unacknowledged < connection_bytes_max;
           connection.waiting.pop_front())
        if (const auto next = subscribers_.find(connection.waiting.front()); next != subscribers_.end()) {
          next->second.queued = false;
          serve_one(next->first, next->second, done);
        }
      if (connection.unacknowledged == 0)
        connections_.erase(number);
    }
  }
  if (!done.parts.list.empty())
    o.send_now(self_, std::move(done.parts));
  if (done.more)
    o.set_timer(go_on, duration{0});
  if (subscribers_.empty())
    forget_rows();
}

void feed::verify() const {
  for (const auto& [service, rows] : events_)
    rows.verify();
  for (const auto& [id, s] : subscribers_)
    if (s.filtered_rows)
      s.filtered_rows->verify();
  ENSURE(!subscribers_.empty() || !view_, "feed: it keeps rows for nobody");
  for (const auto& [number, connection] : connections_)
    ENSURE(connection.waiting.empty() || connection.unacknowledged >= connection_bytes_max,
           "feed: subscribers wait for a connection that has room");
}

}  // namespace quorate
