// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/starting_ports.hpp"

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
    : node_(node), files_(node.files), name_(node.self.name), is_loading_(is_loading),
      opener_(std::make_shared<job_thread>(), opened_after, [this](const std::stop_token&) -> duration {
        const std::lock_guard lock{mutex_};
        // Only a node that waits for its peers needs the ports.
        static_cast<void>(open());
        return std::chrono::hours{24};
      }) {}

void starting_ports::set_loading(bool is_loading) {
  const std::lock_guard lock{mutex_};
  is_loading_ = is_loading;
  if (http_)
    http_->refuse_all(refusal_while_starting(is_loading));
}

status starting_ports::wait_for_peers(const page_facts& facts, const std::string& reason) {
  const std::lock_guard lock{mutex_};
  is_loading_ = false;
  if (auto failed = open())
    return failed;
  if (http_)
    http_->say(reason, facts);
  return std::nullopt;
}

status starting_ports::open() {
  if (std::exchange(is_open_, true))
    return failed_;
  try {
    if (node_.http_port.is_open()) {
      http_options options;
      options.connections_max = files_.connections;
      options.turned_away_max = files_.turned_away;
      if (node_.client_tls)
        options.streams = node_.client_tls->streams_for_anybody(ignore_refusal);
      page_facts facts;
      facts.name = name_;
      failed_ = http_
                    .emplace(node_.http_port.share(), std::move(facts), refusal_while_starting(is_loading_),
                             std::move(options))
                    .failed();
    }
    if (auto listeners = share_etcd_listeners(node_, ignore_refusal); !failed_ && !listeners.empty()) {
      add_probes_of_start(
          etcd_.emplace(grpc_options{.connections_max = files_.etcd_connections, .is_stand_in = true}));
      failed_ = etcd_->start_on(std::move(listeners));
    }
  } catch (const std::system_error& e) {
    failed_ = failure{errc::io_failed, std::string{"the client ports cannot be served: "} + e.what()};
  }
  return failed_;
}

}  // namespace quorate
