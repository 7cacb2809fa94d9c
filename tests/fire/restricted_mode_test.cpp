// SPDX-License-Identifier: BSD-3-Clause
// A node whose config file has neither tls nor insecure, as clients on other hosts see it. Needs this suite's private network.
#include "runtime/client/kv.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "tests/fire/world.hpp"
#include "tests/harness/process/process_cluster.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <fstream>
#include <future>
#include <set>

namespace quorate::testing::restricted_mode_test {

namespace {

bool names_remedies(std::string_view text) {
  return text.find("cluster.tls") != text.npos && text.find("cluster.insecure") != text.npos;
}

void check_every_route(http_client& remote) {
  const std::set<std::string_view> released{"/append_log", "/log", "/healthz", "/cluster", "/balancer"};
  for (const auto& route : http_pages())
    for (const auto* method : {"GET", "PUT", "POST", "DELETE"}) {
      if (!route.methods.has(*method_named(method)))
        continue;
      std::string path{route.path};
      if (const auto at = path.find("{name}"); at != path.npos)
        path.replace(at, std::string_view{"{name}"}.size(), "1");
      CAPTURE(path);
      const auto response = remote.request(method, path, "");
      REQUIRE(response);
      CHECK((response->status == 403 && names_remedies(response->body)) == !released.contains(path));
    }
}

}  // namespace

TEST_CASE("without tls or insecure, remote clients get only the API of the first release") {
  if (!why_no_own_world().empty())
    return report_skip("restricted mode", why_no_own_world());
  const private_network network{1};
  REQUIRE(network.trouble().empty());
  // This process's own address on the private bridge.
  const auto bridge = network.host(254);
  process_cluster cluster{{.nodes = 1}};
  INFO(cluster.report());
  const auto port = cluster.peer_port(1);
  std::ofstream{cluster.spec()} << "cluster {\n name = \"processes\"\n"
                                << R"( nodes = [{ name = "n1", host = ")" << bridge << R"(", port = )" << port
                                << R"(, listen = "0.0.0.0:)" << port << R"(", http = "0.0.0.0:)"
                                << cluster.http_port(1) << "\" }]\n}\n";
  REQUIRE(cluster.start());
  CHECK(cluster.wait_log(1, "UNENCRYPTED"));

  http_client remote_http{{bridge, cluster.http_port(1)}};
  check_every_route(remote_http);
  CHECK(remote_http.post("/append_log", R"({"key":"k","value":1})").value().status == 200);
  CHECK(cluster.client(1).request("PUT", "/kv/k", "v").value().status / 100 == 2);

  std::promise<errc> stream;
  quorate::client remote{client_options::to("processes", bridge + ":" + std::to_string(port))};
  CHECK(remote.settle("k", to_service(append_log_service, "2")).code == errc::ok);
  CHECK(remote.settle("k", to_service(append_log_service, "")).code == errc::forbidden);
  CHECK(names_remedies(kv{remote}.put("k", "w").why));
  CHECK(names_remedies(kv{remote}.get("k").why));
  remote.follow(key_value_service, 0, [&](const feed_part& part) { stream.set_value(part.code); });
  CHECK(stream.get_future().get() == errc::invalid_command);

  quorate::client local{client_options::to("processes", "127.0.0.1:" + std::to_string(port))};
  CHECK(kv{local}.put("k", "w").ok());
  CHECK(kv{local}.get("k").ok());
}

}  // namespace quorate::testing::restricted_mode_test
