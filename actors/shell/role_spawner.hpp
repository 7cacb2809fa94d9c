// SPDX-License-Identifier: BSD-3-Clause
// How a role becomes an actor, whatever its class.
#pragma once

#include "actors/role.hpp"

#include <caf/actor_control_block.hpp>
#include <caf/fwd.hpp>

#include <memory>

namespace quorate {

class shell_environment;

/// Makes actors of the roles of one class. Without state; one per class (spawn_role.hpp).
class role_spawner {
public:
  virtual ~role_spawner() = default;
  /// Moves `role`, recovered and not yet started, into a typed CAF actor of its own, which starts it.
  /// \pre role->spawner() == this
  [[nodiscard]] virtual caf::strong_actor_ptr spawn(std::unique_ptr<any_role> role, caf::actor_system& system,
                                                    std::shared_ptr<shell_environment> environment,
                                                    const role_identity& identity) const = 0;

  using message_copier = std::function<void(caf::type_id_t type, const void* from, void* to)>;
  /// Returns a new message of the same type, which `fill` has filled; `message` itself if the roles do not handle its type.
  /// The conformance suite uses it to serialize messages whose types it does not know.
  [[nodiscard]] virtual box copy_message(const box& message, const message_copier& /*fill*/) const {
    return message;
  }
};

}  // namespace quorate
