// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/spawn_role.hpp"
#include "runtime/framework/pools/pool_service.hpp"
#include "runtime/messages/shell/pool_type_ids.hpp"

QUORATE_ACTOR_OF(quorate::pool_service)
