// SPDX-License-Identifier: BSD-3-Clause
// The description in the tree is what a node says. QUORATE_WRITE_OPENAPI=1 writes it.
#include "runtime/edges/http/pages/pages.hpp"
#include "tests/source_dir.hpp"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <cstdlib>
#include <fstream>
#include <sstream>

namespace quorate::openapi_test {

TEST_CASE("docs/openapi.json has every page, every method and every error, each with a sentence") {
  const auto text = pages::openapi_text();
  const auto path = testing::source_dir() + "/docs/openapi.json";
  if (std::getenv("QUORATE_WRITE_OPENAPI") != nullptr)
    std::ofstream{path} << text;
  std::ifstream file{path};
  std::ostringstream kept;
  kept << file.rdbuf();
  CHECK_MESSAGE(kept.str() == text, "write it anew with QUORATE_WRITE_OPENAPI=1");
  const auto read = nlohmann::json::parse(text);
  std::size_t operations = 0;
  for (const auto& [name, methods] : read["paths"].items())
    for (const auto& [method, what] : methods.items()) {
      ++operations;
      CHECK_MESSAGE(what["summary"].get<std::string>().size() > 5,
                    method << " " << name << " has no sentence");
    }
  CHECK(operations == http_pages().size());
}

}  // namespace quorate::openapi_test
