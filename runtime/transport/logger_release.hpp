// SPDX-License-Identifier: BSD-3-Clause
// Keeps a thread from holding on to an actor system that another thread may destroy.
// Internal header: it may change in any release.
#pragma once

#include <caf/logger.hpp>

namespace quorate {

/// CAF gives a thread a reference to an actor system's logger when the thread constructs the system, spawns an
/// actor or creates a `scoped_actor`. The system's destructor waits until all such references are gone. Put
/// this object into every function that does one of these things on its caller's thread.
class logger_release {
public:
  logger_release() = default;
  ~logger_release() { caf::logger::set_current_actor_system(nullptr); }
  logger_release(const logger_release&) = delete;
  logger_release& operator=(const logger_release&) = delete;
};

}  // namespace quorate
