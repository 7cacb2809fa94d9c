// SPDX-License-Identifier: BSD-3-Clause
// What a request channel needs of the event loop of its port.
#pragma once

#include "actors/ids.hpp"

#include <functional>

namespace quorate {

struct port_thread {
  /// Runs a function on the port's thread in a later turn. Thread-safe.
  std::function<void(std::function<void()>)> post;
  /// Runs a function after a delay. At most one is pending at a time.
  std::function<void(duration, std::function<void()>)> after;
  std::function<time_point()> now;
  /// Asks for a call of request_channel::flush at the end of this turn. Optional if every turn ends so.
  std::function<void()> request_flush = {};
};

}  // namespace quorate
