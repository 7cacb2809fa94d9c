// SPDX-License-Identifier: BSD-3-Clause
// Guards user code that runs on one node only: queries, conversions, `key`, `frees_space` and the instances of pools.
#pragma once

#include "actors/call_prober.hpp"
#include "actors/handler_guard.hpp"

namespace quorate {

/// Once a call has crashed this node, each call of its type is first tried in a probe. Without probes, that call is refused, and after
/// several crashes its whole type. Both last until the program changes or an administrator resumes it.
class query_guard final : public handler_guard {
public:
  /// Without `notes` it refuses nothing. `id` identifies the request; see `id_of`.
  query_guard(crash_notes* notes, std::uint64_t id, crash_notes::slot_use use = crash_notes::slot_use::query);

  [[nodiscard]] static std::uint64_t id_of(std::string_view request);
  /// `request` repeats all that this guard covers. Both outlive the guard, and `probes` may be null.
  void probe_with(call_prober* probes, const probe_request& request) {
    probes_ = probes;
    request_ = &request;
  }

  /// Returns the error if the state machine must not get this request.
  [[nodiscard]] std::optional<std::string> enter_request();
  [[nodiscard]] std::optional<std::string> enter(const guarded_call& call,
                                                 const lone_command& alone) override;
  /// The error that `enter` would return.
  [[nodiscard]] std::optional<std::string> refusal_of(const guarded_call& call);

private:
  crash_notes* notes_;
  std::uint64_t id_;
  call_prober* probes_ = nullptr;
  const probe_request* request_ = nullptr;
};

}  // namespace quorate
