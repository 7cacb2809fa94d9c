// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/instances/pool_definition.hpp"

#include "runtime/framework/handles/call_sender.hpp"

#include <caf/local_actor.hpp>

namespace quorate {

std::string instance_state::current_user() const {
  const auto* element = self != nullptr ? self->current_mailbox_element() : nullptr;
  const auto* sender = element != nullptr ? call_sender::of(element->sender) : nullptr;
  return sender != nullptr ? sender->user() : std::string{};
}

std::vector<pool_interface> interfaces_of(const shared_pools& pools) {
  return pools ? std::vector<pool_interface>{pools->begin(), pools->end()} : std::vector<pool_interface>{};
}

}  // namespace quorate
