// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/spawn_role.hpp"
#include "runtime/messages/shell/type_ids.hpp"
#include "runtime/placement/reconciler.hpp"

QUORATE_ACTOR_OF(quorate::reconciler)
