// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/starting_ports.hpp"

#include "runtime/edges/http/pages/pages.hpp"
#include "runtime/recovery/peer_survey.hpp"
#include "runtime/server/etcd_ports.hpp"

#include <utility>

namespace quorate {

namespace {

std::string refusal_while_starting(bool is_loading) {
  return std::string{is_loading ? loading_refusal : "This node is starting."} +
         " Try another node, or again later.";
}

/// The node's own servers log refused connections.
void ignore_refusal(const std::string& /*address*/, const std::string& /*why*/) {}

/// Liveness probes pass, because a restart would only begin the start again.
void add_probes_of_start(grpc_server& server) {
  for (const auto* path : {"/livez", "/livez/serializable_read"})
    server.add(grpc_endpoint{
        path, [](const grpc_call_ptr& call) { call->respond(200, "text/plain; charset=utf-8", "ok\n"); }});
  server.add(grpc_endpoint{
      "/health", [](const grpc_call_ptr& call) {
        if (("&" + std::string{call->query()} + "&").find("&serializable=true&") != std::string::npos)
          return call->respond(200, "application/json", R"({"health":"true","reason":""})");
        call->respond(503, "application/json", R"({"health":"false","reason":"RAFT NO LEADER"})");
      }});
}

}  // namespace

starting_ports::starting_ports(const booted_node& node, bool is_loading)
    : node_(node), files_(node.files), is_loading_(is_loading),
      opener_(std::make_shared<job_thread>(), opened_after, [this](const std::stop_token&) {
        const std::lock_guard lock{mutex_};
        open_http();
        open_etcd();
        return opened_after;
      }) {}

void starting_ports::wait_for_peers() {
  const std::lock_guard lock{mutex_};
  has_waiting_room_ = true;
  http_.reset();
  open_etcd();
}

void starting_ports::resume() {
  const std::lock_guard lock{mutex_};
  has_waiting_room_ = false;
}

void starting_ports::open_http() try {
  if (http_ || has_waiting_room_ || !node_.http_port.is_open())
    return;
  http_options options;
  options.pages = http_pages();
  options.connections_max = files_.connections;
  options.turned_away_max = files_.turned_away;
  if (node_.client_tls)
    options.streams = node_.client_tls->streams_for_anybody(ignore_refusal);
  edge_backend backend;
  // No route gets that far, but the gateway requires it.
  backend.submit = [](const std::vector<client_request>&) {};
  backend.health = [this] {
    return health_state{false, refusal_while_starting(is_loading_), errc::not_founded};
  };
  backend.check_route = [this](std::string_view path) -> status {
    if (path == "/livez")
      return std::nullopt;
    return failure{errc::not_founded, refusal_while_starting(is_loading_)};
  };
  auto& server = http_.emplace(node_.http_port.address(), std::move(options), std::move(backend));
  if (server.bind(node_.http_port.share()) || server.start())
    http_.reset();
} catch (const std::system_error&) {
  http_.reset();
}

void starting_ports::open_etcd() try {
  if (etcd_ || !node_.serves_etcd)
    return;
  add_probes_of_start(
      etcd_.emplace(grpc_options{.connections_max = files_.etcd_connections, .is_stand_in = true}));
  if (etcd_->start_on(share_etcd_listeners(node_, ignore_refusal)))
    etcd_.reset();
} catch (const std::system_error&) {
  etcd_.reset();
}

}  // namespace quorate
