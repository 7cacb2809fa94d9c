// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/messages/pools.pb.h"
#include "runtime/ports/gateway/edge_backend.hpp"
#include "tests/runtime/edges/http/parsed_call.hpp"

namespace quorate::pool_pages_test {

namespace {

using namespace std::chrono_literals;

/// A node with the pool "renderer". Any Protobuf type will do as its message.
struct pool_node final : idle_backend {
  pool_node() {
    message_handler render{"demo.Render", "void", false, &pool_wire::Pool::default_instance()};
    render.key_of = [](std::string_view) { return "o1"; };
    pool.messages = {"renderer", 1, {render, {"demo.Opaque", "void"}}};
    pool.idempotent = {"demo.Render"};
  }

  bool has_joined() const override { return true; }
  std::uint32_t level() const override { return pools_level - 1; }
  const pool_interface* find_pool(std::string_view name) const override {
    return name == pool.name() ? &pool : nullptr;
  }
  std::vector<std::string> pool_names() const override { return {pool.name()}; }

  [[nodiscard]] http_call call(std::string_view method, std::string_view target) const {
    auto result = parse_call({method, target, {}}, backend);
    REQUIRE(std::holds_alternative<http_call>(result));
    return std::get<http_call>(std::move(result));
  }

  pool_interface pool;
  edge_backend backend = interfaces();
};

}  // namespace

TEST_CASE("a call of a pool is encoded like an actor's command, and has a timeout of its own") {
  const pool_node node;
  const auto request = node.call("POST", "/pools/renderer/Render").request;
  CHECK(request.for_pool);
  CHECK(request.is_idempotent);
  CHECK((request.kind == request_kind::write));
  CHECK(request.key == "renderer/o1");
  CHECK(
      (request.body.view() == make_actor_request({"renderer", "demo.Render", "o1", ""}, false).body.view()));
  CHECK((request.timeout == 30s));
  CHECK((node.call("POST", "/pools/renderer/Render?timeout_ms=5s").request.timeout == 5s));
  CHECK((node.call("POST", "/pools/renderer/Render?timeout_ms=2h").request.timeout == 2h));
}

TEST_CASE("a wrong request to a pool is refused at once") {
  const pool_node node;
  for (const auto& bad : {bad_request{"/pools/render/Render", 404, "not_found", "this node has: renderer"},
                          {"/pools/renderer/Paint", 404, "not_found", "handles: demo.Render, demo.Opaque"},
                          {"/pools/renderer/Opaque", 400, "invalid_command", "no JSON form"},
                          {"/pools/renderer/Render", 400, "wrong_field", "not a valid demo.Render"}})
    check_error(at_once("POST", bad.body_or_target, R"({"colour":1})", node.backend), bad);
  http_request keyed{"POST", "/pools/renderer/Render", "{}"};
  keyed.fields.idempotency_key = "once";
  check_error(std::get<http_answer>(parse_call(keyed, node.backend)),
              {"", 400, "bad_parameter", "Idempotency-Key"});
  check_error(at_once("DELETE", "/pools/billing/fences", {}, node.backend),
              {"", 400, "not_spoken", "level 8"});
  check_error(at_once("DELETE", "/pools/a%2Fb/fences", {}, node.backend),
              {"", 400, "bad_path", "not a valid name"});
  check_error(error_answer(errc::no_instance, ""), {"", 503, "no_instance", "not executed"});
}

TEST_CASE("GET /pools shows the survey, with the messages of this program's pools") {
  const pool_node node;
  const auto call = node.call("GET", "/pools");
  CHECK(call.request.for_pool);
  CHECK((call.request.kind == request_kind::read_local));
  CHECK((call.request.timeout == 5s));
  pool_wire::Survey survey;
  auto& billing = *survey.add_pools();
  billing.set_name("billing");
  billing.add_nodes()->mutable_pool()->set_lease(7);
  billing.add_nodes()->mutable_pool()->set_last_failure("\xff");
  survey.add_pools()->set_name("renderer");
  auto pools = nlohmann::json::parse(call.answer(survey.SerializeAsString()).body).at("pools");
  CHECK(pools[0]["nodes"][0]["token"] == 7);
  CHECK_FALSE(pools[0]["nodes"][1].contains("token"));
  CHECK_FALSE(pools[0].contains("messages"));
  CHECK(pools[1]["messages"][0].dump() ==
        R"({"idempotent":true,"json":true,"name":"demo.Render","response":"void"})");
}

}  // namespace quorate::pool_pages_test
