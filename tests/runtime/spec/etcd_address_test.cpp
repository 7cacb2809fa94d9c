// SPDX-License-Identifier: BSD-3-Clause
#include "tests/runtime/spec/spec_fixture.hpp"

namespace etcd_address_test {

using namespace quorate;
using namespace quorate::spec_fixture;

namespace {

std::string with_etcd_at(const std::string& address) {
  return with(R"(8102")", R"(8102", etcd = ")" + address + "\"");
}

}  // namespace

TEST_CASE("the etcd address is optional, and a wildcard is advertised as the node's host") {
  const auto spec = spec_of(with_etcd_at("0.0.0.0:2379"));
  CHECK(etcd_address_of(spec.nodes[0]).empty());
  CHECK(etcd_address_of(spec.nodes[1]) == "127.0.0.1:2379");
  CHECK(etcd_address_of(spec_of(with_etcd_at("[::1]:2379")).nodes[1]) == "[::1]:2379");
  CHECK(spec_of(with("nodes", "etcd { progress = 100ms }\nnodes")).etcd.progress ==
        std::chrono::milliseconds{100});
}

TEST_CASE("an etcd address must be well-formed and unused") {
  for (const auto* address :
       {"2379", "127.0.0.1:0", "127.0.0.1:8102", "0.0.0.0:8102", "127.0.0.1:7102", "127.0.0.1:8101"})
    CHECK_MESSAGE(message_of(parse_spec(with_etcd_at(address), known())).find("nodes[1].etcd: ") !=
                      std::string::npos,
                  address);
}

TEST_CASE("beyond loopback, the etcd API needs TLS for clients or insecure") {
  auto spec = spec_of(with_etcd_at("0.0.0.0:2379"));
  CHECK_FALSE(check_etcd_encryption(spec, spec.nodes[0]));
  CHECK(check_etcd_encryption(spec, spec.nodes[1]));
  spec.tls.ca = "ca.pem";
  CHECK_FALSE(check_etcd_encryption(spec, spec.nodes[1]));
  spec.tls.clients = false;
  CHECK(check_etcd_encryption(spec, spec.nodes[1]));
  spec.insecure = true;
  CHECK_FALSE(check_etcd_encryption(spec, spec.nodes[1]));
}

}  // namespace etcd_address_test
