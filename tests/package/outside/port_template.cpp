// SPDX-License-Identifier: BSD-3-Clause
// The template `port` must win over the first release's enumeration, which contract.hpp declares first.
#include "protocols/contract.hpp"
#include "protocols/ports.hpp"

static_assert(quorate::port<quorate::role_kind::learner, int>::takes<int>);

namespace quorate::own {
static_assert(port<role_kind::learner, int>::takes<int>);
}  // namespace quorate::own
