// SPDX-License-Identifier: BSD-3-Clause
// A protocol's messages, each under the role that takes it.
#pragma once

#include "protocols/message_ports.hpp"

// In the first release `port` meant role_kind (compat/role_names.hpp), so headers of that release must not include this one.
#define QUORATE_PORT_IS_TEMPLATE

namespace quorate {

template <role_kind Role, class... Ms>
using port = role_port<Role, Ms...>;

}  // namespace quorate
