// SPDX-License-Identifier: BSD-3-Clause
// Carries messages between a leader and a follower through a third member.
#pragma once

#include "protocols/raft/ports.hpp"

#include <map>
#include <utility>

namespace quorate::raft {

/// The feature level from which all members understand `Relayed`.
inline constexpr std::uint32_t relay_level = 5;

/// The members that this one reaches through another, because the direct link is broken. A detour only delays
/// and reorders messages, which Raft tolerates on any link.
class detours {
public:
  explicit detours(node_id self) : self_(self) {}

  /// The member that relays to this one; 0 if the direct link is used.
  [[nodiscard]] node_id via(node_id to) const {
    const auto found = relays_.find(to);
    return found == relays_.end() ? node_id{} : found->second;
  }
  /// The member that messages to this one are handed to.
  [[nodiscard]] node_id first_hop(node_id to) const { return via(to) == node_id{} ? to : via(to); }
  /// A `relay` of 0 ends the detour.
  void set(node_id to, node_id relay) {
    if (relay == node_id{})
      relays_.erase(to);
    else
      relays_[to] = relay;
  }
  void clear() { relays_.clear(); }

  /// Like `o.send_now`, on the current route.
  template <class M, class Out>
  void send_now(node_id to, M msg, Out& o) const {
    if (const auto relay = via(to); relay != node_id{})
      o.send_now(relay, wrap(to, std::move(msg)));
    else
      o.send_now(to, std::move(msg));
  }
  /// Like `o.send`, on the current route.
  template <class M, class Out>
  void send(node_id to, M msg, Out& o) const {
    if (const auto relay = via(to); relay != node_id{})
      o.send(relay, wrap(to, std::move(msg)));
    else
      o.send(to, std::move(msg));
  }

  template <class M>
  [[nodiscard]] with_payload<Relayed> wrap(node_id to, M msg) const {
    with_payload<Relayed> envelope;
    envelope.head.set_from(self_.value);
    envelope.head.set_to(to.value);
    put(std::move(msg), envelope);
    return envelope;
  }

private:
  using envelope_type = with_payload<Relayed>;

  static void put(with_payload<Append> msg, envelope_type& into) {
    *into.head.mutable_append() = std::move(msg.head);
    into.body = std::move(msg.body);
  }
  static void put(with_payload<Forward> msg, envelope_type& into) {
    *into.head.mutable_forward() = std::move(msg.head);
    into.body = std::move(msg.body);
  }
  static void put(Appended msg, envelope_type& into) { *into.head.mutable_appended() = std::move(msg); }
  static void put(Refused msg, envelope_type& into) { *into.head.mutable_refused() = std::move(msg); }
  static void put(Heartbeat msg, envelope_type& into) { *into.head.mutable_heartbeat() = std::move(msg); }
  static void put(Heard msg, envelope_type& into) { *into.head.mutable_heard() = std::move(msg); }
  static void put(Placed msg, envelope_type& into) { *into.head.mutable_placed() = std::move(msg); }
  static void put(ReadIndex msg, envelope_type& into) { *into.head.mutable_read_index() = std::move(msg); }
  static void put(ReadAt msg, envelope_type& into) { *into.head.mutable_read_at() = std::move(msg); }
  static void put(Forgotten msg, envelope_type& into) { *into.head.mutable_forgotten() = std::move(msg); }

  node_id self_;
  std::map<node_id, node_id> relays_;
};

}  // namespace quorate::raft
