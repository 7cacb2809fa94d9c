// SPDX-License-Identifier: BSD-3-Clause
// The command queue under its former namespace.
#pragma once

#include "protocols/command_queue.hpp"

namespace quorate::mencius {

// NOLINTBEGIN(misc-unused-using-decls): for the including program
using quorate::command_queue;
using quorate::encode;
using quorate::queued;
// NOLINTEND(misc-unused-using-decls)

}  // namespace quorate::mencius
