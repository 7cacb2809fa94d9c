// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/node/etcd_ports.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/storage/durable_files.hpp"

#include <algorithm>

namespace quorate {

namespace {

using opened_socket = std::variant<listening_socket, failure>;
/// `listening_socket::open` and `open_unix`, or a stand-in. Without a host, the URL is that of a Unix socket.
using socket_opener = std::function<opened_socket(const service_url&, const std::string& purpose)>;

opened_socket open_socket(const service_url& url, const std::string& purpose) {
  return url.host.empty() ? listening_socket::open_unix(url.socket_path, purpose)
                          : listening_socket::open(url.host, url.port, purpose);
}

/// Whether Linux refuses a listener on both hosts at one port. A name counts as an IPv4 address of its own.
bool overlap(std::string_view first, std::string_view second) {
  constexpr std::string_view mapped_ipv4 = "::ffff:";
  for (auto* host : {&first, &second})
    if (host->starts_with(mapped_ipv4) && host->contains('.'))
      host->remove_prefix(mapped_ipv4.size());
  const auto covers = [](std::string_view wide, std::string_view other) {
    return wide == "::" || (wide == "0.0.0.0" && !other.contains(':'));
  };
  return first == second || covers(first, second) || covers(second, first);
}

/// As in Go, 0.0.0.0 also takes IPv6 if it can.
opened_socket listen_at_url(const service_url& url, const std::string& purpose, const socket_opener& open) {
  if (url.host == "0.0.0.0") {
    auto wider = url;
    wider.host = "::";
    if (auto both = open(wider, purpose); std::holds_alternative<listening_socket>(both))
      return both;
  }
  return open(url, purpose);
}

/// Two URLs may name one socket, as "localhost" and "127.0.0.1" do.
status add_listener(std::vector<etcd_listener>& all, const service_url& url, const std::string& purpose,
                    bool serves_methods, const socket_opener& open) {
  const auto place = url.host.empty() ? url.socket_path : url.address();
  if (const auto same = std::ranges::find(all, place, &etcd_listener::place);
      same != all.end() && (url.host.empty() || url.port != 0)) {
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
  auto failed = take_value(listen_at_url(url, purpose, open), added.socket);
  added.place = url.host.empty() || url.port != 0 ? place : endpoint(url.host, added.socket.port());
  return failed;
}

status open_peer_and_http_ports(booted_node& node, const etcd_mode::settings& wanted,
                                const socket_opener& open) {
  for (const auto& url : wanted.peer_listeners)
    if (auto failed = add_listener(node.peer_listeners, url, "other nodes", false, open))
      return failed;
  const auto& self = node.self;
  if (self.http_port == 0)
    return std::nullopt;
  ENSURE(!self.http_host.empty(), "the HTTP port has no host");
  const service_url http{"http = " + endpoint(self.http_host, self.http_port), false, self.http_host,
                         self.http_port};
  return take_value(open(http, "clients"), node.http_port);
}

status open_client_urls(booted_node& node, const etcd_mode::settings& wanted, const socket_opener& open) {
  for (const auto& url : wanted.client_listeners) {
    if (auto failed = add_listener(node.etcd_listeners, url, "etcd clients", true, open))
      return failed;
    node.etcd_addresses.append(node.etcd_addresses.empty() ? "" : ",").append(url.text);
    if (url.port == 0 && !url.host.empty())
      node.etcd_addresses.append(" (").append(node.etcd_listeners.back().place).append(")");
  }
  for (const auto& url : wanted.metrics_listeners)
    if (auto failed = add_listener(node.etcd_listeners, url, "metrics", false, open))
      return failed;
  return std::nullopt;
}

/// The system reports a port that this node holds as if another process held it.
status explain_own_clash(status failed, const etcd_mode::settings& wanted, const node_spec& self) {
  if (failed && failed->code == errc::in_use)
    if (const auto clash = check_ports(wanted, self))
      failed->message = "cannot listen: " + clash->message;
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

status check_ports(const etcd_mode::settings& wanted, const node_spec& self) {
  std::vector<std::pair<service_url, std::string>> taken;
  const auto reserve = [&](const service_url& url, const std::string& purpose) -> opened_socket {
    const auto other = std::ranges::find_if(taken, [&](const auto& one) {
      return url.port != 0 && url.port == one.first.port && overlap(url.host, one.first.host);
    });
    if (other != taken.end())
      return failure{errc::bad_config, url.text + " for " + purpose + " has the same port as " +
                                           other->first.text + " for " + other->second +
                                           "; remove one, or give it another port"};
    taken.emplace_back(url, purpose);
    return listening_socket{};
  };
  booted_node node;
  node.self = self;
  const auto failed = open_peer_and_http_ports(node, wanted, reserve);
  return failed ? failed : open_client_urls(node, wanted, reserve);
}

status bind_peer_and_http_ports(booted_node& node, const etcd_mode::settings& wanted) {
  return explain_own_clash(open_peer_and_http_ports(node, wanted, open_socket), wanted, node.self);
}

status bind_client_urls(booted_node& node, const etcd_mode::settings& wanted) {
  return explain_own_clash(open_client_urls(node, wanted, open_socket), wanted, node.self);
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
