// SPDX-License-Identifier: BSD-3-Clause
// Keeps the layers of cmake/arrows, their picture and runtime/README.md in agreement.
#include "tests/source_dir.hpp"
#include "tests/tidy/arrows.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>

namespace quorate::tidy::layers_test {

namespace {

constexpr std::string_view runtime_prefix = "runtime/";
constexpr std::size_t picture_width = 900;

std::string contents_of(const std::string& path) {
  std::ifstream in{testing::source_dir() + "/" + path};
  return {std::istreambuf_iterator<char>{in}, {}};
}

/// The folders of a layer, without those whose parent is in it too.
strings main_folders(const layer& of) {
  strings found;
  for (const auto& folder : of.folders) {
    const auto parent = folder.substr(0, folder.rfind('/'));
    if (!std::filesystem::is_directory(testing::source_dir() + "/" + folder))
      continue;
    if (parent == folder || parent == "runtime" || !of.folders.contains(parent))
      found.push_back(folder);
  }
  return found;
}

std::string label_of(const std::string& folder) {
  return folder.starts_with(runtime_prefix) ? folder.substr(runtime_prefix.size()) : folder + "/";
}

void draw_box(std::ostream& out, std::string_view style, std::size_t x, std::size_t y, std::size_t width,
              std::size_t height) {
  out << "<rect class='" << style << "' x='" << x << "' y='" << y << "' width='" << width << "' height='"
      << height << "' rx='5'/>\n";
}

void draw_text(std::ostream& out, std::string_view style, std::size_t x, std::size_t y,
               std::string_view text) {
  out << "<text class='" << style << "' x='" << x << "' y='" << y << "'>" << text << "</text>\n";
}

/// Returns the lower edge.
std::size_t draw_layer(std::ostream& out, const arrow_table& table, const layer& one, std::size_t top) {
  constexpr std::size_t left = 230;
  std::ostringstream folders;
  auto x = left;
  auto y = top + 12;
  for (const auto& folder : main_folders(one)) {
    const auto width = 8 * label_of(folder).size() + 12;
    if (x + width > picture_width - 20) {
      x = left;
      y += 32;
    }
    draw_box(folders, table.pure(folder) ? "pure" : "impure", x, y, width, 26);
    draw_text(folders, "folder", x + width / 2, y + 17, label_of(folder));
    x += width + 6;
  }
  const auto bottom = y + 38;
  draw_box(out, one.folders.begin()->starts_with("runtime") ? "layer" : "outside", 10, top,
           picture_width - 20, bottom - top);
  draw_text(out, "name", 22, top + 21, one.name);
  draw_text(out, "note", 22, top + 39, one.purpose);
  out << folders.str();
  return bottom;
}

std::string picture_of(const arrow_table& table) {
  std::ostringstream body;
  std::size_t y = 0;
  for (auto left = table.layers().size(); left > 0; --left) {
    const auto& one = table.layers()[left - 1];
    if (one.name == "tests")
      continue;
    if (y > 0)
      body << "<path d='M" << picture_width / 2 << ' ' << y + 10 << "l-7-8h14z' fill='#57606a'/>\n";
    y = draw_layer(body, table, one, y + 12);
  }
  draw_box(body, "pure", 22, y + 12, 26, 16);
  draw_text(body, "note", 56, y + 24, "pure: no CAF, logging, threads, clocks, randomness or files");
  std::ostringstream out;
  out << "<svg xmlns='http://www.w3.org/2000/svg' width='" << picture_width << "' height='" << y + 40
      << "'>\n"
      << R"(<!-- Generated from cmake/arrows by tests/tidy/layers_test.cpp. -->
<style>
text { fill: #1f2328; font: 12px sans-serif }
.name { font: bold 15px sans-serif }
.note { fill: #57606a }
.folder { font: 13px monospace; text-anchor: middle }
.layer { fill: #eaf1f9 }
.outside { fill: none; stroke: #8c959f; stroke-dasharray: 4 }
.pure { fill: #c9eed3; stroke: #2d8a4e }
.impure { fill: white; stroke: #8c959f }
</style>
<rect width='100%' height='100%' fill='white'/>
)" << body.str()
      << "</svg>\n";
  return out.str();
}

}  // namespace

TEST_CASE("a dependency on a higher layer is rejected") {
  CHECK(arrow_table::read("[low] x\na: b\nb:\n[middle] x\nc:\n[high] x\nd: a c\n").second.empty());
  CHECK(arrow_table::read("[low] x\na: b\n[high] x\nb:\n").second ==
        strings{"cmake/arrows: a must not depend on b, which is in the higher layer high"});
  CHECK(arrow_table::read("[low\na:\n").second.size() == 1);
}

TEST_CASE("the picture of the layers is up to date") {
  const auto picture = picture_of(arrow_table::read(contents_of("cmake/arrows")).first);
  if (std::getenv("QUORATE_WRITE_LAYERS") != nullptr)
    std::ofstream{testing::source_dir() + "/docs/images/layers.svg"} << picture;
  CHECK_MESSAGE((contents_of("docs/images/layers.svg") == picture),
                "run tidy_test with QUORATE_WRITE_LAYERS=1");
}

TEST_CASE("the runtime's README lists each folder in its layer") {
  std::map<std::string, std::string> rows_of_layer;
  std::string current;
  for (const auto& row : lines_of(contents_of("runtime/README.md"))) {
    if (row.starts_with("| ") && !row.starts_with("| |"))
      current = row.substr(2, row.find(" |") - 2);
    rows_of_layer[current] += row;
  }
  const auto table = arrow_table::read(contents_of("cmake/arrows")).first;
  REQUIRE(!table.layers().empty());
  for (const auto& one : table.layers())
    for (const auto& folder : main_folders(one))
      if (folder.starts_with(runtime_prefix))
        CHECK_MESSAGE(rows_of_layer[one.name].find('`' + label_of(folder) + "/`") != std::string::npos,
                      folder << " belongs to " << one.name);
}

}  // namespace quorate::tidy::layers_test
