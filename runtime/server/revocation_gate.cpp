// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/revocation_gate.hpp"

#include "runtime/ports/auth/request_guard.hpp"

namespace quorate {

namespace {

constexpr duration gate_poll_interval = std::chrono::milliseconds{10};
constexpr duration gate_idle_pause = std::chrono::hours{24};

client_reply interrupted_revocation(token id) {
  return {id, errc::unknown_outcome,
          payload{"the change was executed, but this node is stopping before all nodes have confirmed it"}};
}

}  // namespace

revocation_gate::revocation_gate(parts node, std::shared_ptr<job_thread> thread)
    : node_(std::move(node)),
      job_(std::move(thread), gate_idle_pause, [this](const std::stop_token&) { return release_due(); }) {}

void revocation_gate::note(const client_request& change) {
  if (!node_.is_revocation(change))
    return;
  const std::lock_guard lock{mutex_};
  awaited_.insert(change.id);
  awaits_any_ = true;
}

reply_router::sink revocation_gate::guard(reply_router::sink port) {
  return [this, port = std::move(port)](std::vector<client_reply> replies) {
    if (awaits_any_)
      std::erase_if(replies, [&](const client_reply& reply) {
        std::unique_lock lock{mutex_};
        const auto is_held = awaited_.erase(reply.id) > 0 && reply.code == errc::ok;
        awaits_any_ = !awaited_.empty();
        lock.unlock();
        if (is_held)
          hold(reply, port);
        return is_held;
      });
    if (!replies.empty())
      port(std::move(replies));
  };
}

void revocation_gate::hold(client_reply reply, const reply_router::sink& port) {
  // Another member may have executed the change, so this node's rules need not have it yet.
  auto query = request_guard::catch_up_query(node_.rules_valid_for);
  std::unique_lock lock{mutex_};
  if (is_stopped_) {
    lock.unlock();
    return port({interrupted_revocation(reply.id)});
  }
  query.id = request_token(edge, ++queries_);
  held_.emplace(query.id, held_reply{std::move(reply), port, clock::now() + node_.rules_valid_for});
  lock.unlock();
  node_.submit(std::move(query));
  job_.run_soon();
}

void revocation_gate::deliver(const std::vector<client_reply>& replies) {
  const auto last = node_.last_change();
  const std::lock_guard lock{mutex_};
  for (const auto& reply : replies)
    if (const auto found = held_.find(reply.id); found != held_.end() && reply.code == errc::ok) {
      found->second.index = last.index;
      // So a client's retry does not begin the wait again.
      found->second.until = std::min<clock::time_point>(found->second.until, last.at + node_.rules_valid_for);
    }
}

duration revocation_gate::release_due() {
  const std::lock_guard releasing{releasing_};
  std::unique_lock lock{mutex_};
  if (held_.empty())
    return gate_idle_pause;
  lock.unlock();
  const auto next = node_.next_everywhere();
  std::vector<held_reply> due;
  lock.lock();
  std::erase_if(held_, [&](const auto& one) {
    const auto is_due = one.second.index < next || clock::now() >= one.second.until;
    if (is_due)
      due.push_back(one.second);
    return is_due;
  });
  lock.unlock();
  for (auto& one : due)
    one.port({std::move(one.reply)});
  return gate_poll_interval;
}

void revocation_gate::stop() {
  const std::lock_guard releasing{releasing_};
  std::unique_lock lock{mutex_};
  is_stopped_ = true;
  const auto waiting = std::exchange(held_, {});
  lock.unlock();
  for (const auto& [query, one] : waiting)
    one.port({interrupted_revocation(one.reply.id)});
}

}  // namespace quorate
