// SPDX-License-Identifier: BSD-3-Clause
// The sender of a pool's calls, as an instance sees it.
#pragma once

#include <caf/mailbox_element.hpp>
#include <caf/monitorable_actor.hpp>

#include <functional>
#include <string>
#include <typeinfo>

namespace quorate {

/// There is one for each instance and user. A call's ID is its request ID. It has no mailbox and no table of open requests, which
/// CAF would search linearly.
class call_sender final : public caf::monitorable_actor {
public:
  /// Called on the responder's thread.
  using response_handler = std::function<void(std::uint64_t call, caf::message response)>;

  call_sender(caf::actor_config& config, caf::actor_id instance, std::string user,
              response_handler on_response)
      : caf::monitorable_actor(config), instance_(instance), user_(std::move(user)),
        on_response_(std::move(on_response)) {}

  /// Returns null if `sender` is anything else.
  [[nodiscard]] static const call_sender* of(const caf::strong_actor_ptr& sender) {
    const auto* actor = sender ? sender->get() : nullptr;
    return actor != nullptr && typeid(*actor) == typeid(call_sender) ? static_cast<const call_sender*>(actor)
                                                                     : nullptr;
  }

  using caf::monitorable_actor::enqueue;
  bool enqueue(caf::mailbox_element_ptr element, caf::execution_unit* /*context*/) override {
    if (element->mid.is_response())
      on_response_(element->mid.request_id().integer_value(), std::move(element->payload));
    return true;
  }
  /// Required by `caf::make_actor`.
  void setup_metrics() {}

  /// A message that the instance delegates keeps this sender, but is ordered with the instance's other messages.
  [[nodiscard]] caf::actor_id instance() const { return instance_; }
  [[nodiscard]] const std::string& user() const { return user_; }

private:
  caf::actor_id instance_;
  std::string user_;
  response_handler on_response_;
};

}  // namespace quorate
