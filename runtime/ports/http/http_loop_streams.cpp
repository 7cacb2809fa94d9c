// SPDX-License-Identifier: BSD-3-Clause
// The part of the HTTP event loop that serves event streams.
#include "runtime/ports/http/http_loop.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t parts_at_once = 256 * 1024;  ///< bytes of event streams, before others have their turn

feed_subscribe subscription_to(const stream_wish& wanted, const principal& who) {
  return {.id = {},
          .from = wanted.from,
          .credits = event_stream::credits_max,
          .service = wanted.service,
          .only_new = wanted.only_new,
          .who = who,
          .needs = wanted.needs,
          .resumed = wanted.resumed,
          .shards = wanted.shards,
          .key = wanted.routing_key,
          .only_key = wanted.only_key};
}

/// After a command, any other error would tell the client that the command was not executed.
http_answer failed_wait(const stream_wait& wanted, std::string_view why, errc code = errc::no_quorum) {
  if (wanted.follows_query && code == errc::forbidden)
    return error_answer(code, why);
  if (wanted.follows_query)
    return error_answer(http_error::no_quorum, "The wait failed; repeat the request. " + std::string{why});
  return error_answer(http_error::unknown_outcome,
                      "The command was executed, but the wait failed; repeat it with its Idempotency-Key. " +
                          std::string{why});
}

}  // namespace

std::optional<http_answer> http_loop::open_stream(const std::shared_ptr<http_connection>& from,
                                                  std::uint64_t slot, http_call call) {
  const auto& wanted = *call.stream;
  auto request = subscription_to(wanted, call.request.who);
  request.fresh = true;
  const auto shard = wanted.shards.keyspace.empty() ? std::nullopt : std::optional{wanted.shards.shard};
  const auto id =
      channel_.streams().open(std::move(request), [this](feed_part part) { pass(std::move(part)); });
  if (!id)
    return error_answer(http_error::too_many_connections,
                        "The node has reached streams_max (" + std::to_string(options_.streams_max) + ")" +
                            (streams_.size() < options_.streams_max ? ", or this user's share of it." : "."));
  auto stream =
      std::make_shared<event_stream>(*id, *call.page, std::move(*call.stream), [this](feed_credit credit) {
        if (!credit.stop)
          return channel_.streams().credit(credit.id, credit.bytes);
        streams_.erase(credit.id);
        channel_.streams().close(credit.id);
      });
  streams_[*id] = {from, slot, std::move(stream), {}, shard};
  return std::nullopt;
}

void http_loop::take_parts(std::vector<feed_part> parts) {
  const auto first = parts_.empty();
  std::ranges::move(parts, std::back_inserter(parts_));
  if (first)
    pass_parts();
}

void http_loop::pass_parts() {
  std::size_t bytes = 0;
  while (!parts_.empty()) {
    // Each stream makes text of its own of what it is sent: others are served in between.
    if (bytes >= parts_at_once) {
      asio::post(io_, [this] { pass_parts(); });
      return;
    }
    // It stays in front until it is passed on: so nobody else begins to.
    auto part = std::move(parts_.front());
    for (const auto& row : part.rows)
      bytes += row.bytes.size();
    channel_.streams().deliver(std::move(part));
    parts_.pop_front();
  }
}

void http_loop::pass(feed_part part) {
  const auto found = streams_.find(part.id);
  if (found == streams_.end())
    return;
  auto& s = found->second;
  const auto connection = s.connection.lock();
  if (s.opening) {
    const auto stream = std::exchange(s.opening, nullptr);
    if (!connection || connection->closed())
      return;  // the stream ends with this
    s.open = stream;
    if (part.code != errc::ok) {
      connection->answer(s.slot, detailed_error_answer(part.code, part.why));
    } else {
      stream->add(std::move(part));
      http_answer answer;
      answer.type = "text/event-stream";
      if (s.shard)
        answer.fields.add(shard_header, std::to_string(*s.shard));
      answer.pieces = [stream](std::string& out) { return stream->next(out); };
      connection->answer(s.slot, std::move(answer));
    }
  } else if (const auto stream = s.open.lock()) {
    stream->add(std::move(part));
  }
  if (connection && !connection->closed())
    connection->resume();
}

void http_loop::open_wait(waiting wait, const principal& who, std::string_view result) {
  if (wait.connection->closed())
    return;
  wait.deadline = wait.connection->begin_wait(wait.slot);
  std::optional<token> id;
  if (auto& stream = wait.wanted->stream; wait.wanted->begin(result, stream))
    id = channel_.streams().open(subscription_to(stream, who),
                                 [this](const feed_part& part) { pass_to_wait(part); });
  if (id) {
    waits_.emplace(*id, std::move(wait));
    return;
  }
  wait.connection->answer(
      wait.slot, failed_wait(*wait.wanted, "The node has reached streams_max, or this user's share of it."));
  touch(wait.connection);
}

void http_loop::pass_to_wait(const feed_part& part) {
  auto& wanted = *waits_.at(part.id).wanted;
  std::size_t taken = 0;
  for (const auto& row : part.rows) {
    if (auto response = wanted.answer(row, wanted.stream))
      return end_wait(part.id, std::move(*response));
    taken += row.bytes.size() + 16;
  }
  if (part.code != errc::ok)
    end_wait(part.id, failed_wait(wanted, part.why.view(), part.code));
  else if (taken > 0)
    channel_.streams().credit(part.id, taken);
}

void http_loop::end_wait(token id, http_answer response) {
  const auto wait = std::move(waits_.extract(id).mapped());
  channel_.streams().close(id);
  if (const auto& group = wait.wanted->stream.shards; !group.keyspace.empty())
    response.fields.add(shard_header, std::to_string(group.shard));
  wait.connection->answer(wait.slot, std::move(response));
  touch(wait.connection);
}

void http_loop::end_overdue_waits(http_connection::clock::time_point now) {
  for (auto next = waits_.begin(); next != waits_.end();) {
    const auto& [id, wait] = *next++;
    if (draining())
      end_wait(id, failed_wait(*wait.wanted, "This node is stopping."));
    else if (now >= wait.deadline || wait.connection->closed())
      end_wait(id, wait.wanted->timed_out(wait.wanted->stream));
  }
}

void http_loop::keep_streams_open(http_connection::clock::time_point now) {
  channel_.streams().tick(now_here(), draining());
  end_overdue_waits(now);
  std::vector<std::shared_ptr<http_connection>> silent;
  for (const auto& [id, s] : streams_)
    if (const auto stream = s.open.lock(); stream && stream->silent(now))
      if (auto connection = s.connection.lock())
        silent.push_back(std::move(connection));
  for (const auto& connection : silent)
    connection->resume();
  if (auto over = channel_.streams().expire(routes_.control()); !over.empty())
    take_parts(std::move(over));
}

}  // namespace quorate
