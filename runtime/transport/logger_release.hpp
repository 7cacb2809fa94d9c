// SPDX-License-Identifier: BSD-3-Clause
// Keeps a thread from holding on to an actor system that another thread may destroy.
#pragma once

#include <caf/logger.hpp>

#include <unistd.h>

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

/// Has the main thread call `LastWork` and release its logger when it exits, before any static object is destroyed.
/// Otherwise CAF 0.18.7 releases that reference twice if a global uses an actor system in its destructor.
/// Call it before `main`. Returns false, and does nothing, on another thread, which may load a shared library.
/// It is static, because each shared library with its own CAF needs its own thread-local object.
template <void (*LastWork)()>
static bool release_logger_at_exit() {
  struct at_exit {
    // CAF's thread-local reference must be older than this object, so that it is destroyed later.
    at_exit() { static_cast<void>(caf::logger::current_logger()); }
    ~at_exit() {
      const logger_release release;
      LastWork();
    }
  };
  if (::gettid() != ::getpid())
    return false;
  [[maybe_unused]] static thread_local const at_exit watch;
  return true;
}

}  // namespace quorate
