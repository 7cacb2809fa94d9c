// SPDX-License-Identifier: BSD-3-Clause
// Reads our pages, and the first lines of our sources, and fails where a reader would be led astray.

#include "tests/source_dir.hpp"
#include "tests/tidy/source.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <set>
#include <string>
#include <string_view>

namespace {

namespace fs = std::filesystem;

using namespace quorate::tidy;

constexpr std::size_t readme_lines_max = 100;
constexpr std::size_t folder_readme_lines_max = 150;
constexpr std::string_view license = "SPDX-License-Identifier: BSD-3-Clause";
/// What a stranger looks into first has a page of its own.
constexpr std::array<std::string_view, 9> described_folders{
    "actors",  "protocols", "protocols/mencius", "protocols/paxos", "protocols/raft", "sync", "balancers",
    "runtime", "tests"};

/// All files of ours by their paths from the root, with their text; of those that are neither page nor
/// source, without.
using tree = std::map<std::string, std::string>;

bool is_page(std::string_view path) {
  return path.ends_with(".md");
}

/// What a source file's comments begin with; empty for other files.
std::string_view comment_of(const fs::path& path) {
  const auto extension = path.extension();
  if (extension == ".hpp" || extension == ".cpp" || extension == ".proto")
    return "//";
  if (extension == ".sh" || extension == ".cmake" || path.filename() == "CMakeLists.txt")
    return "#";
  return {};
}

void read_file(const fs::path& root, const fs::path& file, tree& out) {
  auto& text = out[fs::relative(file, root).generic_string()];
  if (!is_page(file.string()) && comment_of(file).empty())
    return;
  std::ifstream in{file, std::ios::binary};
  text.assign(std::istreambuf_iterator<char>{in}, {});
}

tree tree_of(const fs::path& root) {
  tree out;
  for (const auto& entry : fs::directory_iterator(root))
    if (entry.is_regular_file())
      read_file(root, entry.path(), out);
  for (const auto* folder : {"actors", "protocols", "balancers", "sync", "runtime", "quorate", "samples",
                             "tests", "cmake", "docs", ".ci"})
    if (fs::is_directory(root / folder))
      for (const auto& entry : fs::recursive_directory_iterator(root / folder))
        // Editors leave hidden files behind, and npm its packages.
        if (entry.is_regular_file() && !entry.path().filename().string().starts_with('.') &&
            !entry.path().string().contains("/node_modules/"))
          read_file(root, entry.path(), out);
  return out;
}

bool is_folder(const tree& files, const std::string& path) {
  const auto next = files.lower_bound(path + "/");
  return path.empty() || (next != files.end() && next->first.starts_with(path + "/"));
}

/// A page's lines without what is quoted as code: fenced blocks, and spans between backticks.
strings prose_of(const std::string& text, bool keep_spans) {
  strings out;
  auto fenced = false;
  for (auto line : lines_of(text)) {
    if (line.find_first_not_of(' ') != std::string::npos &&
        line.compare(line.find_first_not_of(' '), 3, "```") == 0) {
      fenced = !fenced;
      line.clear();
    }
    if (fenced)
      line.clear();
    auto inside = false;
    for (auto& c : line) {
      if (c == '`')
        inside = !inside;
      else if (inside && !keep_spans)
        c = ' ';
    }
    out.push_back(std::move(line));
  }
  return out;
}

/// By which a heading can be linked to, as GitHub makes it.
std::string anchor_of(std::string_view heading) {
  std::string name;
  for (const auto c : heading) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == ' ')
      name += '-';
    else if (std::isalnum(byte) != 0 || c == '-' || c == '_' || byte >= 0x80)
      name += static_cast<char>(std::tolower(byte));
  }
  return name;
}

/// Of all headings; later ones of the same words get numbers.
std::set<std::string> anchors_of(const std::string& page) {
  std::set<std::string> out;
  for (const auto& line : prose_of(page, true)) {
    const auto level = line.find_first_not_of('#');
    if (level == 0 || level == std::string::npos || level > 6 || line[level] != ' ')
      continue;
    const auto name = anchor_of(std::string_view{line}.substr(level + 1));
    auto unique = name;
    for (int i = 1; !out.insert(unique).second; ++i)
      unique = name + "-" + std::to_string(i);
  }
  return out;
}

struct link {
  std::size_t line = 0;  ///< from 1
  std::string target;
};

std::vector<link> links_of(const std::string& page) {
  static const std::regex pattern{R"re(\]\(([^()\s]+)(?:\s+"[^"]*")?\)|^\[[^\]]+\]:\s*(\S+))re"};
  std::vector<link> out;
  const auto lines = prose_of(page, false);
  for (std::size_t i = 0; i < lines.size(); ++i)
    for (auto it = std::sregex_iterator(lines[i].begin(), lines[i].end(), pattern);
         it != std::sregex_iterator(); ++it)
      out.push_back({i + 1, (*it)[1].matched ? (*it)[1].str() : (*it)[2].str()});
  return out;
}

/// The path, from the root, of what a page at `from` calls `target`; "." is the root itself.
std::string resolved(const std::string& from, const std::string& target) {
  auto path = (fs::path{from}.parent_path() / target).lexically_normal().generic_string();
  while (path.ends_with('/'))
    path.pop_back();
  return path == "." ? "" : path;
}

/// What is wrong with a link; empty where nothing is.
std::string fault_of_link(const tree& files, const std::string& from, const std::string& target) {
  if (target.starts_with("https://") || target.starts_with("http://"))
    return {};
  const auto hash = target.find('#');
  const auto name = target.substr(0, hash);
  const auto path = name.empty() ? from : resolved(from, name);
  const auto found = files.find(path);
  if (name.starts_with('/') || path.starts_with("..") || (found == files.end() && !is_folder(files, path)))
    return "there is no " + target;
  if (hash == std::string::npos)
    return {};
  if (found == files.end() || !is_page(path))
    return target + " has no headings";
  return anchors_of(found->second).contains(target.substr(hash + 1)) ? "" : "there is no heading " + target;
}

/// Files of ours that a page names between backticks, written from the root: "runtime/edges/edge.hpp",
/// "protocols/lag.*".
strings missing_files_of(const tree& files, const std::string& page) {
  static const std::regex pattern{
      R"re(`((?:actors|protocols|balancers|sync|runtime|samples|tests|cmake|docs)/[A-Za-z0-9_./-]*(?:\.\*)?)`)re"};
  strings out;
  for (const auto& line : prose_of(page, true))
    for (auto it = std::sregex_iterator(line.begin(), line.end(), pattern); it != std::sregex_iterator();
         ++it) {
      auto path = (*it)[1].str();
      const auto whole = path;
      if (path.ends_with(".*"))
        path.pop_back();
      while (path.ends_with('/'))
        path.pop_back();
      // A name without its extension, or with any: a file pair.
      const auto next = files.lower_bound(path);
      const auto stem = path.ends_with('.') ? path : path + ".";
      const auto pair = files.lower_bound(stem);
      if ((next == files.end() || next->first != path) && !is_folder(files, path) &&
          (pair == files.end() || !pair->first.starts_with(stem)))
        out.push_back(whole);
    }
  return out;
}

/// What a source of the product cites and no page says: `docs/internals/protocols.md, "The contract"` is a heading of
/// that page.
strings dead_citations_of(const tree& files, const std::string& path) {
  static const std::regex comment_break{R"re(\n\s*//+)re"};
  static const std::regex pattern{R"re(([A-Za-z0-9_./-]+\.md)\b(?:,?\s+(?:section|"([^"\n]+)"))?)re"};
  strings out;
  // std::regex is slow, and few sources cite a page.
  if (files.at(path).find(".md") == std::string::npos)
    return out;
  const auto text = std::regex_replace(files.at(path), comment_break, "");
  for (auto it = std::sregex_iterator(text.begin(), text.end(), pattern); it != std::sregex_iterator();
       ++it) {
    // A Markdown link in a source file is part of a generated page, so it is relative to docs/reference/.
    const auto is_link = it->prefix().str().ends_with("](");
    const auto page = files.find(is_link ? resolved("docs/reference/", (*it)[1].str()) : (*it)[1].str());
    if (page == files.end() ||
        ((*it)[2].matched && !anchors_of(page->second).contains(anchor_of((*it)[2].str()))))
      out.push_back((*it)[0].str());
  }
  return out;
}

/// Whether the file name contains a date. The manual describes the present; history belongs in commits.
bool is_dated(const std::string& path) {
  static const std::regex pattern{R"re(\d{4}-\d{2}-\d{2})re"};
  return std::regex_search(fs::path{path}.filename().string(), pattern);
}

/// One line per fault, "path: what".
strings faults_of_pages(const tree& files) {
  strings out;
  for (const auto& [path, text] : files) {
    if (!is_page(path))
      continue;
    for (const auto& l : links_of(text))
      if (const auto fault = fault_of_link(files, path, l.target); !fault.empty())
        out.push_back(path + ":" + std::to_string(l.line) + ": " + fault);
    for (const auto& name : missing_files_of(files, text))
      out.push_back(path + ": there is no file " + name);
    const auto most = path == "README.md" ? readme_lines_max : folder_readme_lines_max;
    if (const auto count = lines_of(text).size(); fs::path{path}.filename() == "README.md" && count > most)
      out.push_back(path + ": has " + std::to_string(count) + " lines; " + std::to_string(most) +
                    " are allowed");
    if (is_dated(path))
      out.push_back(path + ": dated pages are not allowed; update the topic's page in docs/");
  }
  return out;
}

strings faults_of_citations(const tree& files) {
  strings out;
  for (const auto& [path, text] : files)
    if (comment_of(path) == "//" && !path.starts_with("tests/"))
      for (const auto& cited : dead_citations_of(files, path))
        out.push_back(path + ": cites " + cited + ", which is not there");
  return out;
}

/// Whether a page describes only the current release at its highest feature level. The exceptions are the upgrade notes, and the
/// pages for developers on stored formats and on tests of old releases.
bool is_user_page(const std::string& path) {
  static const std::set<std::string> for_developers{"docs/internals/reconfiguration.md",
                                                    "docs/internals/storage.md", "docs/internals/testing.md"};
  return path == "README.md" ||
         (is_page(path) && path.starts_with("docs/") && path.find("/upgrading") == std::string::npos &&
          !for_developers.contains(path));
}

/// Lines of user pages that name a feature level, or a release before 0.6.0.
strings remarks_on_old_releases(const tree& files) {
  const std::string names = R"re([Ll]evels? (?:is )?(?:below )?\d+|22c6551|4716c50|0\.[2-5]\.0)re";
  const std::regex pattern{R"re((?:^|[^\w.])()re" + names + R"re()\b)re"};
  strings out;
  for (const auto& [path, text] : files) {
    if (!is_user_page(path))
      continue;
    const auto lines = prose_of(text, true);
    for (std::size_t i = 0; i < lines.size(); ++i)
      if (std::smatch found; std::regex_search(lines[i], found, pattern))
        out.push_back(path + ":" + std::to_string(i + 1) + ": names " + found[1].str());
  }
  return out;
}

/// Folders that no page describes.
strings undescribed_folders(const tree& files) {
  strings out;
  for (const auto folder : described_folders)
    if (!files.contains(std::string{folder} + "/README.md"))
      out.emplace_back(folder);
  return out;
}

/// Source files that do not name the license where it belongs: first, or behind the line that names an
/// interpreter.
strings files_without_license(const tree& files) {
  strings out;
  for (const auto& [path, text] : files) {
    const auto comment = comment_of(path);
    if (comment.empty())
      continue;
    const auto lines = lines_of(text);
    const std::size_t at = !lines.empty() && lines[0].starts_with("#!") ? 1 : 0;
    if (lines.size() <= at || lines[at] != std::string{comment} + " " + std::string{license})
      out.push_back(path);
  }
  return out;
}

/// A page of so many lines.
std::string long_page(std::size_t lines) {
  std::string out = "# Title\n";
  for (std::size_t i = 1; i < lines; ++i)
    out += "line\n";
  return out;
}

}  // namespace

TEST_CASE("every page leads where it says, and has the form that readers rely on") {
  const auto files = tree_of(quorate::testing::source_dir());
  // An empty tree would pass whatever is written.
  REQUIRE(files.contains("README.md"));
  REQUIRE(files.contains("docs/internals/architecture.md"));
  for (const auto& fault : faults_of_pages(files))
    FAIL_CHECK(fault);
  for (const auto& fault : faults_of_citations(files))
    FAIL_CHECK(fault);
  for (const auto& remark : remarks_on_old_releases(files))
    FAIL_CHECK(remark << "; move the remark to docs/operations/upgrading.md");
  for (const auto& folder : undescribed_folders(files))
    FAIL_CHECK(folder << ": has no README.md");
}

TEST_CASE("every source file names its license") {
  const auto files = tree_of(quorate::testing::source_dir());
  for (const auto* path :
       {"tests/tidy/papers_test.cpp", "CMakeLists.txt", "cmake/setup.sh", "actors/messages.proto"})
    REQUIRE(files.contains(path));
  CHECK(files.contains("LICENSE"));
  for (const auto& path : files_without_license(files))
    FAIL_CHECK(path << ": its first line is not \"" << license << "\"");
}

TEST_CASE("a broken link is found, wherever it points") {
  tree files{{"README.md", ""}, {"sync/README.md", "# Sync\n\n## Who decides\n"}, {"sync/pull.hpp", ""}};
  const auto faults = [&](const std::string& text) {
    files["README.md"] = text;
    return faults_of_pages(files);
  };
  CHECK(faults("[a](sync/README.md) [b](sync) [c](sync/) [d](sync/pull.hpp) ![e](sync/pull.hpp)\n").empty());
  CHECK(faults("[a](https://example.org/x) `[b](nowhere)`\n```\n[c](nowhere)\n```\n").empty());
  CHECK(faults("[a](sync/push.hpp)\n") == strings{"README.md:1: there is no sync/push.hpp"});
  CHECK(faults("x\n\nas [a](nowhere.md) and [b](sync/pull.hpp \"title\")\n") ==
        strings{"README.md:3: there is no nowhere.md"});
  CHECK(faults("[a]: nowhere.md\n") == strings{"README.md:1: there is no nowhere.md"});
  CHECK(faults("![a](picture.svg)\n") == strings{"README.md:1: there is no picture.svg"});
  CHECK(faults("[a](../other/README.md)\n").size() == 1);
  CHECK(faults("[a](/sync/README.md)\n").size() == 1);
  CHECK(faults("```\ncode\n```\n[a](nowhere)\n").size() == 1);
  files["README.md"] = "";
  files["sync/docs/x.md"] = "[a](../README.md) [b](../../README.md) [c](../pull.hpp) [d](../../..)\n";
  CHECK(faults_of_pages(files) == strings{"sync/docs/x.md:1: there is no ../../.."});
}

TEST_CASE("a link to a heading that is not there is found") {
  const tree files{
      {"README.md", "# Top\n\n[a](#top) [b](sync/README.md#who-decides-1) [c](sync/README.md#a-b_c-d)\n"},
      {"sync/README.md", "# Sync\n## Who decides\n## Who decides?\n### A `B_c`, d!\n```\n## No\n```\n"}};
  CHECK(faults_of_pages(files).empty());
  auto wrong = files;
  wrong["README.md"] = "# Top\n[a](#bottom)\n[b](sync/README.md#no)\n[c](sync#sync)\n";
  CHECK(faults_of_pages(wrong) == strings{"README.md:2: there is no heading #bottom",
                                          "README.md:3: there is no heading sync/README.md#no",
                                          "README.md:4: sync#sync has no headings"});
}

TEST_CASE("a page that names a file which is not there is found") {
  tree files{
      {"sync/README.md", "`sync/pull.hpp`, `sync/pull.*`, `sync/pull`, `sync/`, `sync/<name>`, `other/x`\n"},
      {"sync/pull.hpp", ""}};
  CHECK(faults_of_pages(files).empty());
  files["sync/docs/x.md"] = "`sync/old.hpp` `sync/pul` `sync/old.*` `sync/old/` `docs/old.md`\n";
  CHECK(faults_of_pages(files).size() == 5);
}

TEST_CASE("a source that cites what no page says is found") {
  tree files{{"sync/README.md", "# Sync\n## Who decides what\n"}};
  const auto faults = [&](const std::string& text) {
    files["sync/pull.hpp"] = text;
    return faults_of_citations(files);
  };
  CHECK(faults("/// Source: sync/README.md.\n/// See sync/README.md, \"Who decides\n/// what\"; and so on.\n")
            .empty());
  CHECK(faults("// see DESIGN.md section 5\n") ==
        strings{"sync/pull.hpp: cites DESIGN.md section, which is not there"});
  CHECK(faults("[sync](../../sync/README.md)").empty());
  CHECK(faults("[sync](sync/README.md)").size() == 1);
  CHECK(faults("// sync/docs/2026-11-30-chunks.md\n").size() == 1);
  CHECK(faults("// sync/README.md, \"Who\n// knows\"\n").size() == 1);
}

TEST_CASE("a README that is too long is found") {
  CHECK(faults_of_pages({{"README.md", long_page(100)}, {"sync/README.md", long_page(150)}}).empty());
  CHECK(faults_of_pages({{"README.md", long_page(101)}}) ==
        strings{"README.md: has 101 lines; 100 are allowed"});
  CHECK(faults_of_pages({{"sync/README.md", long_page(151)}}) ==
        strings{"sync/README.md: has 151 lines; 150 are allowed"});
  CHECK(faults_of_pages({{"docs/reference/http.md", long_page(500)}}).empty());
}

TEST_CASE("a dated page is rejected in any folder") {
  for (const std::string page :
       {"docs/2026-11-30-chunks.md", "sync/docs/chunks-2026-11-30.md", "2026-11-30.md"})
    CHECK(faults_of_pages({{page, "# Chunks\n"}}) ==
          strings{page + ": dated pages are not allowed; update the topic's page in docs/"});
  CHECK(faults_of_pages({{"docs/chunks.md", "# Chunks\n"}}).empty());
}

TEST_CASE("a user page that names a feature level or an old release is found") {
  tree files{{"docs/operations/upgrading.md", "0.3.0 has level 6.\n"},
             {"docs/internals/storage.md", "The conversion from level 4.\n"},
             {"docs/guides/kv.md", "Raise the feature level of 0.6.0 at 10.0.3.0 or 0:3:0.\n"}};
  CHECK(remarks_on_old_releases(files).empty());
  files["docs/guides/kv.md"] = "It needs [feature level 6](upgrading.md).\nNodes of 0.3.0.\n22c6551 did.\n";
  CHECK(remarks_on_old_releases(files) == strings{"docs/guides/kv.md:1: names level 6",
                                                  "docs/guides/kv.md:2: names 0.3.0",
                                                  "docs/guides/kv.md:3: names 22c6551"});
}

TEST_CASE("a folder that nobody describes is found") {
  tree files;
  for (const auto folder : described_folders)
    files[std::string{folder} + "/README.md"] = "";
  CHECK(undescribed_folders(files).empty());
  files.erase("protocols/mencius/README.md");
  CHECK(undescribed_folders(files) == strings{"protocols/mencius"});
}

TEST_CASE("a source file without its license is found") {
  const std::string slashes = "// SPDX-License-Identifier: BSD-3-Clause\n";
  const std::string hashes = "# SPDX-License-Identifier: BSD-3-Clause\n";
  CHECK(files_without_license({{"a.hpp", slashes},
                               {"a.cpp", slashes + "int x;\n"},
                               {"a.proto", slashes},
                               {"x/CMakeLists.txt", hashes},
                               {"a.cmake", hashes},
                               {"a.sh", "#!/bin/sh\n" + hashes},
                               {"b.sh", hashes},
                               {"page.md", ""},
                               {"script.txt", ""}})
            .empty());
  const tree wrong{{"a.hpp", ""},
                   {"a.cpp", "// What it is.\n" + slashes},
                   {"a.proto", hashes},
                   {"b.hpp", "// SPDX-License-Identifier: MIT\n"},
                   {"x/CMakeLists.txt", "project(x)\n"},
                   {"a.cmake", slashes},
                   {"b.sh", "#!/bin/sh\n"}};
  CHECK(files_without_license(wrong).size() == wrong.size());
}
