// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/query_guard.hpp"

#include "actors/hash.hpp"
#include "actors/suspension_limits.hpp"
#include "runtime/framework/replicated/crash_texts.hpp"

#include <algorithm>

namespace quorate {

query_guard::query_guard(crash_notes* notes, std::uint64_t id, crash_notes::slot_use use)
    : handler_guard(notes, {}, {}, use), notes_(notes), id_(id) {}

std::uint64_t query_guard::id_of(std::string_view request) {
  return hash_in_lanes(0, request);
}

std::optional<std::string> query_guard::refusal_of(const guarded_call& call) {
  constexpr std::string_view where = " on this node";
  const auto crashes = notes_ != nullptr ? notes_->crashes_of_type(call, true) : std::nullopt;
  if (!crashes)
    return std::nullopt;
  const auto has_crashed = std::ranges::any_of(
      notes_->crashes(), [&](const noted_call& one) { return one.is_query && one.is(call); });
  // A state machine's requests have no types, and suspending them all would cost more than its crashes.
  if (call.actor.empty() && has_crashed)
    return suspended_key_text(call, where);
  if (!call.actor.empty() &&
      *crashes >= (call.is_client ? suspended_keys_for_clients : suspended_keys_for_all))
    return suspended_type_text(call, where);
  auto verdict = probe_result::kind::unknown;
  if (probes_ != nullptr) {
    auto request = *request_;
    request.is_aborted = [this] { return slot().is_probe_aborted(); };
    slot().enter_probe(call);
    verdict = probes_->probe(request).what;
    slot().leave_machine();
  }
  if (verdict == probe_result::kind::crashed)
    return crashed_call_text(call);
  if (verdict == probe_result::kind::unknown && has_crashed)
    return suspended_key_text(call, where);
  return std::nullopt;
}

std::optional<std::string> query_guard::enter_request() {
  auto refusal = refusal_of({{}, {}, {}, id_});
  if (!refusal)
    slot().enter_machine(id_);
  return refusal;
}

std::optional<std::string> query_guard::enter(const guarded_call& call, const lone_command& /*alone*/) {
  auto refusal = refusal_of(call);
  if (!refusal)
    slot().enter_handler(call);
  return refusal;
}

}  // namespace quorate
