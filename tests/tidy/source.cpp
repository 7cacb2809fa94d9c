// SPDX-License-Identifier: BSD-3-Clause
#include "tests/tidy/source.hpp"

#include <algorithm>
#include <cctype>
#include <fstream>
#include <iterator>
#include <regex>
#include <string_view>

namespace quorate::tidy {

namespace fs = std::filesystem;

namespace {

bool starts_raw_string(const std::string& text, size_t quote) {
  if (quote == 0 || text[quote - 1] != 'R')
    return false;
  return quote == 1 ||
         (std::isalnum(static_cast<unsigned char>(text[quote - 2])) == 0 && text[quote - 2] != '_') ||
         text[quote - 2] == 'u' || text[quote - 2] == 'U' || text[quote - 2] == 'L' || text[quote - 2] == '8';
}

bool separates_digits(const std::string& text, size_t quote) {
  auto begin = quote;
  while (begin > 0 &&
         (std::isalnum(static_cast<unsigned char>(text[begin - 1])) != 0 || text[begin - 1] == '\''))
    --begin;
  return begin < quote && std::isdigit(static_cast<unsigned char>(text[begin])) != 0;
}

}  // namespace

std::string code_of(const std::string& text, bool keep_literals) {
  auto result = text;
  const auto blank = [&](size_t from, size_t to) {
    for (auto i = from; i < std::min(to, result.size()); ++i)
      if (result[i] != '\n')
        result[i] = ' ';
  };
  const auto after = [&](std::string_view what, size_t from) {
    const auto found = text.find(what, from);
    return found == std::string::npos ? text.size() : found + what.size();
  };
  size_t i = 0;
  while (i < text.size()) {
    const auto begin = i;
    if (text.compare(i, 2, "//") == 0) {
      i = std::min(text.find('\n', i), text.size());
      blank(begin, i);
    } else if (text.compare(i, 2, "/*") == 0) {
      i = after("*/", i + 2);
      blank(begin, i);
    } else if (text[i] == '"' && starts_raw_string(text, i)) {
      const auto open = std::min(text.find('(', i), text.size() - 1);
      i = after(")" + text.substr(i + 1, open - i - 1) + "\"", open);
      blank(begin, i);
    } else if (text[i] == '"' || (text[i] == '\'' && !separates_digits(text, i))) {
      for (++i; i < text.size() && text[i] != text[begin] && text[i] != '\n'; ++i)
        if (text[i] == '\\')
          ++i;
      ++i;
      if (!keep_literals)
        blank(begin, i);
    } else {
      ++i;
    }
  }
  return result;
}

strings lines_of(const std::string& text) {
  strings lines;
  size_t begin = 0;
  while (begin < text.size()) {
    const auto end = std::min(text.find('\n', begin), text.size());
    lines.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return lines;
}

std::vector<include_line> includes_of(const source& file) {
  static const std::regex include{R"re(^\s*#\s*include\s*([<"])([^>"]+)[>"].*)re"};
  static const std::regex import{R"re(^\s*import\s+(?:public\s+|weak\s+)?"([^"]+)".*)re"};
  const auto is_proto = file.path.ends_with(".proto");
  std::vector<include_line> found;
  const auto lines = lines_of(code_of(file.text, true));
  for (std::size_t i = 0; i < lines.size(); ++i) {
    // std::regex is slow, and few lines need it.
    if (lines[i].find(is_proto ? "import" : "include") == std::string::npos)
      continue;
    std::smatch match;
    if (is_proto && std::regex_match(lines[i], match, import))
      found.push_back({match[1], !match[1].str().starts_with("google/protobuf/"), i + 1});
    else if (!is_proto && std::regex_match(lines[i], match, include))
      found.push_back({match[2], match[1] == "\"", i + 1});
  }
  return found;
}

std::vector<source> sources_below(const fs::path& root) {
  std::vector<source> files;
  for (const auto* folder :
       {"actors", "protocols", "balancers", "sync", "runtime", "quorate", "samples", "tests"}) {
    if (!fs::is_directory(root / folder))
      continue;
    for (const auto& entry : fs::recursive_directory_iterator(root / folder)) {
      // Editors leave hidden files behind.
      if (entry.path().filename().string().starts_with('.'))
        continue;
      const auto extension = entry.path().extension();
      if (!entry.is_regular_file() || (extension != ".hpp" && extension != ".cpp" && extension != ".proto"))
        continue;
      std::ifstream in{entry.path(), std::ios::binary};
      files.push_back({fs::relative(entry.path(), root).generic_string(),
                       std::string{std::istreambuf_iterator<char>{in}, {}}});
    }
  }
  std::sort(files.begin(), files.end(), [](const auto& a, const auto& b) { return a.path < b.path; });
  return files;
}

}  // namespace quorate::tidy
