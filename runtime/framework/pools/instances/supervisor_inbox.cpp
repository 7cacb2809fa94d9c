// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/instances/supervisor_inbox.hpp"

#include <caf/mailbox_element.hpp>

namespace quorate {

bool call_sender::enqueue(caf::mailbox_element_ptr element, caf::execution_unit*) {
  if (element->mid.is_response())
    inbox_.push(instance_responded{element->mid.request_id().integer_value(), std::move(element->payload)});
  return true;
}

}  // namespace quorate
