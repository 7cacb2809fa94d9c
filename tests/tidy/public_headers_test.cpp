// SPDX-License-Identifier: BSD-3-Clause
// Keeps cmake/public_headers, the headers, the samples and the manual in agreement.
#include "tests/source_dir.hpp"
#include "tests/tidy/source.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cctype>
#include <fstream>
#include <iterator>
#include <set>

namespace quorate::tidy::public_headers_test {

namespace {

using path_set = std::set<std::string>;

source read_source(const std::string& path) {
  std::ifstream in{testing::source_dir() + ("/" + path)};
  REQUIRE_MESSAGE(in.is_open(), path);
  return {path, {std::istreambuf_iterator<char>{in}, {}}};
}

path_set entries_of(const std::string& list) {
  path_set entries;
  for (const auto& line : lines_of(read_source(list).text))
    if (!line.empty() && std::islower(static_cast<unsigned char>(line.front())) != 0)
      entries.insert(line);
  return entries;
}

bool is_product_header(std::string_view path) {
  const auto folders = {"quorate/", "actors/",  "protocols/",    "balancers/",
                        "sync/",    "runtime/", "tests/harness/"};
  return path.ends_with(".hpp") &&
         std::ranges::any_of(folders, [path](const char* folder) { return path.starts_with(folder); });
}

strings unsupported_includes(const source& file, const path_set& supported) {
  strings found;
  for (const auto& line : lines_of(file.text))
    for (const auto& included : includes_of({"line.cpp", line}))
      if (is_product_header(included.target) && !supported.contains(included.target))
        found.push_back(file.path + " includes " + included.target);
  return found;
}

}  // namespace

TEST_CASE("every supported header exists") {
  auto missing = entries_of("cmake/public_headers");
  REQUIRE(!missing.empty());
  for (const auto& file : sources_below(testing::source_dir()))
    missing.erase(file.path);
  for (const auto& header : missing)
    FAIL_CHECK(header);
}

TEST_CASE("the samples and the manual include only the headers of quorate/") {
  auto supported = entries_of("cmake/public_headers");
  std::erase_if(supported, [](const std::string& path) { return !path.starts_with("quorate/"); });
  auto files = sources_below(testing::source_dir());
  std::erase_if(files, [](const source& file) { return !file.path.starts_with("samples/"); });
  REQUIRE(!files.empty());
  files.push_back(read_source("README.md"));
  const std::filesystem::path root{testing::source_dir()};
  for (const auto& page : std::filesystem::recursive_directory_iterator{root / "docs"})
    if (page.path().extension() == ".md")
      files.push_back(read_source(page.path().lexically_relative(root).string()));
  for (const auto& file : files)
    for (const auto& fault : unsupported_includes(file, supported))
      FAIL_CHECK(fault);
  CHECK(
      unsupported_includes({"page.md", "It's\n#include <runtime/replica/replica.hpp>\n"}, supported).size() ==
      1);
}

TEST_CASE("a header of quorate/ leads to every other supported one") {
  const auto supported = entries_of("cmake/public_headers");
  auto missing = supported;
  for (const auto& header : supported) {
    if (!header.starts_with("quorate/"))
      continue;
    missing.erase(header);
    for (const auto& included : includes_of(read_source(header)))
      missing.erase(included.target);
  }
  for (const auto& header : missing)
    FAIL_CHECK(header);
}

TEST_CASE("the manual lists every supported header") {
  const auto rows = lines_of(read_source("docs/reference/cpp.md").text);
  for (const std::filesystem::path header : entries_of("cmake/public_headers")) {
    const auto is_its_row = [&](const std::string& row) {
      return row.starts_with("| `" + header.parent_path().string() + "/` |") &&
             row.find('`' + header.stem().string() + '`') != std::string::npos;
    };
    CHECK_MESSAGE(std::ranges::any_of(rows, is_its_row), header.string());
  }
}

}  // namespace quorate::tidy::public_headers_test
