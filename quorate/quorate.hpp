// SPDX-License-Identifier: BSD-3-Clause
// Includes the API for replicated actors, workflows and pools, and the parts of CAF that most programs need.
// Link the CMake target quorate::core, or quorate::quorate for `embedded_node`.
#pragma once

#include "quorate/builtin.hpp"
#include "quorate/cluster.hpp"
#include "quorate/cluster_access.hpp"
#include "quorate/codec.hpp"
#include "quorate/errors.hpp"
#include "quorate/messages.hpp"
#include "quorate/node.hpp"
#include "quorate/pool.hpp"
#include "quorate/pool_worker.hpp"
#include "quorate/remote_cluster.hpp"
#include "quorate/replicate.hpp"
#include "quorate/state.hpp"
#include "quorate/workflow.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
