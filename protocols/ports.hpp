// SPDX-License-Identifier: BSD-3-Clause
// A protocol's messages, each under the role that takes it.
#pragma once

#include "protocols/message_ports.hpp"

namespace quorate {

template <role_kind Role, class... Ms>
using port = role_port<Role, Ms...>;

}  // namespace quorate
