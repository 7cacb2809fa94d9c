// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/router_messages.hpp"

#include "actors/message_text.hpp"

namespace quorate {

QUORATE_TEXT_OF(external_calls, m.who.name + " " + text(m.calls))
QUORATE_TEXT_OF(external_replies, text(m.replies))
QUORATE_TEXT_OF(external_gone, std::to_string(m.client))
QUORATE_TEXT_OF(routes_request, m.keyspace)
QUORATE_TEXT_OF(routes_reply, m.routes.name + " " + std::string{to_string(m.code)})
QUORATE_TEXT_OF(routing_stats, std::to_string(m.keyspaces.size()))
QUORATE_TEXT_OF(flush_replies, "")

}  // namespace quorate
