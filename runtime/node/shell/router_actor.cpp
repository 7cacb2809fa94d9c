// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/spawn_role.hpp"
#include "runtime/messages/shell/pool_type_ids.hpp"
#include "runtime/messages/shell/type_ids.hpp"
#include "runtime/routing/router.hpp"
#include "runtime/routing/shell/type_ids.hpp"

QUORATE_ACTOR_OF(quorate::router)
