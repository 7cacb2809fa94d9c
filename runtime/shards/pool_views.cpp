// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/shards/pool_views.hpp"

#include "actors/message_text.hpp"

namespace quorate {

QUORATE_TEXT_OF(pool_router_view, "")
QUORATE_TEXT_OF(pool_service_view, "")
QUORATE_TEXT_OF(lease_reply, std::string{to_string(m.reply.code)})

}  // namespace quorate
