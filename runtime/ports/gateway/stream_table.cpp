// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/stream_table.hpp"

#include "runtime/ports/auth/access_control.hpp"

namespace quorate {

stream_table::stream_table(edge_id edge, std::size_t streams_max,
                           std::function<void(feed_subscribe)> subscribe,
                           std::function<void(feed_credit)> credit, const access_control& access)
    : edge_(edge), shares_(streams_max), subscribe_(std::move(subscribe)), credit_(std::move(credit)),
      access_(access), shared_({.new_id = [this] { return request_token(edge_, ++last_number_); },
                                .row_overhead = 16,
                                .may_read =
                                    [this](const feed_subscribe& request) {
                                      const auto rules = access_.rules();
                                      return !rules || !rules->refuse(request.who, request.needs);
                                    }}) {}

std::optional<token> stream_table::open(feed_subscribe request, sink to) {
  ENSURE(subscribe_ && credit_, "a stream at a node that has none");
  auto share = shares_.take(request.who.name);
  if (!share)
    return std::nullopt;
  const auto id = request.id = request_token(edge_, ++last_number_);
  streams_.emplace(id, stream{std::make_shared<sink>(std::move(to)), request.who, std::move(*share)});
  if (request.only_key.outline == nullptr) {
    subscribe_(std::move(request));
  } else {
    shared_.open(std::move(request));
    carry_out_shared();
  }
  return id;
}

void stream_table::send(const feed_credit& credit) {
  if (shared_.credit(credit))
    carry_out_shared();
  else
    credit_(credit);
}

void stream_table::carry_out_shared() {
  auto todo = shared_.take_effects();
  for (auto& order : todo.orders)
    if (auto* request = std::get_if<feed_subscribe>(&order))
      subscribe_(std::move(*request));
    else
      credit_(std::get<feed_credit>(order));
  for (auto& part : todo.parts)
    pass_to_sink(std::move(part));
}

void stream_table::tick(time_point now, bool is_closing) {
  if (const auto rules = access_.rules();
      rules && std::exchange(rules_version_, rules->version()) != rules->version())
    shared_.check_permissions();
  shared_.tick(now);
  if (is_closing)
    shared_.refresh_all();
  carry_out_shared();
}

void stream_table::credit(token stream, std::size_t bytes) {
  send({stream, bytes, false});
}

void stream_table::close(token stream) {
  if (const auto closed = streams_.extract(stream); closed && !closed.mapped().is_stopped)
    send({stream, 0, true});
}

void stream_table::deliver(feed_part part) {
  if (shared_.take(part))
    carry_out_shared();
  else
    pass_to_sink(std::move(part));
}

void stream_table::pass_to_sink(feed_part part) {
  if (const auto found = streams_.find(part.id); found != streams_.end()) {
    const auto to = found->second.to;  // it may close the stream
    (*to)(std::move(part));
  }
}

std::vector<feed_part> stream_table::expire(const access_control& access) {
  std::vector<feed_part> last;
  for (auto& [id, open] : streams_) {
    if (open.is_stopped || !access.has_expired(open.who))
      continue;
    open.is_stopped = true;
    send({id, 0, true});
    last.push_back({id, {}, errc::forbidden, payload{"The token of this stream has expired."}});
  }
  return last;
}

}  // namespace quorate
