// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/feed.hpp"

#include "actors/ensure.hpp"

#include <utility>

namespace quorate {

namespace {

constexpr timer_tag gathered{1};
constexpr timer_tag go_on{2};
constexpr duration gather =
    std::chrono::milliseconds{2};  // batches that are executed within it go out together
constexpr std::size_t kept_bytes = 16u << 20;
constexpr std::size_t page_bytes = 256 * 1024;

}  // namespace

feed::feed(node_id self, std::string machine, const std::vector<event_rows>& events,
           const role_limits& memory, bool users)
    : self_(self), machine_(std::move(machine)), page_bytes_(memory.of("feed.page_bytes", page_bytes)),
      rules_(users) {
  for (const auto& rows : events)
    events_.emplace(rows.service, event_log{rows, memory.of("feed.kept_bytes_max", kept_bytes)});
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
  subscribers_[msg.id] = {.service = msg.service,
                          .at = {msg.from, std::nullopt},
                          .credits = static_cast<std::int64_t>(msg.credits),
                          .only_new = msg.only_new,
                          .who = msg.who,
                          .needs = msg.needs};
  if (!view_ && !watching_) {
    watching_ = true;
    o.send_now(self_, watch_state{});
  }
  serve(o);
}

void feed::on(node_id, const feed_credit& msg, out& o) {
  const auto found = subscribers_.find(msg.id);
  if (found == subscribers_.end())
    return;
  if (!msg.stop) {
    found->second.credits += static_cast<std::int64_t>(msg.bytes);
    serve(o);
    return;
  }
  subscribers_.erase(found);
  if (subscribers_.empty())
    forget_rows();
}

void feed::forget_rows() {
  for (auto& [service, rows] : events_)
    rows.forget();
  view_.reset();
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
  view_ = msg.view;
  at_ = msg.at;
  for (auto& [service, rows] : events_)
    if (first)
      rows.begin_at_end(*view_);
    else
      rows.read_new_rows(*view_);
  o.set_timer(gathered, gather);
  serve(o);
}

void feed::on(timer_tag tag, out& o) {
  if (tag == gathered && !subscribers_.empty() && !watching_) {
    watching_ = true;
    o.send_now(self_, watch_state{at_});
  } else if (tag == go_on) {
    serve(o);
  }
}

bool feed::take_rows(subscriber& s, std::vector<feed_row>& out) const {
  const auto& rows = events_.at(s.service);
  if (s.credits <= 0 || rows.at_end(s.at))
    return false;
  std::size_t bytes = 0;
  std::size_t counted = out.size();
  rows.take(*view_, s.at, out, [&] {
    for (; counted < out.size(); ++counted)
      bytes += out[counted].bytes.size() + 16;
    return static_cast<std::int64_t>(bytes) >= s.credits || bytes >= page_bytes_;
  });
  for (; counted < out.size(); ++counted)
    bytes += out[counted].bytes.size() + 16;
  s.credits -= static_cast<std::int64_t>(bytes);
  return s.credits > 0 && !rows.at_end(s.at) && s.at.last.has_value();
}

void feed::judge(feed_parts& parts) {
  const auto rules = rules_.of(*view_);
  std::vector<token> gone;
  for (auto& [id, s] : subscribers_) {
    if (rules && s.judged_at == rules->version())
      continue;
    auto why = rules ? rules->refuse(s.who, s.needs)
                     : std::optional<std::string>{"The access rules cannot be read."};
    if (!why) {
      s.judged_at = rules->version();
      continue;
    }
    parts.list.push_back({id, {}, errc::forbidden, payload{std::move(*why)}});
    gone.push_back(id);
  }
  for (const auto id : gone)
    subscribers_.erase(id);
}

void feed::serve(out& o) {
  if (!view_)
    return;
  feed_parts parts;
  judge(parts);
  auto more = false;
  for (auto& [id, s] : subscribers_) {
    feed_part part{id, {}, errc::ok, {}};
    if (std::exchange(s.only_new, false)) {
      // The last one that there is says where it begins.
      part.begins_before = !events_.at(s.service).newest().empty();
      s.at.from = UINT64_MAX;
      if (!part.begins_before)
        s.at.last = "";
    }
    more = take_rows(s, part.rows) || more;
    if (!part.rows.empty() || !std::exchange(s.told, true))
      parts.list.push_back(std::move(part));
  }
  if (!parts.list.empty())
    o.send_now(self_, std::move(parts));
  if (more)
    o.set_timer(go_on, duration{0});
  if (subscribers_.empty())
    forget_rows();
}

void feed::verify() const {
  for (const auto& [service, rows] : events_)
    rows.verify();
  ENSURE(!subscribers_.empty() || !view_, "feed: it keeps rows for nobody");
}

}  // namespace quorate
