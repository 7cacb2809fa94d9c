// SPDX-License-Identifier: BSD-3-Clause
// Which role each message of `raft` is for, and the short forms that its parts share. One class serves all three roles.
#pragma once

#include "actors/command.hpp"
#include "actors/ensure.hpp"
#include "protocols/ports.hpp"
#include "protocols/raft/raft.pb.h"
#include "protocols/wire.hpp"

namespace quorate::raft {

/// What its members send to one another, and its roles within a node.
using ports = message_ports<
    port<role_kind::acceptor, RequestVote, with_payload<Append>, Heartbeat, TimeoutNow,
         with_payload<Relayed>>,
    port<role_kind::proposer, Vote, Appended, Refused, Heard, with_payload<Forward>, Placed, ReadIndex>,
    port<role_kind::learner, ReadAt, Forgotten>>;
template <class M>
ports ports_of(messages<M>);
using wire_messages = ports::all;

/// A stretch of time with at most one leader, 1, 2, …. Section 5.1.
using term = std::uint64_t;
/// Where an entry stands in the log, 1, 2, …; 0 is before all. The replica's index is another one.
using place = std::uint64_t;

/// An entry's place, and the term in which a leader put it there: no two entries share both. Section 5.3.
struct position {
  place at = 0;
  term of = 0;
  friend bool operator==(const position&, const position&) = default;
};

/// Whether a log that ends here holds all that one that ends there may have committed. Section 5.4.1.
[[nodiscard]] inline bool up_to_date(const position& last, const position& with) {
  return last.of != with.of ? last.of > with.of : last.at >= with.at;
}

// A cursor holds both, so that a member that was brought up in another way knows the term of its last entry.
inline constexpr unsigned place_bits = 40;
inline constexpr place places_end = place{1} << place_bits;
inline constexpr term terms_end = term{1} << (64 - place_bits);

[[nodiscard]] inline cursor cursor_of(const position& p) {
  ENSURE(p.at < places_end && p.of < terms_end, "raft: a place or a term is too large for a cursor");
  return cursor{p.of << place_bits | p.at};
}
[[nodiscard]] inline position position_of(cursor c) {
  return {c.value & (places_end - 1), c.value >> place_bits};
}

[[nodiscard]] inline position from_wire(const Position& p) {
  return {p.place(), p.term()};
}
inline void to_wire(const position& p, Position* out) {
  out->set_place(p.at);
  out->set_term(p.of);
}

}  // namespace quorate::raft
