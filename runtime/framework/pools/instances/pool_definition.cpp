// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/instances/pool_definition.hpp"

#include "runtime/framework/handles/call_sender.hpp"
#include "runtime/framework/replicated/trace_link.hpp"

#include <caf/local_actor.hpp>

namespace quorate {

std::string instance_state::current_user() const {
  const auto* element = self != nullptr ? self->current_mailbox_element() : nullptr;
  const auto* sender = element != nullptr ? call_sender::of(element->sender) : nullptr;
  return sender != nullptr ? sender->user() : std::string{};
}

std::string instance_state::current_tracestate() {
  return trace_link::tracestate(calls.trace_of(current_call()));
}

std::string instance_state::current_traceparent() {
  return trace_link::traceparent(calls.trace_of(current_call()));
}

std::uint64_t instance_state::current_call() const {
  const auto* element = self != nullptr ? self->current_mailbox_element() : nullptr;
  const auto is_call = element != nullptr && call_sender::of(element->sender) != nullptr;
  return is_call ? element->mid.request_id().integer_value() : handled_call;
}

std::vector<pool_interface> interfaces_of(const shared_pools& pools) {
  return pools ? std::vector<pool_interface>{pools->begin(), pools->end()} : std::vector<pool_interface>{};
}

}  // namespace quorate
