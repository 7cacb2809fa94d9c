// SPDX-License-Identifier: BSD-3-Clause
// The event streams of external clients, limited to the keys that their users may read.
#include "runtime/messages/stored_texts.hpp"
#include "runtime/ports/native/client_responses.hpp"
#include "runtime/ports/native/client_service.hpp"

#include <algorithm>

namespace quorate {

using namespace client_responses;

namespace {

constexpr std::size_t streams_max = 10'000;                           // of one client
constexpr std::uint64_t stream_credits_max = std::uint64_t{1} << 20;  // at the beginning
/// Given back at once: a page, and a row that may be much longer.
constexpr std::uint64_t more_credits_max = std::uint64_t{64} << 20;
constexpr std::chrono::seconds token_use_interval{2};

}  // namespace

void client_service::on(client_follow& msg) {
  const auto known = clients_.find(msg.client);
  if (known == clients_.end())
    return;
  auto& c = known->second;
  const auto feed = setup_.links->own().find(lasting_role(role_kind::feed));
  const auto open = c.streams.find(msg.id);
  if (msg.what != client_follow::step::begin) {
    if (open == c.streams.end())
      return;
    const auto over = !guard_for(c, "watch").admit(required_right::user);
    const auto stop = over || msg.what == client_follow::step::stop;
    if (over)
      enqueue(self_, c.answerer,
              client_rows{{{msg.id,
                            {},
                            errc::forbidden,
                            payload{"The user or token is no longer valid; authenticate again."}}}});
    if (feed)
      enqueue(
          self_, feed, setup_.own,
          feed_credit{open->second, static_cast<std::size_t>(std::min(msg.credits, more_credits_max)), stop});
    if (stop) {
      streams_.erase(open->second);
      c.streams.erase(open);
    }
    return;
  }
  const auto edge = setup_.links->own().find(lasting_role(role_kind::edge));
  if (!feed || !edge || open != c.streams.end() || c.streams.size() >= streams_max) {
    const auto code = feed && edge ? errc::overloaded : errc::not_founded;
    enqueue(self_, c.answerer, client_rows{{{msg.id, {}, code, payload{std::string{to_string(code)}}}}});
    return;
  }
  const auto id = request_token(external_clients, ++query_count_);
  c.streams.emplace(msg.id, id);
  streams_.emplace(id, stream{msg.client, msg});
  if (c.shown_token != 0 && !keeps_tokens_in_use_)
    keep_tokens_in_use();
  auto guard = guard_for(c, "watch");
  if (!guard.admit(required_right::data) || !guard.charge(0)) {
    end_stream(id, code_of(guard.denied()), guard.denied().message);
  } else if (guard.may_read_all(msg.service)) {
    open_stream(id, guard);
  } else {
    // Outdated rules would silently hide the events of a range that was just granted.
    auto query = request_guard::catch_up_query(duration::max());
    query.id = id;
    enqueue(self_, edge, setup_.own, client_requests{{std::move(query)}});
  }
}

void client_service::keep_tokens_in_use() {
  keeps_tokens_in_use_ = false;
  for (const auto& [number, c] : clients_)
    if (c.shown_token != 0 && !c.streams.empty() && !setup_.access->has_expired({{}, 0, c.shown_token}))
      keeps_tokens_in_use_ = true;
  if (keeps_tokens_in_use_)
    self_->run_delayed(token_use_interval, [this] { keep_tokens_in_use(); });
}

void client_service::open_stream(token id, request_guard& guard) {
  auto& opened = streams_.at(id);
  const auto& request = opened.request;
  const auto feed = setup_.links->own().find(lasting_role(role_kind::feed));
  if (!feed)
    return end_stream(id, errc::not_founded, std::string{to_string(errc::not_founded)});
  opened.ranges = guard.stream_ranges(request.service);
  if (!guard.admit(required_right::data, audit_class::read) || !guard.authorize(opened.ranges) ||
      !guard.begin_audit())
    return end_stream(id, code_of(guard.denied()), guard.denied().message);
  if (!guard.may_read_all(request.service))
    opened.redact = setup_.access->setup().redactor(request.service);
  enqueue(self_, feed, setup_.own,
          feed_subscribe{id, request.from,
                         static_cast<std::size_t>(std::min(request.credits, stream_credits_max)),
                         request.service, request.only_new, sender_of(guard), opened.ranges, request.resumed,
                         opened.client});
}

void client_service::end_stream(token id, errc code, std::string why) {
  const auto ended = streams_.extract(id);
  auto& c = clients_.at(ended.mapped().client);
  const auto own = ended.mapped().request.id;
  c.streams.erase(own);
  enqueue(self_, c.answerer, client_rows{{{own, {}, code, payload{std::move(why)}}}});
}

void client_service::restrict_part(stream& to, const client& of, feed_part& part) {
  const auto tell_feed = [&](std::size_t bytes, bool stop) {
    if (const auto feed = setup_.links->own().find(lasting_role(role_kind::feed)))
      enqueue(self_, feed, setup_.own, feed_credit{part.id, bytes, stop});
  };
  // The feed has no clock, so it does not notice that a token expires.
  if (part.code == errc::ok && of.shown_token != 0 && setup_.access->has_expired({{}, 0, of.shown_token})) {
    tell_feed(0, true);
    part = {part.id, {}, errc::forbidden, payload{"The token of this stream has expired."}};
  }
  if (part.code == errc::forbidden && to.delivering) {
    // Clients resubscribe after `forbidden`. If that succeeded with fewer keys, they would miss events
    // without knowing.
    auto guard = guard_for(of, "watch");
    if (guard.admit(required_right::data) && !guard.authorize(to.ranges)) {
      const auto rules = setup_.access->rules();
      if (!rules->refuse(guard.who(), guard.stream_ranges(to.request.service)))
        part = {part.id,
                {},
                errc::invalid_command,
                payload{"The user has lost read permission for some keys; start the watch again."}};
    }
  }
  to.delivering = part.code == errc::ok;
  if (to.redact == nullptr)
    return;
  std::size_t removed = 0;
  for (auto& row : part.rows) {
    auto visible = to.redact(row.bytes.view(), to.ranges);
    removed += row.bytes.size() - std::min(row.bytes.size(), visible.size());
    row.bytes = payload{std::move(visible)};
  }
  // The client returns credit only for the bytes that it receives.
  if (removed > 0)
    tell_feed(removed, false);
}

void client_service::stop_streams(client& of) {
  const auto feed = setup_.links->own().find(lasting_role(role_kind::feed));
  for (const auto& [own, stream] : std::exchange(of.streams, {})) {
    streams_.erase(stream);
    if (feed)
      enqueue(self_, feed, setup_.own, feed_credit{stream, 0, true});
  }
}

void client_service::on(feed_parts& msg) {
  struct part {
    client_rows rows;
    std::size_t bytes = 0;
  };
  std::map<std::uint64_t, part> lists;
  for (auto& p : msg.list) {
    const auto found = streams_.find(p.id);
    if (found == streams_.end())
      continue;
    const auto c = clients_.find(found->second.client);
    restrict_part(found->second, c->second, p);
    const asked to{found->second.client, found->second.request.id};
    p.id = to.id;
    translate_error(p.code, p.why);
    if (p.code != errc::ok) {
      streams_.erase(found);
      c->second.streams.erase(to.id);
    }
    auto& list = lists[to.client];
    for (const auto& row : p.rows)
      list.bytes += row.bytes.size();
    list.rows.list.push_back(std::move(p));
    if (list.bytes > message_bytes_max)
      enqueue(self_, c->second.answerer, std::exchange(list, {}).rows);
  }
  for (auto& [number, list] : lists)
    if (!list.rows.list.empty())
      enqueue(self_, clients_.at(number).answerer, std::move(list.rows));
}

}  // namespace quorate
