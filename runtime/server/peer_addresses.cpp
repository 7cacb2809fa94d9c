// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/peer_addresses.hpp"

#include "actors/limits.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/members/listings.hpp"

#include <algorithm>
#include <map>

namespace quorate {

std::vector<member> known_nodes(const wire::Epoch& record, const wire::Epoch& at_join) {
  auto all = members_of(record);
  for (const auto& o : observers_of(record))
    all.push_back(o);
  for (const auto& m : members_of(at_join))
    if (std::ranges::none_of(all, [&](const member& known) { return known.id == m.id; }))
      all.push_back(m);
  std::ranges::sort(all, std::greater{}, &member::id);
  return all;
}

std::vector<transport_peer> peers_among(const std::vector<member>& nodes, const wire::Epoch& record,
                                        const cluster_spec& spec, const node_spec& self,
                                        const wire::Epoch& at_join) {
  const auto large = is_large_cluster(record);
  const auto self_votes = is_member(record, self.id);
  std::map<std::string_view, const member*> newest_of_name;
  std::vector<transport_peer> peers;
  for (const auto& m : nodes) {
    if (m.id == self.id || m.name == self.name)
      continue;
    transport_peer p{.id = m.id, .name = m.name, .disk = m.disk};
    p.votes = is_member(record, m.id) || is_member(at_join, m.id);
    p.policy = policy_between(large, self_votes, p.votes);
    // An older ID of a name is dialled only if it has a different address, from which it may still vote.
    const auto [newest, is_newest] = newest_of_name.try_emplace(m.name, &m);
    if (is_newest || (!m.address.empty() && m.address != newest->second->address)) {
      std::vector<std::pair<std::string, std::uint16_t>> addresses;
      const auto add = [&](const std::string& host, std::uint16_t port) {
        if (!host.empty() && std::ranges::find(addresses, std::pair{host, port}) == addresses.end())
          addresses.emplace_back(host, port);
      };
      const auto read = [&](const std::string& address) {
        if (const auto place = split_endpoint(address))
          add(place->first, place->second);
      };
      if (const auto* listing = listing_of(record, m.disk))
        read(listing->address());
      read(m.address);
      if (const auto* known = spec.find(m.name))
        add(known->host, known->port);
      for (const auto& t : at_join.members())
        if (t.name() == m.name)
          read(t.address());
      if (!addresses.empty())
        std::tie(p.host, p.port) = addresses[0];
      if (addresses.size() > 1)
        std::tie(p.other_host, p.other_port) = addresses[1];
    }
    peers.push_back(std::move(p));
  }
  return peers;
}

connection_policy configured_policy(const cluster_spec& spec, const node_spec& self, const node_spec& other) {
  const auto observers = static_cast<std::size_t>(std::ranges::count(spec.nodes, false, &node_spec::votes));
  return policy_between(observers > limits::small_cluster_observers_max, self.votes, other.votes);
}

node_status published_status(const wire::Member& record, bool votes, const cluster_spec& spec) {
  node_status node{node_id{record.id()}, disk_id{record.disk()}, record.name(),
                   record.address(),     record.etcd(),          votes};
  if (const auto* configured = spec.find(node.name)) {
    if (node.peer_address.empty())
      node.peer_address = address_of(*configured);
    if (node.etcd_address.empty())
      node.etcd_address = etcd_address_of(*configured);
  }
  return node;
}

}  // namespace quorate
