// SPDX-License-Identifier: BSD-3-Clause
// The sender of the message that a handler runs for. It is part of quorate/state.hpp.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// See state::caller. The node sets it, so a client cannot choose it.
struct caller_info {
  /// The numbers are stored.
  enum class kind : std::uint8_t {
    anonymous = 0,  ///< any client while access control is off
    user = 1,
    node = 2,  ///< a client with a node's identity, such as the handles of an embedded node
    pool = 3,  ///< an instance of a pool or singleton
    actor = 4,
    timer = 5,
  };

  kind what = kind::anonymous;
  /// Of the user, node, pool, actor or timer. It may be empty for an actor whose message was sent below feature level 8.
  std::string name = {};
  std::optional<std::string> key = {};  ///< of the sending actor's entity

  [[nodiscard]] bool is_user(std::string_view user) const { return what == kind::user && name == user; }
  [[nodiscard]] bool is_actor(std::string_view actor) const { return what == kind::actor && name == actor; }

  bool operator==(const caller_info&) const = default;
};

}  // namespace quorate
