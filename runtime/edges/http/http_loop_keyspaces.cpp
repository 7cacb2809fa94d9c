// SPDX-License-Identifier: BSD-3-Clause
// The part of the HTTP event loop that changes, looks up and scans keyspaces.
#include "actors/bytes.hpp"
#include "runtime/edges/http/http_loop.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

std::optional<errc> http_loop::update_keyspaces(guarded_routes::update_keyspaces how,
                                                std::function<void(errc)> done) {
  if (backend_.data == nullptr)
    return errc::not_founded;
  client_request barrier;
  barrier.kind = request_kind::read;
  barrier.about_keyspaces = true;
  barrier.timeout = how.timeout;
  barrier.wait = how.wait;
  asker from;
  from.next_step = [this, deadline = now_here() + how.timeout,
                    done = std::move(done)](const client_reply& reply) {
    if (reply.code == errc::ok)
      await_shard_map(byte_reader{reply.body.view()}.little<std::uint64_t>(), deadline, done);
    else
      done(reply.code == errc::unknown_outcome ? errc::no_quorum : reply.code);
  };
  const auto verdict = admit(std::move(barrier), std::move(from));
  if (verdict == admission_verdict::admitted)
    return std::nullopt;
  return verdict == admission_verdict::stopping ? errc::shutting_down : errc::overloaded;
}

// The view reaches the gateway through two more roles than the barrier's reply does, so it can be a moment late.
void http_loop::await_shard_map(std::uint64_t version, time_point deadline, std::function<void(errc)> done) {
  if (const auto view = backend_.data->shards(); view && view->map->version() >= version)
    return done(errc::ok);
  if (now_here() >= deadline)
    return done(errc::no_quorum);
  const auto timer = std::make_shared<asio::steady_timer>(io_, std::chrono::milliseconds{1});
  timer->async_wait([this, timer, version, deadline, done = std::move(done)](socket_error stopped) mutable {
    if (!stopped)
      await_shard_map(version, deadline, std::move(done));
  });
}

admission_verdict http_loop::administer(http_call call, const asker& from) {
  const auto respond = [this, from, change = call.keyspace](const client_reply& reply) {
    auto response = change->answer(reply);
    audit_reply(reply, from, error_code_of(response));
    from.connection->answer(from.slot, std::move(response));
    if (!from.connection->closed())
      from.connection->resume();
  };
  asker step;
  step.next_step = [this, respond](const client_reply& reply) {
    // The change is made even if the view cannot be updated.
    if (reply.code != errc::ok ||
        update_keyspaces({std::chrono::seconds{1}}, [respond, reply](errc) { respond(reply); }))
      respond(reply);
  };
  const auto verdict = admission_.admit_unbatched(call.request, std::move(step));
  if (verdict != admission_verdict::admitted)
    return verdict;
  auto request = call.keyspace->request;
  request.who = std::move(call.request.who);
  request.timeout = call.request.timeout;
  backend_.admin->administer(std::move(request), [this, id = call.request.id](const client_reply& reply) {
    answer({{id, reply.code, reply.body}});
  });
  return verdict;
}

admission_verdict http_loop::read_in_rounds(http_call call, asker from) {
  const auto now = now_here();
  if (from.handed == time_point{})
    from.handed = now;
  from.reads = true;
  auto request = call.request;
  asker step;
  step.next_step = [this, deadline = now + request.timeout, call = std::move(call),
                    from = std::move(from)](const client_reply& reply) {
    if (from.connection->closed())
      return audit_reply(reply, from, to_string(reply.code));
    auto last = reply;
    if (auto query = reply.code == errc::ok ? call.follow_up(reply.body.view()) : std::nullopt) {
      auto next = call;
      next.request.body = std::move(*query);
      next.request.timeout = std::max<duration>(deadline - now_here(), std::chrono::milliseconds{1});
      if (read_in_rounds(std::move(next), from) == admission_verdict::admitted)
        return;
      last = {reply.id, errc::overloaded, {}};
    }
    deliver_one(std::move(last), from);
    from.connection->resume();
  };
  return admit(std::move(request), std::move(step));
}

}  // namespace quorate
