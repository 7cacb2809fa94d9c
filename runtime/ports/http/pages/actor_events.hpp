// SPDX-License-Identifier: BSD-3-Clause
// The JSON form of an actor's event, and of a workflow's task.
#pragma once

#include "runtime/framework/effects/effects.pb.h"
#include "runtime/ports/http/http_page.hpp"

#include <string>

namespace quorate::pages {

/// Appends one JSON object. It depends only on the event and its group, so all streams of that group can share it.
/// `group` is not used for a task.
void append_actor_event(std::string& out, const effect_wire::Event& event, const shard_selector& group);

}  // namespace quorate::pages
