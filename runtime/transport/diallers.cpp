// SPDX-License-Identifier: BSD-3-Clause
// Runs the attempts of the dial schedule, each on a thread that ends with it.
#include "runtime/transport/dial.hpp"
#include "runtime/transport/peer_handshake.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <system_error>

namespace quorate {

namespace {

constexpr std::chrono::milliseconds hello_answer_timeout{1'000};
constexpr std::chrono::milliseconds closed_check_every{20};

}  // namespace

void transport::shared::update_peers() {
  for (const auto& peer : setup.others) {
    const auto dials_first = setup.self.name < peer.name || !setup.join.empty();
    schedule.set_peer(peer.id, {peer.policy, dials_first, !peer.host.empty(), peer.votes});
    setup.links->know(peer.id).set_on_demand(!stopping && peer.policy != connection_policy::mesh);
  }
}

void transport::shared::dial_due() {
  if (!started || stopping)
    return;
  for (auto one = diallers.begin(); one != diallers.end();) {
    if (one->done)
      one->thread.join();
    one = one->done ? diallers.erase(one) : std::next(one);
  }
  const auto now = dial_schedule::clock::now();
  for (const auto& attempt : schedule.take_due(now)) {
    const auto& peer = *std::ranges::find(setup.others, attempt.node, &transport_peer::id);
    auto& own = diallers.emplace_back();
    try {
      own.thread = std::thread{[this, peer, attempt, &own] { run_attempt(peer, attempt.number, own); }};
    } catch (const std::system_error& e) {
      diallers.pop_back();
      const auto reason = std::string{"this node cannot start a thread: "} + e.what();
      if (const auto line = schedule.finish(peer.id, peer.name, reason, now))
        setup.log(severity::warning, *line);
    }
  }
}

std::string transport::shared::dial(const transport_peer& peer, std::uint64_t attempt) {
  const auto other_address = attempt % 2 == 1 && !peer.other_host.empty();
  const auto dialled = dial_peer(system, *guard, other_address ? peer.other_host : peer.host,
                                 other_address ? peer.other_port : peer.port,
                                 setup.streams_to ? setup.streams_to(peer.name, attempt) : nullptr);
  if (const auto* failed = std::get_if<failure>(&dialled))
    return failed->message;
  const auto& theirs = std::get<caf::strong_actor_ptr>(dialled);
  caf::anon_send(handshake, peer_dialled{peer.id, theirs});
  // A stale handle, of a connection that CAF does not yet know to be dead, never answers.
  const auto deadline = dial_schedule::clock::now() + hello_answer_timeout;
  std::unique_lock lock{mutex};
  while (!stopping && !connected.contains(peer.id) && dial_schedule::clock::now() < deadline &&
         !theirs->get()->getf(caf::abstract_actor::is_terminated_flag))
    changed.wait_for(lock, closed_check_every);
  return "it accepts connections but did not answer the hello; its log has the reason";
}

void transport::shared::run_attempt(const transport_peer& peer, std::uint64_t attempt, dialler& own) {
  const auto reason = dial(peer, attempt);
  std::unique_lock lock{mutex};
  if (const auto line = schedule.finish(peer.id, peer.name, reason, dial_schedule::clock::now());
      line && !stopping) {
    lock.unlock();
    setup.log(severity::warning, *line);
    lock.lock();
  }
  dial_due();
  own.done = true;
}

}  // namespace quorate
