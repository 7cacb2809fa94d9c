// SPDX-License-Identifier: BSD-3-Clause
// A protocol of one class: a row of slots, each decided by ballots.
#pragma once

#include "ports.hpp"

#include <quorate/plugins.hpp>

#include <array>
#include <map>
#include <optional>

namespace afternoon {

using slot = std::uint64_t;

/// Sees to the lowest slot that it has not delivered, one at a time: with its own commands, or because others are ahead.
/// Invariant: in no slot a promise or a vote is given below a ballot that was promised or voted for there before.
/// Durability: a promise, a vote and the floor are saved before anybody hears of them.
/// Source: L. Lamport, "Paxos Made Simple" (2001), section 2.2, one instance a slot.
class member {
public:
  using out =
      quorate::outbox<Prepare, with_payload<Promise>, with_payload<Accept>, Accepted, Refused,
                      with_payload<Chosen>, Forgotten, Ask, Tell, quorate::proposal_withdrawn,
                      quorate::stepped_aside, quorate::delivered, quorate::reached, quorate::fell_behind>;
  using handles = quorate::messages<Prepare, with_payload<Promise>, with_payload<Accept>, Accepted, Refused,
                                    with_payload<Chosen>, Forgotten, Ask, Tell, quorate::propose,
                                    quorate::withdraw_proposal, quorate::step_aside, quorate::barrier,
                                    quorate::fast_forward, quorate::forget>;
  static constexpr auto kind = quorate::role_kind::acceptor;
  static constexpr std::array also = {quorate::role_kind::proposer, quorate::role_kind::learner};

  explicit member(const quorate::protocol_context& context);

  void recover(const quorate::journal_view& saved);
  void start(out& o);

  void on(quorate::node_id from, const Prepare& msg, out& o);
  void on(quorate::node_id from, const with_payload<Promise>& msg, out& o);
  void on(quorate::node_id from, const with_payload<Accept>& msg, out& o);
  void on(quorate::node_id from, const Accepted& msg, out& o);
  void on(quorate::node_id from, const Refused& msg, out& o);
  void on(quorate::node_id from, const with_payload<Chosen>& msg, out& o);
  void on(quorate::node_id from, const Forgotten& msg, out& o);
  void on(quorate::node_id from, const Ask& msg, out& o);
  void on(quorate::node_id from, const Tell& msg, out& o);

  void on(quorate::node_id from, const quorate::propose& msg, out& o);
  void on(quorate::node_id from, const quorate::withdraw_proposal& msg, out& o);
  void on(quorate::node_id from, const quorate::step_aside& msg, out& o);
  void on(quorate::node_id from, const quorate::barrier& msg, out& o);
  void on(quorate::node_id from, const quorate::fast_forward& msg, out& o);
  void on(quorate::node_id from, const quorate::forget& msg, out& o);
  void on(quorate::timer_tag tag, out& o);

private:
  /// What this member has promised and voted for in a slot.
  struct record {
    quorate::ballot promised;
    quorate::ballot voted;  ///< the zero ballot: no vote
    quorate::batch what;    ///< the vote's
    bool decided = false;   ///< `what` was chosen
  };
  /// Its own ballot for the slot that is next.
  struct attempt {
    quorate::ballot at;
    bool voting = false;        ///< a majority has promised
    quorate::vote_count heard;  ///< promises, or votes
    quorate::ballot best;       ///< the highest vote among the promises
    quorate::batch what;        ///< that one's, then what all are to vote for
  };

  [[nodiscard]] bool wanted() const;
  void see_to_next(out& o);
  void wait(quorate::duration least, quorate::duration most, out& o);
  void begin(out& o);
  [[nodiscard]] quorate::batch own_batch();
  void turn_to(slot s);
  void deliver(out& o);
  void ask(std::uint64_t number, const std::vector<quorate::node_id>& whom, out& o);
  /// Whether a message with this ballot counts; else the sender hears why not.
  [[nodiscard]] bool counts(quorate::node_id from, slot s, const quorate::ballot& at, out& o);
  void save(slot s, out& o) const;

  quorate::node_id self_;
  quorate::boot_id boot_;
  std::vector<quorate::node_id> members_;
  std::size_t place_ = 0;  ///< our own among them
  quorate::majority quorum_;
  quorate::duration patience_ = std::chrono::milliseconds{20};

  slot floor_ = 0;  ///< all up to here is forgotten
  std::map<slot, record> slots_;

  slot next_;         ///< the lowest that is not delivered
  slot highest_ = 0;  ///< somebody has voted there
  std::uint64_t generation_ = 0;
  std::optional<attempt> attempt_;
  bool waits_ = false;                  ///< to see to the next slot
  std::uint32_t tries_ = 0;             ///< in this slot
  quorate::ballot in_the_way_;          ///< the highest that we have been refused for
  std::vector<quorate::queued> tried_;  ///< our commands that others were asked to vote for in this slot
  quorate::batch own_;                  ///< what holds these
  quorate::command_queue queue_;
  std::uint64_t batches_;
  quorate::open_barriers barriers_;
};

/// `patience_ms`, milliseconds, 5 to 10000, default 20: how long others may take for a slot before a member tries it itself.
/// Names the option that is unknown or out of range.
[[nodiscard]] quorate::status read_options(const std::map<std::string, std::string>& from,
                                           quorate::duration& patience);

}  // namespace afternoon
