// SPDX-License-Identifier: BSD-3-Clause
// Durable before visible: holds a role's sends back until its earlier saves are on disk.
#pragma once

#include "actors/journal.hpp"
#include "actors/outbox.hpp"

#include <deque>
#include <utility>

namespace quorate {

/// What runs a role's effects outside of the role: the CAF shell or the simulator.
class effect_driver {
public:
  virtual ~effect_driver() = default;
  /// Hand these to the journal, in order. With `sync`, call `gate::durable(ticket)` once they are durable.
  virtual void write(std::vector<journal_op> ops, bool sync, std::uint64_t ticket) = 0;
  /// Hand over the writes without sync that the driver has been collecting.
  virtual void write_collected() {}
  /// The same, and then call `gate::written` once all writes so far are done. Returns false if they are done already.
  [[nodiscard]] virtual bool await_writes() { return false; }
  virtual void send(send_effect&& effect) = 0;
  virtual void set_timer(const timer_effect& effect) = 0;
  virtual void cancel_timer(const cancel_effect& effect) = 0;
  virtual void read(read_effect&& effect) = 0;
  virtual void note(note_effect&& effect) = 0;
  virtual void measure(const measure_effect& /*effect*/) {}
  virtual void mark(const mark_effect& /*effect*/) {}
  /// Whether anybody wants to know how far batches are.
  [[nodiscard]] virtual bool marks() const { return false; }
};

/// Runs a role's effects in order.
/// Invariant: a held-back send leaves only after every save that the role asked for before it is durable, and
/// after every send of the role before it (`send_now` excepted).
/// It also marks which batches are being saved, and which have been.
class gate {
public:
  explicit gate(const role_address& space) : prefix_(key_prefix_of(space)) {}

  /// Runs everything in `out` and empties it. All saves of one call make one atomic write.
  void run(effects& out, effect_driver& driver);
  /// The write with this ticket, and all before it, are durable.
  void durable(std::uint64_t ticket, effect_driver& driver);
  /// Answers the oldest open `await_writes`.
  void written(effect_driver& driver);
  /// Sends that wait.
  [[nodiscard]] std::size_t held() const { return held_.size(); }

private:
  struct waiting {
    std::uint64_t ticket;
    send_effect effect;
  };

  std::string prefix_;
  std::uint64_t asked_ = 0;    ///< the newest synced write that was asked for
  std::uint64_t durable_ = 0;  ///< the newest one that is done
  std::deque<waiting> held_;
  std::uint64_t writes_awaited_ = 0;
  std::uint64_t writes_done_ = 0;
  std::vector<waiting> unwritten_;                         ///< by the number of their `await_writes`
  std::deque<std::pair<std::uint64_t, batch_id>> saving_;  ///< by ticket: for `effect_driver::mark` alone
};

}  // namespace quorate
