// SPDX-License-Identifier: BSD-3-Clause
// The table of all pages, and the pages that are answered at once.
#include "runtime/ports/http/pages/custom_routes.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include "tests/runtime/edges/http/parsed_call.hpp"

#include <array>
#include <optional>
#include <set>

using namespace quorate;
using namespace std::chrono_literals;

namespace pages_test {

namespace {

constexpr std::array all_methods{http_method::get,     http_method::head,  http_method::post,
                                 http_method::put,     http_method::patch, http_method::del,
                                 http_method::options, http_method::trace};

/// What all rows of a path take.
method_set taken_at(std::string_view path) {
  method_set out;
  for (const auto& page : http_pages())
    // The path of an increment is also the path of a key.
    // A message may be named "events", "lease" or "consumer".
    if (page.path == path || (page.path.ends_with("/kv/{name}") && path.starts_with(page.path)) ||
        (page.path.ends_with("/{message}") && path.starts_with(page.path.substr(0, page.path.rfind('/')))))
      out |= with_implied(page.methods);
  return out;
}

bool is_refused_method(const std::variant<http_call, http_answer>& result) {
  const auto* answer = std::get_if<http_answer>(&result);
  return answer != nullptr && answer->status == 405;
}

page_result nothing(const page_request& asked, const edge_backend&) {
  return http_answer{.body = std::string{to_string(asked.method)}};
}
page_result a_write(const page_request&, const edge_backend&) {
  return client_request{};
}
http_answer no_answer(std::string_view, std::string_view) {
  return {};
}

}  // namespace

TEST_CASE("every page takes the methods of its rows, and what follows from them, and refuses all others") {
  for (const auto& page : http_pages()) {
    const auto allow = taken_at(page.path);
    for (const auto method : all_methods) {
      CAPTURE(page.path);
      CAPTURE(to_string(method));
      const auto result = parse_call({to_string(method), page.path, {}});
      CHECK(is_refused_method(result) == !allow.has(method));
      if (is_refused_method(result))
        CHECK(std::get<http_answer>(result).allow == allow);
    }
    CHECK(refusal("OPTIONS", page.path).status == 200);
    CHECK(refusal("OPTIONS", page.path).allow == allow);
  }
}

TEST_CASE("the table's rows are whole, and no two of them are for the same") {
  std::set<std::pair<std::string_view, http_method>> seen;
  method_set somewhere;
  for (const auto& page : http_pages()) {
    CAPTURE(page.path);
    CHECK(page.path.starts_with('/'));
    CHECK_FALSE(page.methods.empty());
    CHECK((page.handle != nullptr));
    CHECK((page.answer != nullptr || page.reconfigured != nullptr) ==
          (page.kind == page_class::write || page.kind == page_class::read));
    CHECK((page.events != nullptr) == (page.kind == page_class::stream));
    somewhere |= with_implied(page.methods);
    for (const auto method : all_methods)
      if (page.methods.has(method))
        CHECK(seen.emplace(page.path, method).second);
    // Where no page is, all of them are named.
    const auto lost =
        refusal("GET", page.path.starts_with("/keyspaces/{keyspace}/") ? "/keyspaces/k/nowhere" : "/nowhere");
    CHECK(lost.status == 404);
    CHECK(lost.body.find(page.path) != std::string::npos);
  }
  CHECK(refusal("OPTIONS", "*").allow == somewhere);
  CHECK(refusal("CONNECT", "n1:80").allow == somewhere);
  CHECK(refusal("GET", "/nowhere")
            .body.find("; try /append_log, /log, /log/watch, /log/trim, /command, /query, /livez, ") !=
        std::string::npos);
}

TEST_CASE("paths overlap if a target matches both") {
  const auto overlap = [](std::string_view one, std::string_view other) {
    CHECK(paths_overlap(one, other) == paths_overlap(other, one));
    return paths_overlap(one, other);
  };
  CHECK(overlap("/a", "/a"));
  CHECK(overlap("/a/{name}", "/{name}/b"));
  CHECK(overlap("/keyspaces/{keyspace}/{message}", "/keyspaces/k/split"));
  CHECK(overlap("/kv/{name}", "/kv/a/b/c"));
  CHECK(overlap("/kv/{name}/increment", "/kv/a/b/{name}"));
  CHECK_FALSE(overlap("/kv/{name}/increment", "/kv/a/b/c"));
  CHECK_FALSE(overlap("/a/{name}", "/a/b/c"));
  CHECK_FALSE(overlap("/a/{name}", "/a/"));
  CHECK_FALSE(overlap("/a", "/b"));
}

// For example, POST /actors/{name}/pause would hide the message "pause", and GET /kv/{name}/size the key "a/size".
TEST_CASE("no built-in route hides an actor, message, pool, workflow, keyspace or key") {
  const auto pages = http_pages();
  for (std::size_t i = 0; i < pages.size(); ++i)
    for (const auto& later : pages.subspan(i + 1)) {
      CAPTURE(pages[i].path);
      CAPTURE(later.path);
      // The names of the console's files are not a user's.
      if (pages[i].methods.meets(later.methods) && later.path != "/console/state")
        CHECK_FALSE(paths_overlap(pages[i].path, later.path));
    }
}

TEST_CASE("no route becomes reserved, because a released program may have it") {
  CHECK(std::ranges::count_if(http_pages(), is_reserved_route) == 56);
}

TEST_CASE("rows of one path are told apart by method, and paths by all their segments") {
  constexpr std::array<std::string_view, 1> one{"x"};
  const std::array<http_page, 4> pages{{
      {{http_method::get}, "/a", page_class::at_once, one, nothing},
      {{http_method::put, http_method::del}, "/a", page_class::at_once, {}, nothing},
      {{http_method::post}, "/a/b", page_class::at_once, {}, nothing},
      {{http_method::post}, "/c", page_class::write, {}, a_write, no_answer},
  }};
  const http_routes routes{pages};
  const auto find = [&](std::string_view method, std::string_view target) {
    return routes.find({method, target, {}, "carol"}, page_backend(), 7s);
  };
  const auto answer = [&](std::string_view method, std::string_view target) {
    return std::get<http_answer>(find(method, target));
  };
  for (const auto* method : {"GET", "PUT", "DELETE"})
    CHECK(answer(method, "/a").body == method);
  CHECK(answer("HEAD", "/a?x=1").body == "GET");
  CHECK(answer("PUT", "/a?x=1").status == 400);
  CHECK(text(answer("POST", "/a").allow) == "GET, HEAD, PUT, DELETE, OPTIONS");
  CHECK(answer("POST", "/a/b").body == "POST");
  CHECK(text(answer("GET", "/a/b").allow) == "POST, OPTIONS");
  for (const auto* path : {"/", "/b", "/a//", "/a/b//", "/a/b/c", "/a%2Fb", "/c/b", "//a"})
    CHECK_MESSAGE(answer("GET", path).status == 404, path);
  CHECK(text(answer("OPTIONS", "*").allow) == "GET, HEAD, POST, PUT, DELETE, OPTIONS");
  // Who asks goes along, and how long.
  const auto call = std::get<http_call>(find("POST", "/c"));
  CHECK(call.page == &pages[3]);
  CHECK(call.request.who.name == "carol");
  CHECK(call.request.timeout == 7s);
}

TEST_CASE("a page sees who asks") {
  const std::array<http_page, 1> pages{{{{http_method::get},
                                         "/me",
                                         page_class::at_once,
                                         {},
                                         [](const page_request& asked, const edge_backend&) -> page_result {
                                           return http_answer{.body = std::string{asked.who.name}};
                                         }}}};
  const http_routes routes{pages};
  CHECK(std::get<http_answer>(routes.find({"GET", "/me", {}, {"alice"}}, page_backend(), 5s)).body ==
        "alice");
  CHECK(std::get<http_answer>(routes.find({"GET", "/me", {}}, page_backend(), 5s)).body.empty());
}

TEST_CASE("a policy is read with its options, and what it answers with") {
  struct balanced_node : idle_backend {
    status set_balancer(balancers::chosen_policy chosen) override {
      told = std::move(chosen);
      return result;
    }
    std::optional<balancers::chosen_policy> told;
    status result;
  } node;
  auto& told = node.told;
  auto& result = node.result;
  const auto backend = node.interfaces();
  CHECK(at_once("PUT", "/balancer",
                R"({"options":{"explore_percent":10,"failure_weight":"3"},"policy":"adaptive"})", backend)
            .body == R"({"status":"success","policy":"adaptive"})");
  REQUIRE(told);
  CHECK(told->name == "adaptive");
  CHECK(told->options == balancers::policy_options{{"explore_percent", "10"}, {"failure_weight", "3"}});
  CHECK(told->make() != nullptr);
  CHECK(at_once("PUT", "/balancer", R"({"policy":"local"})", backend).status == 200);
  CHECK(told->options.empty());
  result = failure{errc::not_founded, "None yet."};
  check_error(at_once("PUT", "/balancer", R"({"policy":"local"})", backend),
              {"", 503, "not_founded", "None yet."});
  check_error(at_once("PUT", "/balancer", R"({"policy":"local"})"),
              {"", 503, "not_founded", "This node does not belong to a cluster yet."});
}

TEST_CASE("bad policies are refused with a message that names what is wrong") {
  const std::vector<bad_request> table{
      {"", 400, "malformed_json", "The body must be JSON"},
      {R"({"policy":"local"} x)", 400, "malformed_json", "JSON"},
      {R"({"policy":"local","policy":"random"})", 400, "malformed_json", "without duplicate fields"},
      {R"({"policy":"adaptive","options":{"explore_percent":1,"explore_percent":2}})", 400, "malformed_json",
       "duplicate"},
      {"[]", 400, "wrong_field", "The body must be an object."},
      {"{}", 400, "missing_field", "The field \"policy\" is missing."},
      {R"({"policy":7})", 400, "wrong_field", "The field \"policy\" must be a string."},
      {R"({"policy":"local","option":{}})", 400, "unknown_field", "Unknown field \"option\""},
      {R"({"policy":"local","options":[]})", 400, "wrong_field", "The field \"options\" must be an object."},
      {R"({"policy":"adaptive","options":{"explore_percent":1.5}})", 400, "wrong_field",
       "\"explore_percent\""},
      {R"({"policy":"adaptive","options":{"explore_percent":null}})", 400, "wrong_field",
       "\"explore_percent\""},
      {R"({"policy":"adaptive","options":{"explore_percent":0}})", 400, "bad_option", "from 1 to 50"},
      {R"({"policy":"adaptive","options":{"explore_percent":-1}})", 400, "bad_option", "from 1 to 50"},
      {R"({"policy":"local","options":{"x":1}})", 400, "bad_option", "unknown option x (it has none)"},
      {R"({"policy":"dice"})", 400, "unknown_policy", "known: local, random"},
      {R"({"policy":""})", 400, "unknown_policy", "\"\""},
      {R"({"policy":")" + std::string(5'000, 'x') + "\"}", 413, "too_large", "policy_bytes_max"},
  };
  for (const auto& row : table) {
    CAPTURE(row.body_or_target);
    check_error(refusal("PUT", "/balancer", row.body_or_target), row);
  }
  check_error(refusal("POST", "/balancer", R"({"policy":"local"})"), {"", 405, "method_not_allowed", "PUT"});
  check_error(refusal("PUT", "/balancer?x=1", R"({"policy":"local"})"), {"", 400, "bad_parameter", "\"x\""});
}

TEST_CASE("health and cluster pages pass on what they are told") {
  struct named_node : idle_backend {
    health_state health() const override { return told; }
    std::string cluster() const override { return R"({"name":"demo"})"; }
    health_state told{true, {}};
  } node;
  auto& health = node.told;
  const auto backend = node.interfaces();
  const auto page = [&] { return at_once("GET", "/healthz", {}, backend); };
  CHECK(page().status == 200);
  CHECK(page().body == R"({"status":"ok"})");
  health = {false, "Only 1 of 3 members answers."};
  check_error(page(), {"", 503, "no_quorum", "Only 1 of 3"});
  health = {false, "n2 is full.", errc::disk_full};
  check_error(page(), {"", 503, "disk_full", "n2 is full."});
  CHECK(at_once("GET", "/cluster", {}, backend).body == R"({"name":"demo"})");
}

}  // namespace pages_test
