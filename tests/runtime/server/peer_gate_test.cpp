// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/node/peer_gate.hpp"
#include "runtime/members/epoch_record.hpp"

#include <doctest/doctest.h>

namespace quorate::peer_gate_test {

TEST_CASE("a node with a TLS listener dials without TLS only a current member with an http URL") {
  etcd_mode::Bootstrap plan;
  plan.add_peers()->set_name("b");
  plan.mutable_peers(0)->add_urls("http://127.0.0.1:2380");
  peer_gate gate{{}, plan, {}};
  const auto attempts = [&](bool listens_with_tls) {
    std::string schemes;
    for (std::uint64_t attempt = 0; attempt < 6; ++attempt)
      schemes += gate.dials_with_tls("b", attempt, listens_with_tls) ? 's' : '-';
    return schemes;
  };
  auto record = founding_epoch({{node_id{1}, "a", disk_id{11}}, {node_id{2}, "b", disk_id{12}}}, "paxos", {});
  gate.update(record);
  CHECK(attempts(false) == "------");
  CHECK(attempts(true) == "-s--s-");
  SUBCASE("its URL is updated") {
    record.add_listings()->set_disk(12);
    record.mutable_listings(0)->add_peer_urls("https://127.0.0.1:2380");
    gate.update(record);
    CHECK(attempts(false) == "ssssss");
  }
  SUBCASE("it is removed") {
    record.mutable_members()->RemoveLast();
    gate.update(record);
  }
  CHECK(attempts(true) == "ssssss");
}

}  // namespace quorate::peer_gate_test
