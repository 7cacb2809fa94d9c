// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/asking.hpp"

#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <iterator>

namespace quorate::cli {

namespace {

using nlohmann::json;

std::string sentence_of(const reply& r) {
  const auto body = json::parse(r.body, nullptr, false);
  return body.is_object() && body.contains("message")
             ? body["message"].get<std::string>()
             : "the node returned HTTP status " + std::to_string(r.status);
}

std::string from_base64(const std::string& text) {
  constexpr std::string_view letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string out;
  unsigned bits = 0;
  int count = 0;
  for (const auto c : text) {
    if (c == '=')
      break;
    bits = bits << 6 | static_cast<unsigned>(letters.find(c));
    if ((count += 6) >= 8)
      out += static_cast<char>(bits >> (count -= 8) & 0xff);
  }
  return out;
}

}  // namespace

refused::refused(const reply& r)
    : runtime_error(sentence_of(r)), code(r.status == 404   ? not_found
                                          : r.status == 504 ? unknown
                                                            : failed) {}

reply ask(endpoints& to, const request& what) {
  auto answer = to.ask(what);
  if (answer.status >= 300)
    throw refused{answer};
  return answer;
}

void print(const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), stdout);
}

bool on_terminal() {
  return isatty(STDOUT_FILENO) != 0;
}

void print_value(const std::string& bytes) {
  print(bytes);
  if (on_terminal() && !bytes.ends_with('\n'))
    print("\n");
}

void print_table(const std::vector<std::vector<std::string>>& rows) {
  std::vector<std::size_t> widths;
  for (const auto& row : rows)
    for (std::size_t i = 0; i < row.size(); ++i) {
      widths.resize(std::max(widths.size(), row.size()));
      widths[i] = std::max(widths[i], row[i].size());
    }
  for (std::size_t n = on_terminal() ? 0 : 1; n < rows.size(); ++n) {
    std::string line;
    for (std::size_t i = 0; i < rows[n].size(); ++i) {
      line += rows[n][i];
      if (i + 1 < rows[n].size())
        line += on_terminal() ? std::string(widths[i] - rows[n][i].size() + 2, ' ') : "\t";
    }
    print(line + "\n");
  }
}

std::string text_of(const json& object, const std::string& name) {
  if (object.contains(name))
    return object[name].is_string() ? object[name].get<std::string>() : object[name].dump();
  return from_base64(object.value(name + "_base64", std::string{}));
}

std::string read_value(const std::string& given) {
  if (given != "-")
    return given;
  return {std::istreambuf_iterator<char>{std::cin}, {}};
}

std::string parameters(const std::vector<std::pair<std::string, std::string>>& list) {
  std::string out;
  for (const auto& [name, value] : list)
    if (!value.empty())
      out += (out.empty() ? "?" : "&") + name + "=" + percent_encoded(value);
  return out;
}

std::string kv(const std::string& key) {
  if (key.empty())
    throw std::invalid_argument{"the key must not be empty"};
  return "/kv/" + percent_encoded(key);
}

}  // namespace quorate::cli
