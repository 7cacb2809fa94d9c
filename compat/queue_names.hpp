// SPDX-License-Identifier: BSD-3-Clause
// The command queue under its former namespace.
#pragma once

#include "protocols/command_queue.hpp"

namespace quorate::mencius {

using quorate::command_queue;
using quorate::encode;
using quorate::queued;

}  // namespace quorate::mencius
