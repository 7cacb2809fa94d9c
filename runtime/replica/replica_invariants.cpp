// SPDX-License-Identifier: BSD-3-Clause
// What holds of a replica's state between two calls.
#include "actors/ensure.hpp"
#include "runtime/replica/replica.hpp"

namespace quorate {

void replica::verify() const {
  const auto who = [&] { return "replica " + text(setup_.self) + ": "; };
  const auto at = [](log_index index) { return std::to_string(index.value); };
  log_.verify();
  reads_.verify();
  ENSURE(log_.next() == next(),
         who() + "has applied up to index " + at(next()) + ", its log ends at " + at(log_.next()));

  ENSURE(running_ || (deferred_.empty() && deferred_bytes_ == 0 && !drops_deliveries_),
         who() + "has deferred messages, and no batch is running");
  waiting_.verify(
      [&](const command_id& id) { return !running_ && idle_executor().open_sessions().find(id) != nullptr; });
  ENSURE(!quarantine_.active() || (waiting_.size() == 0 && reads_.empty()),
         who() + "is in quarantine, and somebody waits for it");

  const auto durable = peers_.durable_of(setup_.self);
  // What was told as durable is: a mark that was saved stands behind it.
  ENSURE(durable <= marked_ && told_ <= marked_ && marked_ <= next(),
         who() + "has applied up to index " + at(next()) + ", saved up to " + at(marked_) + ", and told " +
             at(told_) + " as applied, " + at(durable) + " as durable");
  ENSURE(forgotten_ <= next(), who() + "has let go of what it has not applied");
  // What is not in the log any more must not be lost with the memory. (Below a forced epoch the journal has it still.)
  ENSURE(forced_ || log_.first() <= setup_.state->flushed().value_or(log_index{0}),
         who() + "its log begins at index " + at(log_.first()) + ", behind what its store has flushed");
  ENSURE(peers_.durable().size() == roster_.members.size() && !peers_.quarantined().contains(setup_.self),
         who() + "counts nodes that are no members");
  ENSURE(withdrawing_.empty() || withdrawing_.rbegin()->first.value <= questions_,
         who() + "a question was never asked");
  quarantine_.verify();
  // Fetched entries may span several epochs, of which only the last begins.
  if (takes_reads())
    epochs_.verify(newest());
}

}  // namespace quorate
