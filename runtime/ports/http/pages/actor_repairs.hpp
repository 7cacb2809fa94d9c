// SPDX-License-Identifier: BSD-3-Clause
// Sends an administrator's repair to the service that hosts replicated actors.
#pragma once

#include "runtime/framework/effects/effects.pb.h"
#include "runtime/ports/http/http_page.hpp"

namespace quorate::pages {

/// Its response has "count", and "next" if the request must be repeated.
[[nodiscard]] own_request repair_request(effect_wire::Repair repair);

}  // namespace quorate::pages
