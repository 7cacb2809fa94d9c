// SPDX-License-Identifier: BSD-3-Clause
// Stands between a replica and the user code that it calls.
#pragma once

#include "actors/command.hpp"
#include "actors/crash_notes.hpp"

#include <functional>

namespace quorate {

class machine_state;

/// While it lives, the constructing thread's calls of user code are noted, and those that have crashed before are refused.
/// Guards nest.
class handler_guard {
public:
  virtual ~handler_guard();
  handler_guard(const handler_guard&) = delete;
  handler_guard& operator=(const handler_guard&) = delete;

  /// This thread's guard, or null.
  [[nodiscard]] static handler_guard* current() noexcept;
  /// Counts the call that this thread is in, if any, as crashed. Async-signal-safe.
  static void mark_crash() noexcept;

  /// Returns a command for the whole state machine that makes only one call. `body` is the place for its bytes.
  using lone_command = std::function<command_view(std::string& body)>;

  /// Before an actor's handler. Returns the error if it must not be called; otherwise `leave` follows. `alone` is needed for the
  /// calls of a batch.
  [[nodiscard]] virtual std::optional<std::string> enter(const guarded_call& call,
                                                         const lone_command& alone) = 0;
  /// Whether this thread executes a probe_request.
  [[nodiscard]] virtual bool is_probe() const { return false; }
  /// `digest` covers the call's writes and its response.
  virtual void leave(const guarded_call& call, std::uint64_t digest);
  /// Within the handler of a workflow: if not null, the run stops with this reason instead of being replayed.
  [[nodiscard]] virtual const std::string* replay_refusal() const { return nullptr; }

  /// Before state_machine::apply. Returns the error if it must not be called for these commands together; otherwise
  /// `leave_machine` follows.
  [[nodiscard]] virtual std::optional<std::string> enter_machine(std::span<const command_view> commands,
                                                                 const machine_state& state);
  void leave_machine() noexcept { slot_.leave_machine(); }
  /// Whether the results have to be counted with `take_bytes`.
  [[nodiscard]] virtual bool limits_bytes() const { return false; }
  /// Returns false, and takes nothing, if the batch's results would become too large.
  [[nodiscard]] virtual bool take_bytes(std::size_t /*bytes*/) { return true; }

protected:
  /// `notes` may be null.
  handler_guard(crash_notes* notes, group_id group, log_index index, crash_notes::slot_use use) noexcept;

  [[nodiscard]] crash_notes::slot& slot() noexcept { return slot_; }

private:
  crash_notes::slot slot_;
  handler_guard* outer_;
};

/// Returns `the message "M" of the actor "A" with the key "K"`, or without an actor, a text for a state machine's own call.
/// Observers see log lines, so those pass no key here; see `key_note`.
[[nodiscard]] std::string describe_call(std::string_view actor, std::string_view message,
                                        std::string_view key);

}  // namespace quorate
