// SPDX-License-Identifier: BSD-3-Clause
// Runs the handlers of replicated actors for clients' commands, timers and messages.
#pragma once

#include "actors/handler_guard.hpp"
#include "runtime/framework/effects/handler_pace.hpp"
#include "runtime/framework/host/actor_meter.hpp"
#include "runtime/framework/host/command_effects.hpp"
#include "runtime/state/machine_view.hpp"

#include <map>
#include <set>

namespace quorate {

class program_schema;

/// Turns a `rejection` and a malformed message into responses. Other exceptions pass.
[[nodiscard]] machine_answer run_handler(const message_handler& handler, const handler_call& call);
[[nodiscard]] machine_answer malformed_envelope();

/// Executes the commands of one batch.
/// Invariant: a handler's rows, timers and messages are written together or not at all. A timer or letter is consumed
/// in the same batch in which its handler runs, whatever that throws. It stays in its place only if a prepared split
/// forbids its handler's writes.
class actor_batch {
public:
  /// `client_time` sums the time of the group's handlers for clients, until it is granted to timers or messages.
  actor_batch(std::span<const replicated_actor> actors, const program_schema& schema, actor_meters& meters,
              const group_location& at, log_index index, machine_state& state, duration& client_time)
      : actors_(actors), schema_(schema), meters_(meters), at_(at), index_(index), state_(state),
        pending_(&state, state.level()), client_time_(client_time) {}

  /// The response to a Tick or Deliver has a TurnReport in `shown`, which is not stored.
  [[nodiscard]] machine_answer execute(const command_view& command);

private:
  struct command_type {
    std::uint32_t enabled = 0;
    std::uint32_t actor_version = 0;
    const message_handler* handler = nullptr;
    const replicated_actor* actor = nullptr;
    bool may_be_elsewhere = false;  ///< the actor belongs to another keyspace, or has been moved
    actor_meter* meter = nullptr;
    bool has_foreign_rows = false;
    bool is_prepared = false;
    bool is_workflow = false;
    message_meter* calls = nullptr;  ///< set with `handler`
  };

  struct work {
    std::size_t rows = 0;
    std::size_t bytes = 0;
    bool has_used_allowance = false;
  };

  /// In a shard, it records the actor's schema if this program has not done so yet.
  [[nodiscard]] command_type describe(std::string_view actor, std::string_view message,
                                      std::uint32_t enabled);
  [[nodiscard]] const command_type& look_up(const actor_envelope& envelope);
  /// `command` is null for a letter.
  [[nodiscard]] machine_answer invoke(const command_type& type, const actor_envelope& envelope,
                                      const command_effects::cause& why, bool is_local,
                                      const command_view* command);
  /// The part of `invoke` that follows the guard's consent.
  [[nodiscard]] machine_answer run_and_commit(const command_type& type, const actor_envelope& envelope,
                                              const command_effects::cause& why, bool is_local);
  /// `error` is for the spans.
  void take_notes(command_effects& effects, const command_type& type, const actor_envelope& envelope,
                  std::uint64_t identity, std::string_view error, duration took);
  [[nodiscard]] machine_answer unknown_command(const actor_envelope& envelope,
                                               const command_type& type) const;
  /// Returns null if this program has no such actor.
  [[nodiscard]] actor_meter* meter_of(const replicated_actor* actor) const;
  /// Fails, and drops the handler's writes, if a prepared split forbids them.
  [[nodiscard]] status commit(const command_type& type);

  [[nodiscard]] machine_answer execute_request(const command_view& command);
  /// Executes a Tick or a Deliver.
  [[nodiscard]] machine_answer run_letters(const effect_wire::Request& request, std::uint64_t time_ms);
  /// Whether the current Tick or Deliver should leave its other letters to the next one.
  [[nodiscard]] bool has_done_enough() const;
  /// Returns whether it has stopped at a limit.
  [[nodiscard]] bool tick(std::uint32_t node, std::uint64_t time_ms);
  [[nodiscard]] effect_wire::Receipt deliver(const effect_wire::Request::Deliver& request,
                                             std::uint64_t time_ms);
  [[nodiscard]] machine_answer consume(const effect_wire::Request::Consume& request, std::uint64_t time_ms);
  [[nodiscard]] effect_wire::Repaired repair(const effect_wire::Repair& request, std::uint64_t time_ms);
  /// Executes the repairs of feature level 10 that do not concern the tables of effects.
  [[nodiscard]] machine_answer change_actor(const effect_wire::Repair& request, std::uint64_t time_ms);
  void acknowledge(const effect_wire::Request& request);
  /// Runs the letter's handler. If that fails, the letter is returned to its sender or kept as a dead letter.
  /// Returns false, and changes nothing, if it must wait for the end of a split.
  [[nodiscard]] bool run_letter(const effect_wire::Letter& letter, std::uint64_t time_ms);
  [[nodiscard]] machine_answer try_letter(const effect_wire::Letter& letter,
                                          const command_effects::cause& why);
  void note_failure(const effect_wire::Letter& letter, std::string_view why);

  std::span<const replicated_actor> actors_;
  const program_schema& schema_;
  actor_meters& meters_;
  lap_timer timer_{meters_.clock};
  const group_location& at_;
  log_index index_;
  machine_state& state_;
  handler_guard* guard_ = handler_guard::current();
  batch_state pending_;  ///< the writes of the current handler
  store_batch writes_;
  bool awaits_split_ = false;  ///< the last `commit` has failed
  duration& client_time_;
  // Of the current Tick or Deliver:
  work work_;
  handler_pace pace_{nullptr};
  std::set<std::string> failures_;

  std::map<std::pair<std::string_view, std::string_view>, command_type> types_;  ///< of clients' commands
};

}  // namespace quorate
