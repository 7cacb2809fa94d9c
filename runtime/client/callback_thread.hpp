// SPDX-License-Identifier: BSD-3-Clause
// Detects a call that would wait for the thread that makes it.
#pragma once

#include <stdexcept>

namespace quorate {

class backend;

/// The connection that cannot respond while this thread waits, if there is one.
inline thread_local const backend* callback_thread_of = nullptr;

inline void reject_wait_in_callback(const backend* connection) {
  if (callback_thread_of == connection)
    throw std::logic_error{
        "a blocking call in a callback of the same Quorate client or node would never return; "
        "use an asynchronous call, or make it from another thread"};
}

}  // namespace quorate
