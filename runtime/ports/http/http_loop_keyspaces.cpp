// SPDX-License-Identifier: BSD-3-Clause
// The part of the HTTP event loop that changes, looks up and scans keyspaces.
#include "actors/bytes.hpp"
#include "runtime/ports/http/http_loop.hpp"

#include <utility>

namespace quorate {

std::optional<errc> http_loop::update_keyspaces(guarded_routes::update_keyspaces how,
                                                std::function<void(errc)> done) {
  if (!backend_.data->has_joined())
    return errc::not_founded;
  client_request barrier;
  barrier.kind = request_kind::read;
  barrier.about_keyspaces = true;
  barrier.timeout = how.timeout;
  barrier.wait = how.wait;
  const auto on_reply = [this, deadline = now_here() + how.timeout,
                         done = std::move(done)](const client_reply& reply) {
    if (reply.code == errc::ok)
      await_shard_map(byte_reader{reply.body.view()}.little<std::uint64_t>(), deadline, done);
    else
      done(reply.code == errc::unknown_outcome ? errc::no_quorum : reply.code);
  };
  channel_.submit(std::move(barrier), std::make_unique<reply_callback>(on_reply));
  return std::nullopt;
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

void http_loop::administer(std::shared_ptr<http_connection> from, std::uint64_t slot, http_call call) {
  request_source source{from->address(), text(call.page->methods), std::string{call.page->path}};
  const auto respond = [this, from = std::move(from), slot,
                        change = call.keyspace](const client_reply& reply) {
    from->answer(slot, change->answer(reply));
    touch(from);
  };
  const auto on_reply = [this, respond](const client_reply& reply) {
    // The change is made even if the view cannot be updated.
    if (reply.code != errc::ok ||
        update_keyspaces({std::chrono::seconds{1}}, [respond, reply](errc) { respond(reply); }))
      respond(reply);
  };
  const auto send = [this, change = call.keyspace](const client_request& admitted) {
    const auto done = [this, id = admitted.id](const client_reply& reply) {
      answer({{id, reply.code, reply.body}});
    };
    if (change->run)
      return change->run(admitted.timeout, done);
    auto request = change->request;
    request.who = admitted.who;
    request.timeout = admitted.timeout;
    backend_.admin->administer(std::move(request), done);
  };
  channel_.submit(std::move(call.request), std::make_unique<reply_callback>(on_reply, std::move(source)),
                  {.audited = call.audited, .send = send});
}

}  // namespace quorate
