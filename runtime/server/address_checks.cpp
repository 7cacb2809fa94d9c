// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/address_checks.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/base/sockets/name_lookup.hpp"

#include <set>

namespace quorate {

namespace {

constexpr std::chrono::seconds host_lookup_time{2};
constexpr std::size_t peer_lookups_max = 4;
constexpr std::string_view debian_own_address = "127.0.1.1";

/// Empty if the host does not resolve in time.
std::string first_address_of(const std::string& host) {
  const auto found = system_lookup().find(host, host_lookup_time);
  const auto* addresses = std::get_if<std::vector<std::string>>(&found);
  return addresses == nullptr ? std::string{} : addresses->front();
}

/// Returns the address of a peer, preferably one on another machine; empty if none resolves.
std::string sample_peer_address(const cluster_spec& spec, const node_spec& self) {
  std::set<std::string> tried;
  std::string local;
  for (const auto& peer : spec.nodes) {
    if (peer.name == self.name || tried.size() == peer_lookups_max || !tried.insert(peer.host).second)
      continue;
    auto address = first_address_of(peer.host);
    if (is_loopback(address))
      local = std::move(address);
    else if (!address.empty())
      return address;
  }
  return local;
}

}  // namespace

node_spec with_reachable_binds(const cluster_spec& spec, node_spec self, node_logger& log) {
  std::optional<std::string> peer;
  const auto choose = [&](const std::string& key, std::string& host, std::uint16_t port, bool is_encrypted) {
    const auto own = host.empty() || ip_address(host) ? "" : first_address_of(host);
    if (!is_loopback(own))
      return;
    if (!peer)
      peer = sample_peer_address(spec, self);
    // The peers' names may resolve only later.
    const auto has_remote_peers =
        peer->empty() ? spec.nodes.size() > 1 && own == debian_own_address : !is_loopback(*peer);
    const std::string wildcard = peer->contains(':') ? "::" : "0.0.0.0";
    const auto cause = host + " resolves to " + own + " here, which other machines cannot reach; ";
    const auto setting = key + " = \"" + endpoint(wildcard, port) + "\"";
    // A name that the peers do not use may be meant for this machine only.
    if (is_encrypted && has_remote_peers && host == self.host) {
      host = wildcard;
      log.write(severity::info, "node", cause + "using " + setting);
    } else if (is_loopback(*peer) && host == self.host) {
      log.write(severity::info, "node",
                "the cluster runs on one machine; " + key + " binds the loopback address " +
                    endpoint(own, port));
    } else {
      log.write(severity::warning, "node",
                cause + "correct /etc/hosts, or set " + setting + " for this node");
    }
  };
  const auto has_tls = !spec.tls.ca.empty();
  choose("listen", self.listen_host, self.listen_port, has_tls);
  choose("http", self.http_host, self.http_port, has_tls && spec.tls.clients);
  choose("etcd", self.etcd_host, self.etcd_port, has_tls && spec.tls.clients);
  return self;
}

void check_advertised_hosts(const cluster_spec& spec, const node_spec& self, const tls_context* tls,
                            node_logger& log) {
  // Peers check the identity in a certificate, not its hosts.
  if (tls == nullptr || !spec.tls.clients)
    return;
  std::set<std::string> hosts;
  for (const auto& address : {client_address_of(self), etcd_address_of(self)})
    if (const auto parts = split_endpoint(address))
      hosts.insert(parts->first);
  for (const auto& host : hosts)
    if (!tls->is_valid_for(host))
      log.write(
          severity::warning, "node",
          "this node advertises " + host +
              ", but its certificate lacks that host, so clients that follow the member list reject it; "
              "issue one that has it (quorate cert node " +
              spec.name + " " + self.name + "@" + host + ")");
}

}  // namespace quorate
