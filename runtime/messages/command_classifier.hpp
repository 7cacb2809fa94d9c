// SPDX-License-Identifier: BSD-3-Clause
// Decides which commands are accepted: valid ones, and only some during overload or while the disks are full.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/messages/admission.hpp"

namespace quorate {

class admission_hooks;

/// Whether a command is admitted during overload: all but clients' commands for the state machine, and of these the ones that
/// renew or revoke a lease. `machine` may be null.
[[nodiscard]] bool is_exempt_from_overload(const state_machine* machine, const command_view& c);

/// Returns state_machine::frees_space, or false if that throws. `machine` may be null.
[[nodiscard]] bool is_freeing(const state_machine* machine, const command_view& c);

/// The kind of command that a write becomes.
[[nodiscard]] command_kind command_kind_of(const client_request& request);

/// Applies an `admission` to the commands of any client port. Sessions, access changes and reconfigurations always use the
/// second reserve; the state machine classifies its own commands. `verdict` examines commands only if it may refuse them.
class command_classifier {
public:
  /// `make_machine` is called at most once, when the first command has to be examined. If it is null, all commands for the
  /// state machine count as growing.
  explicit command_classifier(machine_factory make_machine = {}) : make_machine_(std::move(make_machine)) {}

  /// Returns ok, no_quorum, overloaded or disk_full. \pre `request` is a write
  [[nodiscard]] errc verdict(const admission& may, const client_request& request);
  /// The same for a command of a client that retries by itself, and therefore never waits for a majority.
  /// A lagging node returns overloaded, so that the client uses another one.
  [[nodiscard]] errc verdict(const admission& may, const command& c);

  /// Why the state machine would refuse the command in every state. See admission_hooks::check_on_arrival.
  /// \pre `request` is a write
  [[nodiscard]] status check(const client_request& request);
  [[nodiscard]] status check(const command& c);

private:
  [[nodiscard]] const state_machine* machine();
  [[nodiscard]] status fault_of(const command_view& c);
  [[nodiscard]] command_class class_of(const command_view& c);

  machine_factory make_machine_;
  std::shared_ptr<const state_machine> machine_;
  const admission_hooks* hooks_ = nullptr;  ///< of `machine_`
};

}  // namespace quorate
