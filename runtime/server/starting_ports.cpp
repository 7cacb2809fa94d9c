// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/starting_ports.hpp"

#include "runtime/recovery/configured_http.hpp"

namespace quorate {

namespace {

std::string refusal_while_starting(bool is_loading) {
  return std::string{is_loading ? "This node is loading its data." : "This node is starting."} +
         " Try another node, or again later.";
}

}  // namespace

starting_ports::starting_ports(const booted_node& node, std::span<const std::unique_ptr<client_port>> ports,
                               bool is_loading)
    : node_(node), ports_(ports), files_(node.files), http_options_(configured_http(node.spec, node.self)),
      is_loading_(is_loading), others_(ports.size()),
      opener_(std::make_shared<job_thread>(), opened_after, [this](const std::stop_token&) {
        const std::lock_guard lock{mutex_};
        open_http();
        open_others();
        return opened_after;
      }) {}

void starting_ports::wait_for_peers() {
  const std::lock_guard lock{mutex_};
  has_waiting_room_ = true;
  http_.reset();
  open_others();
}

void starting_ports::resume() {
  const std::lock_guard lock{mutex_};
  has_waiting_room_ = false;
}

health_state starting_ports::health() const {
  return {false, refusal_while_starting(is_loading_), errc::not_founded};
}

status starting_ports::check_route(std::string_view path) const {
  // Liveness probes pass, because a restart would only begin the start again.
  if (path == "/livez")
    return std::nullopt;
  return failure{errc::not_founded, refusal_while_starting(is_loading_)};
}

// For the surveys of peers.
std::string starting_ports::refusal_fields(std::string_view path) const {
  return path == "/cluster" && is_loading_ ? R"("loading":true)" : "";
}

void starting_ports::open_http() try {
  if (http_ || has_waiting_room_ || !node_.http_port.is_open())
    return;
  auto options = http_options_;
  options.connections_max = files_.connections;
  options.turned_away_max = files_.turned_away;
  if (node_.client_tls)
    options.streams = node_.client_tls->streams_for_anybody([](const std::string&, const std::string&) {});
  auto& server = http_.emplace(node_.http_port.address(), std::move(options), interfaces());
  if (server.bind(node_.http_port.share()) || server.start())
    http_.reset();
} catch (const std::system_error&) {
  http_.reset();
}

void starting_ports::open_others() {
  for (std::size_t i = 0; i < ports_.size(); ++i)
    if (!others_[i])
      others_[i] = ports_[i]->refuse_clients(node_, files_.share_of_port(ports_.size()));
}

}  // namespace quorate
