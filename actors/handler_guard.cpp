// SPDX-License-Identifier: BSD-3-Clause
#include "actors/handler_guard.hpp"

#include "actors/execution_scope.hpp"
#include "actors/wording.hpp"

namespace quorate {

namespace {

// With this model, reading it in a signal handler allocates nothing, even in a shared library.
[[gnu::tls_model("initial-exec")]] thread_local handler_guard* innermost_guard = nullptr;

}  // namespace

handler_guard::handler_guard(crash_notes* notes, group_id group, log_index index,
                             crash_notes::slot_use use) noexcept
    : slot_(notes, group, index, use), outer_(innermost_guard) {
  if (notes != nullptr)
    execution_scope::prepare_thread();
  std::atomic_signal_fence(std::memory_order_release);
  innermost_guard = this;
}

handler_guard::~handler_guard() {
  innermost_guard = outer_;
}

handler_guard* handler_guard::current() noexcept {
  return innermost_guard;
}

void handler_guard::mark_crash() noexcept {
  if (innermost_guard != nullptr)
    innermost_guard->slot_.mark_crash();
}

void handler_guard::leave(const guarded_call& /*call*/, std::uint64_t /*digest*/) {
  slot_.leave_handler();
}

std::optional<std::string> handler_guard::enter_machine(std::span<const command_view> /*commands*/,
                                                        const machine_state& /*state*/) {
  return std::nullopt;
}

std::string describe_call(std::string_view actor, std::string_view message, std::string_view key) {
  const auto with_key = key.empty() ? "" : " with the key " + quorate::quoted(key);
  if (actor.empty())
    return "a request to the state machine" + with_key;
  return "the message " + quorate::quoted(message) + " of the actor " + quorate::quoted(actor) + with_key;
}

}  // namespace quorate
