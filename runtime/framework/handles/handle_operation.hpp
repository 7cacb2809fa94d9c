// SPDX-License-Identifier: BSD-3-Clause
// How a handle converts one message type to bytes and back.
#pragma once

#include "actors/errors.hpp"
#include "runtime/framework/replicated/actor_request.hpp"

#include <caf/actor.hpp>
#include <caf/fwd.hpp>
#include <caf/message.hpp>

#include <functional>
#include <memory>
#include <string_view>
#include <variant>

namespace quorate {

class backend;

/// A request that the cluster has executed.
struct completed_request {
  const caf::message& request;
  const caf::response_promise& promise;
  std::string_view result;
  caf::actor_system& system;
  const std::shared_ptr<backend>& connection;
};

using message_or_failure = std::variant<caf::message, failure>;

struct handle_operation {
  caf::type_id_t type = 0;  ///< of the request's first element
  /// A std::exception rejects the request.
  std::function<actor_request(const caf::message&)> encode;
  message_or_failure (*decode)(const completed_request&) = nullptr;
  bool is_idempotent = false;  ///< of a pool's call
  /// If set, it replaces `decode`: the actor that it returns gets a tick_atom, and responds to the request.
  std::function<caf::actor(const completed_request&, const std::string& keyspace)> delegate = {};
  /// If set, a query that is forbidden is sent once more in this form, which asks for less.
  std::function<actor_request(const caf::message&)> encode_reduced = {};
};

/// Returns the text that an error carries as its first element, or else CAF's description of it.
[[nodiscard]] std::string error_text(const caf::error& error);

/// The failure for a result that cannot be decoded.
[[nodiscard]] failure unreadable_result();

}  // namespace quorate
