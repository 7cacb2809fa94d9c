// SPDX-License-Identifier: BSD-3-Clause
// Reconfigurations between the HTTP routes and the replica.
#include "runtime/ports/gateway/reconfiguration.hpp"
#include "tests/runtime/edges/http/parsed_call.hpp"
#include "tests/runtime/edges/http/served_gateway.hpp"

#include <doctest/doctest.h>

using namespace quorate;

namespace reconfiguration_test {

TEST_CASE("a replica's reply to a reconfiguration is decoded") {
  wire::Epoch epoch;
  epoch.set_protocol("a\tb\nc");
  const auto decoded = reconfiguration_reply::decode(
      cluster_wish::kind::add, errc::ok, "waiting for n4 to start\t1-2-3\n" + epoch.SerializeAsString());
  CHECK(decoded.state == "waiting");
  CHECK(decoded.detail == "for n4 to start");
  CHECK(decoded.id == "1-2-3");
  CHECK(decoded.epoch.protocol() == epoch.protocol());
  CHECK(reconfiguration_reply::decode(cluster_wish::kind::add, errc::ok, "closed\n").complete());
  CHECK(reconfiguration_reply::decode(cluster_wish::kind::add, errc::ok, "closed").state.empty());
  CHECK(reconfiguration_reply::decode(cluster_wish::kind::add, errc::no_quorum, "why").message == "why");
}

TEST_CASE("a reconfiguration route yields a typed request") {
  const auto call = accepted("DELETE", "/cluster/nodes/n2?force=true&timeout_ms=7");
  REQUIRE(call.reconfiguration);
  CHECK(call.reconfiguration->what == cluster_wish::kind::remove);
  CHECK(call.reconfiguration->node.name == "n2");
  CHECK(call.reconfiguration->force);
  CHECK(call.request.timeout == std::chrono::milliseconds{7});
}

TEST_CASE("a node without a cluster refuses a reconfiguration") {
  served_gateway node;
  auto client = node.client();
  REQUIRE(client.send("DELETE /cluster/nodes/n2 HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"));
  const auto reply = client.receive();
  CHECK((reply && reply->status == 503 && says(*reply, "not_founded")));
  CHECK(node.batches().empty());
}

}  // namespace reconfiguration_test
