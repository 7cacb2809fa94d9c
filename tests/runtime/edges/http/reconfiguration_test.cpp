// SPDX-License-Identifier: BSD-3-Clause
// Reconfigurations between the HTTP routes and the replica.
#include "runtime/ports/gateway/reconfiguration.hpp"
#include "tests/runtime/edges/http/parsed_call.hpp"
#include "tests/runtime/edges/http/served_gateway.hpp"

#include <doctest/doctest.h>

using namespace quorate;

namespace reconfiguration_test {

TEST_CASE("a reconfiguration reply survives its encoding") {
  reconfiguration_reply reply{.state = "waiting", .detail = "for n4 to start", .id = "1-2-3"};
  reply.epoch.set_protocol("a\tb\nc");
  const auto decoded = reconfiguration_reply::decode(cluster_wish::kind::add, errc::ok, reply.encode());
  CHECK(decoded.state == reply.state);
  CHECK(decoded.detail == reply.detail);
  CHECK(decoded.id == reply.id);
  CHECK(decoded.epoch.protocol() == reply.epoch.protocol());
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

page_result released_handler(const page_request&, const edge_backend&) {
  client_request request;
  request.change = std::make_shared<const cluster_wish>(cluster_wish{.what = cluster_wish::kind::level});
  return request;
}

TEST_CASE("a handler and a backend written for an earlier release still work") {
  const http_page own[] = {
      {{http_method::put}, "/own", page_class::write, {}, released_handler, pages::change_answer}};
  const edge_backend backend{.submit = {}, .health = {}, .cluster = {}, .warn = {}, .services = true};
  const auto call =
      std::get<http_call>(http_routes{own}.find({"PUT", "/own", ""}, backend, std::chrono::seconds{1}));
  REQUIRE(call.reconfiguration);
  CHECK(call.reconfiguration->what == cluster_wish::kind::level);
  CHECK(pages::change_answer("closed\n", "n1").status == 200);
}

TEST_CASE("a backend without an administration interface gets a reconfiguration as a request") {
  served_gateway node{{}, false};
  auto client = node.client();
  REQUIRE(client.send("DELETE /cluster/nodes/n2 HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"));
  const auto request = node.await(1).at(0);
  REQUIRE(static_cast<bool>(request.change));
  CHECK(request.change->node.name == "n2");
  node.gateway().answer({{request.id, errc::ok, payload{"closed\n"}}});
  const auto reply = client.receive();
  CHECK((reply && reply->status == 200));
}

}  // namespace reconfiguration_test
