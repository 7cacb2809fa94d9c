// SPDX-License-Identifier: BSD-3-Clause
// Optional hooks of a state machine whose abilities depend on the program, such as its replicated actors.
#pragma once

#include "actors/payload.hpp"
#include "actors/state_machine.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace quorate {

/// Names with their versions. A higher version includes the lower ones.
using feature_set = std::map<std::string, std::uint32_t, std::less<>>;

/// The feature level from which a cluster enables program features.
inline constexpr std::uint32_t program_features_level = 4;

/// A second base class for a `state_machine`. Each member advertises its features in the epoch record. Those
/// that all members have are enabled in the state, permanently and at the same log position on every node.
/// `apply` must use only enabled features, so that its result does not depend on the program.
/// Invariant: a running replica has every enabled feature. Otherwise it stops before it executes a command.
class program_features {
public:
  virtual ~program_features() = default;

  /// Returns null if `machine` has no such hooks.
  [[nodiscard]] static const program_features* of(const state_machine& machine) {
    return dynamic_cast<const program_features*>(&machine);
  }

  /// The features of this program.
  [[nodiscard]] virtual feature_set features() const = 0;
  /// Adds `common` to the enabled features. The writes depend only on the arguments.
  virtual void enable(const feature_set& common, machine_state& state) const = 0;
  /// Fails if a feature is enabled in `state` that this program lacks.
  [[nodiscard]] virtual status check_enabled(const store_view& state) const = 0;
  /// Fails if this program would misread what `state` stores. It is asked before a node starts, with the state of group 0,
  /// and before a shard is restored.
  [[nodiscard]] virtual status check_schema(const store_view& /*state*/, bool /*is_group_0*/) const {
    return {};
  }
  /// Returns the body of a node's command that records more of this program's types; nothing if group 0 has them all.
  [[nodiscard]] virtual std::optional<payload> unrecorded_schema(const store_view& /*state*/) const {
    return std::nullopt;
  }
  /// Whether the command is one that releases without these hooks reject without checking permissions.
  [[nodiscard]] virtual bool uses_features(const command_view& command) const = 0;
};

}  // namespace quorate
