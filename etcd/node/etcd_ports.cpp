// SPDX-License-Identifier: BSD-3-Clause
#include "etcd/node/etcd_ports.hpp"

#include "runtime/sockets/ip_address.hpp"
#include "runtime/storage/durable_files.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// As in Go, 0.0.0.0 also takes IPv6 if the machine has it.
std::variant<listening_socket, failure> listen_at_url(const service_url& url, const std::string& purpose) {
  if (url.host.empty())
    return listening_socket::open_unix(url.socket_path, purpose);
  if (url.host == "0.0.0.0")
    if (auto both = listening_socket::open("::", url.port, purpose);
        std::holds_alternative<listening_socket>(both))
      return both;
  return listening_socket::open(url.host, url.port, purpose);
}

/// Two URLs may name one socket, as "localhost" and "127.0.0.1" do.
status add_listener(std::vector<etcd_listener>& all, const service_url& url, const std::string& purpose,
                    bool serves_methods) {
  const auto place = url.host.empty() ? url.socket_path : url.address();
  if (const auto same = std::ranges::find(all, place, &etcd_listener::place); same != all.end()) {
    if (same->is_encrypted == url.is_encrypted)
      return std::nullopt;
    if (!serves_methods)
      return failure{errc::bad_config, place +
                                           " is given with and without TLS, which only client URLs allow; "
                                           "use another port for " +
                                           purpose};
    same->is_encrypted = same->also_plain = true;
    return std::nullopt;
  }
  auto& added = all.emplace_back(etcd_listener{{}, url.is_encrypted, serves_methods});
  auto failed = take_value(listen_at_url(url, purpose), added.socket);
  added.place = url.host.empty() ? place : endpoint(url.host, added.socket.port());
  return failed;
}

status load_or_create(const std::optional<tls_files>& files, std::shared_ptr<tls_context>& out) {
  if (!files)
    return std::nullopt;
  if (const auto& wanted = files->etcd->self_signed) {
    const auto folder = std::filesystem::path{files->key}.parent_path();
    if (auto failed = durable_files{system_calls::real()}.make_directories(folder))
      return failed;
    if (auto failed = provide_self_signed(files->certificate, files->key, *wanted))
      return failed;
  }
  return take_value(tls_context::load(*files, {}), out);
}

}  // namespace

status load_etcd_certificates(booted_node& node, const etcd_mode::settings& wanted) {
  const auto failed = load_or_create(wanted.client_tls, node.client_tls);
  return failed ? failed : load_or_create(wanted.peer_tls, node.peer_tls);
}

status check_peer_ports(const etcd_mode::settings& wanted) {
  const auto collide = [](const service_url& other, const service_url& peer) {
    // Peers bind first. Beside their IPv6 address, 0.0.0.0 takes only IPv4.
    const auto covers_peer =
        other.host == "::" || (other.host == "0.0.0.0" && peer.host.find(':') == std::string::npos);
    return peer.port != 0 && peer.port == other.port &&
           (peer.host == other.host || is_wildcard(peer.host) || covers_peer);
  };
  for (const auto* others : {&wanted.client_listeners, &wanted.metrics_listeners})
    if (const auto url = std::ranges::find_first_of(*others, wanted.peer_listeners, collide);
        url != others->end())
      return failure{errc::bad_config,
                     url->text +
                         " has the same port as --listen-peer-urls; give the peers a port of their own"};
  return std::nullopt;
}

status bind_peer_and_http_ports(booted_node& node, const etcd_mode::settings& wanted) {
  for (const auto& url : wanted.peer_listeners)
    if (auto failed = add_listener(node.peer_listeners, url, "other nodes", false))
      return failed;
  if (node.self.http_port == 0)
    return std::nullopt;
  return take_value(listening_socket::open(node.self.http_host, node.self.http_port, "clients"),
                    node.http_port);
}

status bind_client_urls(booted_node& node, const etcd_mode::settings& wanted) {
  for (const auto& url : wanted.client_listeners) {
    if (auto failed = add_listener(node.etcd_listeners, url, "etcd clients", true))
      return failed;
    node.etcd_addresses.append(node.etcd_addresses.empty() ? "" : ",").append(url.text);
    if (url.port == 0 && !url.host.empty())
      node.etcd_addresses.append(" (").append(node.etcd_listeners.back().place).append(")");
  }
  for (const auto& url : wanted.metrics_listeners)
    if (auto failed = add_listener(node.etcd_listeners, url, "metrics", false))
      return failed;
  return std::nullopt;
}

std::vector<grpc_listener>
share_etcd_listeners(const booted_node& node,
                     const std::function<void(const std::string&, const std::string&)>& refused) {
  const auto streams = [&](bool is_encrypted) -> stream_factory {
    ENSURE(!is_encrypted || node.client_tls, "an https URL has no certificate");
    return is_encrypted ? node.client_tls->streams_for_etcd_clients(refused) : plain_streams;
  };
  std::vector<grpc_listener> listeners;
  listeners.reserve(node.etcd_listeners.size() + 1);
  for (const auto& one : node.etcd_listeners)
    listeners.push_back(
        {one.socket.share(),
         one.also_plain ? tls_or_plain_streams(streams(one.is_encrypted)) : streams(one.is_encrypted),
         one.serves_methods});
  if (node.etcd_port.is_open())
    listeners.push_back({node.etcd_port.share(), streams(node.client_tls != nullptr)});
  return listeners;
}

}  // namespace quorate
