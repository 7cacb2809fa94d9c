// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/member_status.hpp"

namespace quorate {

node_status status_of_node(const wire::Member& record, bool votes, const status_board::contents& board,
                           node_id self, const cluster_spec& spec) {
  node_status node{node_id{record.id()}, disk_id{record.disk()}, record.name(),
                   record.address(),     record.etcd(),          votes};
  // A node publishes its addresses shortly after it has started.
  if (const auto* configured = spec.find(node.name)) {
    if (node.peer_address.empty())
      node.peer_address = address_of(*configured);
    if (node.etcd_address.empty())
      node.etcd_address = etcd_address_of(*configured);
  }
  if (node.id == self) {
    node.reachable = true;
    node.disk_full = board.peers.disk >= disk_level::full;
    node.state_differs = !board.replica.quarantine.empty();
  } else if (const auto peer = board.peers.peers.find(node.id); peer != board.peers.peers.end()) {
    node.reachable = peer->second.reachable;
    node.disk_full = peer->second.disk >= disk_level::full;
    node.state_differs = board.replica.not_served_by.contains(node.id);
  }
  return node;
}

}  // namespace quorate
