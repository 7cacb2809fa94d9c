// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/certificates.hpp"
#include "runtime/base/tls/tls_context.hpp"
#include "tests/harness/core/temporary_directory.hpp"
#include "tests/runtime/edges/grpc/grpc_test_server.hpp"

namespace grpc_tls_test {

using namespace quorate;
using grpc_fixture::outcome;
using grpc_fixture::test_server;

TEST_CASE("grpc: over TLS a call knows its user, and a revocation ends even an idle stream") {
  const testing::temporary_directory directory;
  const auto path = [&](const std::string& name) { return (directory / name).string(); };
  REQUIRE_FALSE(make_authority(path("ca"), "demo"));
  REQUIRE_FALSE(begin_revocations(path("ca")));
  REQUIRE_FALSE(issue_certificate(path("ca"), path("n1"), {"spiffe://demo/node/n1", {"127.0.0.1"}}));
  REQUIRE_FALSE(issue_certificate(path("ca"), path("alice"), {"spiffe://demo/user/alice", {}}));
  const auto tls = std::get<std::shared_ptr<tls_context>>(
      tls_context::load({path("ca.pem"), path("n1.pem"), path("n1.key"), path("crl.pem")}, "demo"));
  test_server s{{.streams = tls->streams_for_etcd_clients([](const std::string&, const std::string&) {})}};
  const auto alice =
      s.client.connect({"127.0.0.1", s.server.port(), path("ca.pem"), path("alice.pem"), path("alice.key")});
  const auto anonymous = s.client.connect({"127.0.0.1", s.server.port(), path("ca.pem")});

  const std::string large(2'000'000, 'l');
  CHECK((s.call(alice, "/Echo", large).response == large));
  std::optional<outcome> end;
  s.client.call(alice, "/Hold", "", test_server::into(end));
  s.run_until([&] { return s.held == 1; });
  std::string peer;
  s.release([&](const grpc_call& call) { peer = call.peer_identity() + " at " + call.peer_address(); });
  CHECK(peer == "user/alice at 127.0.0.1");

  REQUIRE_FALSE(revoke_certificate(path("ca"), path("alice.pem")));
  REQUIRE(std::holds_alternative<tls_context::renewal>(tls->renew()));
  s.run_until([&] { return end.has_value() && s.cancelled == 1; });
  CHECK(end->code == grpc_code::unavailable);
  CHECK(s.call(alice, "/Echo", "").code == grpc_code::unavailable);
  CHECK(s.call(anonymous, "/Echo", "").code == grpc_code::ok);
}

}  // namespace grpc_tls_test
