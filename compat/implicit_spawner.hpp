// SPDX-License-Identifier: BSD-3-Clause
// Lets role_host make actors of roles that no file names in QUORATE_ACTOR_OF.
#pragma once

#include "actors/shell/typed_spawner.hpp"

namespace quorate {

namespace detail {

template <class List>
inline constexpr bool has_type_ids = false;

template <template <class...> class List, class... Ms>
inline constexpr bool has_type_ids<List<Ms...>> = (caf::has_type_id_v<Ms> && ...);

}  // namespace detail

/// Applies only if this file sees the CAF type IDs of all the role's messages. Otherwise the actor cannot be compiled here,
/// and the linker finds the one from QUORATE_ACTOR_OF.
template <class R>
requires detail::has_type_ids<typename R::handles> && detail::has_type_ids<typename R::out>
struct spawner_lookup<R> {
  [[nodiscard]] static const role_spawner& get() {
    static const typed_spawner<R> spawner;
    return spawner;
  }
};

}  // namespace quorate
