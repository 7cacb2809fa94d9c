// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/former_peers.hpp"

#include <algorithm>

namespace quorate {

void add_former_peers(std::vector<transport_peer>& peers, const wire::Epoch& record, const cluster_spec& spec,
                      const node_spec& self) {
  for (const auto& gone : record.former()) {
    const node_id id{gone.id()};
    if (gone.name() != self.name && std::ranges::find(peers, id, &transport_peer::id) == peers.end() &&
        std::ranges::find(spec.nodes, id, &node_spec::id) == spec.nodes.end())
      peers.push_back({.id = id, .name = gone.name(), .disk = disk_id{gone.disk()}});
  }
}

}  // namespace quorate
