// SPDX-License-Identifier: BSD-3-Clause
// A node with several client edges.
#include "runtime/embed/local_cluster.hpp"
#include "runtime/ports/http/http_gateway.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "tests/runtime/edges/http/idle_backend.hpp"
#include "tests/runtime/edges/http/page_client.hpp"
#include "tests/runtime/node/lone_node.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <doctest/doctest.h>

#include <map>
#include <mutex>
#include <optional>
#include <thread>

using namespace quorate;

namespace two_gateways_test {

namespace {

/// One node that is a cluster of its own, and its HTTP gateways.
class node_with_gateways : private idle_backend {
public:
  explicit node_with_gateways(std::initializer_list<edge_id> edges) {
    quorate::initialize();
    config_.set("caf.scheduler.max-threads", 1);
    system_ = std::make_unique<caf::actor_system>(config_);
    auto h = quorate::testing::lone_node_setup();
    h.fatal = [](const std::string& message) { FAIL(message); };
    for (const auto edge : edges) {
      http_options options;
      options.edge = edge;
      options.pages = http_pages();
      gateways_.push_back(std::make_unique<http_gateway>("127.0.0.1:0", options, interfaces()));
      h.replies.add(edge, [gateway = gateways_.back().get()](std::vector<client_reply> replies) {
        gateway->answer(std::move(replies));
      });
    }
    host_ = std::make_unique<node_host>(*system_, std::move(h));
    for (const auto& gateway : gateways_)
      REQUIRE_FALSE(gateway->start());
  }
  ~node_with_gateways() override {
    for (const auto& gateway : gateways_)
      gateway->stop();
    host_->stop();
  }

  [[nodiscard]] page_client client(std::size_t gateway) const {
    return page_client{gateways_[gateway]->port()};
  }

private:
  void submit(std::vector<client_request> requests) override { host_->submit(std::move(requests)); }

  caf::actor_system_config config_;
  std::unique_ptr<caf::actor_system> system_;
  std::vector<std::unique_ptr<http_gateway>> gateways_;
  std::unique_ptr<node_host> host_;
};

std::string entry(std::size_t gateway, int number) {
  return R"({"key":"g)" + std::to_string(gateway) + R"(","value":)" + std::to_string(number) + "}";
}

/// The index in the answer to an append; nothing where it was no success.
std::optional<std::uint64_t> index_in(const std::optional<page_reply>& reply) {
  constexpr std::string_view before = R"("index":)";
  if (!reply || reply->status != 200 || reply->body.find(before) == std::string::npos)
    return std::nullopt;
  return std::stoull(reply->body.substr(reply->body.find(before) + before.size()));
}

}  // namespace

TEST_CASE("each of a node's gateways gets the answers to its own requests, and no others") {
  // Their tokens differ in nothing but the edge.
  const node_with_gateways node{edge_id{0}, edge_id{1}, edge_id{254}};
  constexpr int rounds = 40;
  std::map<std::uint64_t, std::string> by_index;
  std::mutex mutex;
  std::vector<std::thread> clients;
  for (std::size_t g = 0; g < 3; ++g)
    clients.emplace_back([&, g] {
      auto client = node.client(g);
      for (int i = 0; i < rounds; ++i) {
        const auto index = index_in(client.post("/append_log", entry(g, i)));
        const std::lock_guard lock{mutex};
        REQUIRE(index);
        CHECK(
            by_index.emplace(*index, R"("key":"g)" + std::to_string(g) + R"(","value":)" + std::to_string(i))
                .second);
      }
    });
  for (auto& thread : clients)
    thread.join();
  REQUIRE(by_index.size() == 3 * rounds);
  // Where each append was said to be, it is; whichever gateway is asked.
  for (const auto& [index, text] : by_index) {
    auto client = node.client(index % 3);
    const auto page = client.get("/log?limit=1&from=" + std::to_string(index));
    REQUIRE(page);
    CHECK(page->body.find(text) != std::string::npos);
  }
}

}  // namespace two_gateways_test
