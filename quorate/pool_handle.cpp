// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/pool_handle.hpp"

#include "quorate/errors.hpp"
#include "runtime/messages/pool_messages.hpp"
#include "runtime/messages/pools.pb.h"

namespace quorate {

actor_request detail::make_broadcast(std::string_view pool, std::string_view name, std::string_view message,
                                     const caf::message& request) {
  auto call = traced_as_in(make_actor_request({pool, name, std::nullopt, message}, false), request);
  call.body = with_verb(call.body, pool_verb::broadcast);
  return call;
}

message_or_failure detail::decode_broadcast(const completed_request& done, pool_response_decoder decode) {
  pool_wire::Broadcast all;
  if (!all.ParseFromArray(done.result.data(), static_cast<int>(done.result.size())))
    return unreadable_result();
  broadcast_result result;
  for (const auto& one : all.responses()) {
    const auto code = static_cast<errc>(one.code());
    auto decoded = code == errc::ok
                       ? decode({done.request, done.promise, one.body(), done.system, done.connection})
                       : failure{code, one.body()};
    if (const auto* failed = std::get_if<failure>(&decoded))
      result.nodes.push_back({one.node(), to_error(*failed), {}});
    else
      result.nodes.push_back({one.node(), {}, std::get<caf::message>(std::move(decoded))});
  }
  return caf::make_message(std::move(result));
}

}  // namespace quorate
