// SPDX-License-Identifier: BSD-3-Clause
// The senders that wait for a run's responses to their signals.
#pragma once

#include "runtime/framework/host/command_effects.hpp"
#include "runtime/framework/workflows/run_store.hpp"

namespace quorate {

/// Lives for one turn. A response in the signal's own turn is the command's result, and a later one an event or a letter.
/// Invariants: each awaited signal gets exactly one response, at the run's end at the latest. A signal with an ID is known
/// while it is open, while its response is among the last `limits::kept_responses_max`, and then for the lifetime of an idempotency key.
class run_responses {
public:
  run_responses(command_effects& effects, run_store& store) : effects_(effects), store_(store) {}

  /// Throws `effect_refused` if an erased run with this key has had the turn's signal.
  void refuse_retry_to_erased_run();
  /// Whether the run knows the turn's signal already. Throws `effect_refused` if its ID was that of another.
  [[nodiscard]] bool is_retry(const std::string& type);
  /// Notes the turn's signal.
  void open(std::uint64_t arrival, const std::string& type);
  /// Does nothing if that signal has a response.
  void respond(std::uint64_t arrival, const effect_wire::Outcome& outcome);
  /// Whether a client or an actor gets the response to this signal.
  [[nodiscard]] bool has_sender(std::uint64_t arrival) const;
  /// Rejects the open signals at the run's end, or at a restart those that it has received.
  void reject_all(workflow_wire::Status end, std::string_view reason);
  void reject_received();

  /// The encoded Response for the turn's signal. Empty unless it is awaited.
  [[nodiscard]] std::string result();

private:
  /// Empty if the sender has given none.
  [[nodiscard]] std::string own_id();
  [[nodiscard]] std::uint64_t own_digest(const std::string& type) const;
  void reject_open(const std::string& reason, bool spares_waiting);
  void keep(const std::string& id, const effect_wire::Outcome& outcome);
  void keep_only_key(const std::string& id, workflow_wire::KnownSignal known);

  command_effects& effects_;
  run_store& store_;
  std::optional<workflow_wire::Response> own_;
};

}  // namespace quorate
