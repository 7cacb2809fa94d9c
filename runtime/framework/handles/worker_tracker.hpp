// SPDX-License-Identifier: BSD-3-Clause
// Lets the owner of a connection drain the workers that use it.
#pragma once

#include <caf/actor.hpp>

namespace quorate {

/// A backend may also derive from this class. The event reader of each worker that uses it is then passed to `track`.
///
/// Such a reader accepts `(caf::close_atom, caf::timespan)`. It then begins no more events, waits that long for the open ones,
/// releases its leases and exits. An attempt that is cut short in this way does not count.
class worker_tracker {
public:
  virtual ~worker_tracker() = default;
  /// From any thread.
  virtual void track(const caf::actor& reader) = 0;
};

}  // namespace quorate
