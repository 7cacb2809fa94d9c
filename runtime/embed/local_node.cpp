// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/embed/local_node.hpp"

#include <caf/action.hpp>

namespace quorate {

std::shared_ptr<node_host> local_cluster::site::running_host() {
  const std::lock_guard lock{mutex};
  return host;
}

void local_cluster::site::reply(std::vector<client_reply> replies) {
  for (auto& r : replies) {
    std::unique_lock lock{mutex};
    const auto found = waiting.extract(r.id);
    lock.unlock();
    if (found)
      found.mapped()(std::move(r));
  }
}

void local_cluster::site::submit(client_request request, answer done) {
  std::unique_lock lock{mutex};
  const auto running = host;
  if (!running) {
    lock.unlock();
    done({request.id, errc::shutting_down, payload{"this node is down"}});
    return;
  }
  request.id = token{++tokens};
  waiting[request.id] = std::move(done);
  lock.unlock();
  std::vector<client_request> list;
  list.push_back(std::move(request));
  running->submit(std::move(list));
}

void local_cluster::site::submit_once_created(caf::actor_clock& clock, const client_request& request,
                                              answer done) {
  constexpr duration pause = std::chrono::milliseconds{10};
  submit(request, [weak = weak_from_this(), &clock, request, pause, done = std::move(done),
                   deadline = clock.now() + request.timeout](client_reply first) {
    const auto self = weak.lock();
    const auto left = std::chrono::duration_cast<duration>(deadline - clock.now()) - pause;
    if (!self || left < pause || (first.code != errc::not_founded && first.code != errc::no_such_keyspace)) {
      done(std::move(first));
      return;
    }
    auto again = request;
    again.timeout = left;
    // It stays in `waiting` during the pause, so that a crash answers it.
    std::unique_lock lock{self->mutex};
    if (!self->host) {
      lock.unlock();
      done(std::move(first));
      return;
    }
    const token paused{++self->tokens};
    self->waiting[paused] = done;
    lock.unlock();
    clock.schedule(clock.now() + pause, caf::make_action([weak, &clock, paused, again = std::move(again)] {
                     const auto node = weak.lock();
                     if (!node)
                       return;
                     std::unique_lock held{node->mutex};
                     const auto found = node->waiting.extract(paused);
                     held.unlock();
                     if (found)
                       node->submit_once_created(clock, again, std::move(found.mapped()));
                   }));
  });
}

}  // namespace quorate
