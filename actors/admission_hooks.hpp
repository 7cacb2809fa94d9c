// SPDX-License-Identifier: BSD-3-Clause
// Optional hooks with which a state machine takes part in admitting, authorizing and auditing requests.
#pragma once

#include "actors/state_machine.hpp"

namespace quorate {

/// What a command affects beyond the keys that it names, for the audit log.
struct audit_subject {
  std::string name = {};               ///< such as "lease 7"; may be empty
  std::vector<access_need> keys = {};  ///< as the receiving node knows them; may be only the first ones
};

/// A second base class for a `state_machine`. Its functions are called from any thread.
class admission_hooks {
public:
  /// Whether the sender of a request has all of these permissions.
  using permission_test = std::function<bool(std::vector<access_need>)>;

  virtual ~admission_hooks() = default;

  /// The hooks of `machine`, or the defaults if it has none.
  [[nodiscard]] static const admission_hooks& in(const state_machine& machine) {
    static const admission_hooks defaults;
    const auto* own = dynamic_cast<const admission_hooks*>(&machine);
    return own != nullptr ? *own : defaults;
  }

  /// Why a client's command is invalid in every state. The node that receives it then refuses it without
  /// replicating it. `apply` still has to check, because an older node does not. Must be cheap, and not throw.
  [[nodiscard]] virtual status check_on_arrival(const command_view& /*command*/) const {
    return std::nullopt;
  }

  /// Replaces state_machine::needs where a feature level has changed the rules. Nothing: it has not.
  [[nodiscard]] virtual std::optional<std::vector<access_need>> revised_needs(const command_view& /*command*/,
                                                                              std::uint32_t /*level*/) const {
    return std::nullopt;
  }
  /// The same for state_machine::needs_in_state.
  [[nodiscard]] virtual std::optional<std::vector<access_need>>
  revised_needs_in_state(const command_view& /*command*/, const store_view& /*state*/,
                         std::uint32_t /*level*/) const {
    return std::nullopt;
  }

  /// The answer to a query for which the user `who` lacks permission, if a denial would reveal something, such as
  /// that another user's object exists. Nothing: the query is denied. Not called in a keyspace.
  [[nodiscard]] virtual std::optional<machine_answer>
  answer_instead_of_denial(std::string_view /*request*/, const principal_view& /*who*/,
                           const permission_test& /*may*/, const store_view& /*state*/) const {
    return std::nullopt;
  }

  /// Must not throw.
  [[nodiscard]] virtual audit_subject subject_of(const command_view& /*command*/,
                                                 const store_view& /*state*/) const {
    return {};
  }
};

}  // namespace quorate
