// SPDX-License-Identifier: BSD-3-Clause
// The pace at which a replica proposes a finding about a call, until the state lists it.
#pragma once

#include "runtime/messages/program_messages.hpp"

namespace quorate {

/// It gives up after a while, because the state may never list the call, or an administrator may have cleared it.
class repeated_proposal {
public:
  void begin(wire::HandlerCall call, time_point now) {
    call_ = std::move(call);
    due_at_ = now;
    ends_at_ = now + std::chrono::seconds{30};
  }

  /// Returns the call if it is to be proposed now. `is_listed` takes it, and ends the proposals.
  template <class Predicate>
  [[nodiscard]] std::optional<wire::HandlerCall> take_due(time_point now, Predicate is_listed) {
    if (call_ && (now >= ends_at_ || is_listed(*call_)))
      call_.reset();
    if (!call_ || now < due_at_)
      return std::nullopt;
    due_at_ = now + std::chrono::milliseconds{500};
    return call_;
  }

private:
  std::optional<wire::HandlerCall> call_;
  time_point due_at_{};
  time_point ends_at_{};
};

}  // namespace quorate
