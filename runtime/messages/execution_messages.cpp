// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/execution_messages.hpp"

#include "actors/message_text.hpp"

namespace quorate {

QUORATE_TEXT_OF(batch_executed, std::to_string(m.index.value))

}  // namespace quorate
