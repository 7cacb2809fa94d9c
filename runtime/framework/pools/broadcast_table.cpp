// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/broadcast_table.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"

#include <algorithm>

namespace quorate {

std::vector<routed_call> broadcast_table::begin(routed_call call,
                                                const std::map<node_id, std::string>& nodes) {
  ENSURE(!nodes.empty(), "a broadcast has no node");
  auto part = call;
  part.body = with_verb(call.body, pool_verb::call);
  part.is_idempotent = false;  // no other node can repeat it
  std::vector<routed_call> parts;
  parts.reserve(nodes.size());
  for (const auto& [node, name] : nodes)
    parts.emplace_back(part).addressee = node;
  call.body = {};
  open_.emplace(part.sequence, open_broadcast{std::move(call), nodes});
  return parts;
}

std::optional<broadcast_table::ended> broadcast_table::add_result(const routed_call& part,
                                                                  const pool_result& result) {
  auto& open = open_.at(part.sequence);
  const auto node = open.missing.extract(part.addressee);
  ENSURE(node, "a node has two results for one broadcast");
  auto& response = *open.result.add_responses();
  response.set_node(node.mapped());
  if (result.code == errc::ok && open.bytes + result.body.size() > limits::command_bytes_max) {
    response.set_code(static_cast<std::uint32_t>(errc::unknown_outcome));
    response.set_body("the call was executed, but the responses of a broadcast are limited to " +
                      std::to_string(limits::command_bytes_max) + " bytes in all");
  } else {
    response.set_code(static_cast<std::uint32_t>(result.code));
    response.set_body(std::string{result.body.view()});
    open.bytes += result.body.size();
  }
  if (!open.missing.empty())
    return std::nullopt;
  auto& responses = *open.result.mutable_responses();
  std::sort(responses.begin(), responses.end(),
            [](const auto& a, const auto& b) { return a.node() < b.node(); });
  ended done{std::move(open.call), payload{open.result.SerializeAsString()}};
  open_.erase(done.call.sequence);
  return done;
}

failure no_broadcast_to(std::string_view name) {
  return {errc::invalid_command,
          "Only a pool takes a broadcast, and " + quoted(name) + " is a singleton or has virtual actors."};
}

}  // namespace quorate
