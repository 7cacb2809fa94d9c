// SPDX-License-Identifier: BSD-3-Clause
// Compares the OpenAPI document with the tables of routes and errors. tests/scenarios/openapi_test.py checks the
// responses.
#include "runtime/ports/http/pages/pages.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <fstream>
#include <map>
#include <set>

namespace quorate::openapi_test {

namespace {

void check_operation(const http_page& page, const nlohmann::json& operation) {
  CHECK(operation.value("summary", "").size() > 5);
  std::multiset<std::string> accepted;
  for (const std::string name : {"keyspace", "name", "message"})
    if (page.path.find("{" + name + "}") != std::string_view::npos)
      accepted.insert("path " + name);
  for (const auto name : page.parameters)
    accepted.insert("query " + std::string{name});
  std::multiset<std::string> described;
  for (const auto& parameter : operation.at("parameters"))
    described.insert(parameter.value("in", "") + " " + parameter.value("name", ""));
  CHECK(nlohmann::json(described).dump() == nlohmann::json(accepted).dump());
  const auto& responses = operation.at("responses");
  CHECK(responses.contains("default"));
  if (page.kind == page_class::stream)
    CHECK(responses.at("200").at("content").contains("text/event-stream"));
}

}  // namespace

TEST_CASE("a node serves docs/openapi.json, and generates the copies of its routes in keyspaces") {
  auto written = nlohmann::json::parse(std::ifstream{testing::source_dir() + "/docs/openapi.json"});
  auto served = nlohmann::json::parse(pages::openapi_text());
  for (const auto& [path, operations] : written.at("paths").items()) {
    for (auto& operation : operations)
      operation.erase("x-in-keyspace");
    // A shard's snapshot has a handler of its own.
    if (const auto copy = "/keyspaces/{keyspace}" + path; path != "/snapshot")
      served.at("paths").erase(copy);
  }
  CHECK(nlohmann::json::diff(written, served).dump() == "[]");
}

TEST_CASE("the OpenAPI document needs the right of the list of actors, because it has their types") {
  const auto right_at = [](std::string_view path) {
    return std::ranges::find(http_pages(), path, &http_page::path)->right;
  };
  CHECK((right_at("/openapi.json") == right_at("/actors")));
}

TEST_CASE("the OpenAPI document has exactly the node's routes and parameters") {
  const std::map<std::string, http_method> methods{{"get", http_method::get},
                                                   {"put", http_method::put},
                                                   {"post", http_method::post},
                                                   {"patch", http_method::patch},
                                                   {"delete", http_method::del}};
  auto paths = nlohmann::json::parse(pages::openapi_text()).at("paths");
  for (const auto& page : http_pages())
    for (const auto& method : methods) {
      if (!page.methods.has(method.second))
        continue;
      const std::string path{page.path};
      INFO(method.first << " " << path);
      REQUIRE(paths[path].contains(method.first));
      check_operation(page, paths[path][method.first]);
      paths[path].erase(method.first);
    }
  for (const auto& left : paths.items())
    CHECK_MESSAGE(left.value().empty(), left.key() << " has an operation that no node serves");
}

TEST_CASE("docs/openapi.json has exactly the node's error codes") {
  std::map<unsigned, std::set<std::string_view>> codes;
  for (const auto& row : http_errors())
    codes[row.status].insert(row.code);
  std::string expected = "An error, with one of these codes:";
  for (const auto& [status, names] : codes) {
    expected += " " + std::to_string(status);
    for (const auto name : names)
      expected.append(" ").append(name);
    expected += ";";
  }
  expected.back() = '.';
  const auto document = nlohmann::json::parse(pages::openapi_text());
  CHECK(document.at("components").at("responses").at("Error").value("description", "") == expected);
}

}  // namespace quorate::openapi_test
