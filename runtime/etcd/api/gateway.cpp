// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/gateway.hpp"

#include "runtime/etcd/api/call_gate.hpp"
#include "runtime/etcd/api/housekeeping.hpp"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/api/watch_service.hpp"

namespace quorate::etcd {

struct gateway::services {
  services(grpc_server& server, options settings, data_backend& data, admin_backend& admin,
           monitor_backend& monitor)
      : node(server, std::move(settings), data, admin, monitor), watches(node), gate(node), chores(node) {}

  context node;
  watch_service watches;
  call_gate gate;
  housekeeping chores;
};

gateway::gateway(grpc_server& server, options settings, data_backend& data, admin_backend& admin,
                 monitor_backend& monitor)
    : services_(std::make_unique<services>(server, std::move(settings), data, admin, monitor)) {
  auto& node = services_->node;
  add_methods(node, services_->watches);
  add_endpoints(node);
  auto& gate = services_->gate;
  server.set_hooks(
      {.on_turn_end = [&node] { node.end_turn(); },
       .on_drain = [&node] { node.begin_drain(); },
       .on_call_end = [&node](const grpc_call& call, grpc_code code) { node.end_call(call, code); },
       .on_call_begin = [&gate](const grpc_call_ptr& call) { gate.check(call); },
       .user_of_connection = [&gate](const std::string& identity) { return gate.user_of(identity); }});
}

gateway::~gateway() = default;

void gateway::answer(std::vector<client_reply> replies) {
  auto& node = services_->node;
  node.server().post([&node, replies = std::move(replies)]() mutable { node.deliver(std::move(replies)); });
}

void gateway::feed(std::vector<feed_part> parts) {
  auto& node = services_->node;
  node.server().post([&node, parts = std::move(parts)]() mutable { node.deliver(std::move(parts)); });
}

etcd_traffic gateway::traffic(bool sample) const {
  auto& node = services_->node;
  auto out = node.traffic().get(access_control::now(), sample);
  const auto stats = node.server().stats();
  out.connections = stats.connections;
  out.calls = stats.calls;
  out.received_bytes = stats.received_bytes;
  out.sent_bytes = stats.sent_bytes;
  out.refused += stats.refused;
  return out;
}

}  // namespace quorate::etcd
