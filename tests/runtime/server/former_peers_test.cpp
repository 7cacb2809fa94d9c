// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/former_peers.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::former_peers_test {

TEST_CASE("a former node may connect with its disk, and is not dialled") {
  wire::Epoch record;
  for (std::uint32_t id = 1; id <= 4; ++id) {
    auto& gone = *record.add_former();
    gone.set_id(id);
    gone.set_name("n" + std::to_string(id));
    gone.set_disk(100 + id);
  }
  node_spec self;
  self.name = "n1";
  cluster_spec spec;
  spec.nodes.emplace_back().id = node_id{2};
  std::vector<transport_peer> peers{{node_id{3}, "n3", "host"}};
  add_former_peers(peers, record, spec, self);
  REQUIRE(peers.size() == 2);
  CHECK(peers[1].id == node_id{4});
  CHECK(peers[1].disk == disk_id{104});
  CHECK(peers[1].host.empty());
}

}  // namespace quorate::testing::former_peers_test
