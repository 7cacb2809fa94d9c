// SPDX-License-Identifier: BSD-3-Clause
// How the handle of a pool converts its calls and their responses.
#pragma once

#include "quorate/actor_traits.hpp"
#include "quorate/builtin.hpp"
#include "quorate/codec.hpp"
#include "runtime/framework/handles/handle_operation.hpp"

#include <caf/typed_actor.hpp>

#include <string>
#include <vector>

namespace quorate::detail {

/// Adds the trace of the message's request_options, if it has any.
[[nodiscard]] actor_request traced_as_in(actor_request request, const caf::message& message);

template <class Pool, class Message>
inline constexpr bool is_idempotent = [] {
  if constexpr (requires { typename Pool::idempotent; })
    return is_among<Message>(typename Pool::idempotent{});
  else
    return false;
}();

using pool_response_decoder = message_or_failure (*)(const completed_request&);

[[nodiscard]] actor_request make_broadcast(std::string_view pool, std::string_view name,
                                           std::string_view message, const caf::message& request);
/// Returns a broadcast_result, whose values `decode` reads.
[[nodiscard]] message_or_failure decode_broadcast(const completed_request& done,
                                                  pool_response_decoder decode);

template <class Pool, class Handle>
struct pool_handle {
  static_assert(sizeof(Pool) == 0,
                "quorate: a pool's `handle` must be a caf::typed_actor whose signatures have one "
                "message and at most one response, like caf::result<Pdf>(Render)");
};

template <class Pool, class... Responses, class... Messages>
struct pool_handle<Pool, caf::typed_actor<caf::result<Responses>(Messages)...>> {
  template <class Response>
  static message_or_failure decode([[maybe_unused]] const completed_request& done) {
    if constexpr (std::is_void_v<Response>) {
      return caf::message{};
    } else {
      auto value = decode_compatible<Response>(done.result);
      return value ? message_or_failure{caf::make_message(std::move(*value))} : unreadable_result();
    }
  }

  template <class Message>
  static actor_request encode(const std::string& pool, const Message& message) {
    const auto name = cached_message_name<Message>();
    const auto key = message_key<Pool>(message);
    return make_actor_request({pool, name, key, encode_for_any_release(message)}, false);
  }

  static std::vector<handle_operation> operations(const std::string& pool) {
    return {{caf::type_id_v<Messages>,
             [pool](const caf::message& m) { return traced_as_in(encode(pool, m.get_as<Messages>(0)), m); },
             &decode<Responses>, is_idempotent<Pool, Messages>}...};
  }

  using broadcast_handle = caf::typed_actor<caf::result<broadcast_result>(Messages)...>;

  template <class Message, class Response>
  static handle_operation broadcast_operation(const std::string& pool) {
    return {caf::type_id_v<Message>,
            [pool](const caf::message& m) {
              return make_broadcast(pool, cached_message_name<Message>(),
                                    encode_for_any_release(m.get_as<Message>(0)), m);
            },
            [](const completed_request& done) { return decode_broadcast(done, &decode<Response>); },
            is_idempotent<Pool, Message>};
  }

  static std::vector<handle_operation> broadcast_operations(const std::string& pool) {
    return {broadcast_operation<Messages, Responses>(pool)...};
  }
};

}  // namespace quorate::detail
