// SPDX-License-Identifier: BSD-3-Clause
// Makes CAF actors of one class of roles. Expensive to compile: include it in one file per role class, and only there.
#pragma once

#include "actors/shell/typed_spawner.hpp"

namespace quorate {

template <role_class R>
const role_spawner& spawner_of() {
  static const typed_spawner<R> one;
  return one;
}

}  // namespace quorate

/// In one .cpp file, outside of any namespace: the code that makes actors of this role.
#define QUORATE_ACTOR_OF(Role) template const quorate::role_spawner& quorate::spawner_of<Role>();
