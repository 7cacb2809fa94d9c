// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/gateway/stream_table.hpp"

#include "runtime/auth/access_control.hpp"

namespace quorate {

stream_table::stream_table(edge_id edge, std::size_t streams_max,
                           std::function<void(feed_subscribe)> subscribe,
                           std::function<void(feed_credit)> credit)
    : edge_(edge), shares_(streams_max), subscribe_(std::move(subscribe)), credit_(std::move(credit)) {}

std::optional<token> stream_table::open(feed_subscribe request, sink to) {
  ENSURE(subscribe_ && credit_, "a stream at a node that has none");
  auto share = shares_.take(request.who.name);
  if (!share)
    return std::nullopt;
  const auto id = request.id = request_token(edge_, ++last_number_);
  streams_.emplace(id, stream{std::make_shared<sink>(std::move(to)), request.who, std::move(*share)});
  subscribe_(std::move(request));
  return id;
}

void stream_table::credit(token stream, std::size_t bytes) {
  credit_({stream, bytes, false});
}

void stream_table::close(token stream) {
  if (const auto closed = streams_.extract(stream); closed && !closed.mapped().is_stopped)
    credit_({stream, 0, true});
}

void stream_table::deliver(feed_part part) {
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
    credit_({id, 0, true});
    last.push_back({id, {}, errc::forbidden, payload{"The token of this stream has expired."}});
  }
  return last;
}

}  // namespace quorate
