// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/asking.hpp"

#include "runtime/base/json/user_json.hpp"
#include "runtime/encoding/user_text.hpp"

#include <nlohmann/json.hpp>

#include <cerrno>
#include <cstdio>
#include <cstring>

namespace quorate::cli {

namespace {

using nlohmann::json;

/// Above the limit of a node, which then names its exact limit.
constexpr std::size_t input_bytes_max = std::size_t{4} << 20;

}  // namespace

std::string read_value(const std::string& given) {
  if (given != "-")
    return given;
  std::string bytes(input_bytes_max + 1, '\0');
  bytes.resize(std::fread(bytes.data(), 1, bytes.size(), stdin));
  if (std::ferror(stdin) != 0)
    throw std::runtime_error{std::string{"standard input cannot be read: "} + std::strerror(errno)};
  if (bytes.size() > input_bytes_max)
    throw std::runtime_error{"standard input is too large: a request has at most 1.625 MiB"};
  return bytes;
}

json parse_argument(const std::string& name, std::string_view bytes) {
  const auto text = encoding::user_text(bytes);
  if (!text)
    throw std::invalid_argument{"the value of " + name + " " + text.error()};
  auto value = encoding::parse_user_json(*text, SIZE_MAX);
  if (!value)
    throw std::invalid_argument{
        "the value of " + name + " " + value.error().message +
        (text->find_first_of("{[\"") == std::string::npos ? "; a string needs double quotes" : "")};
  return *std::move(value);
}

std::string kv(const std::string& key) {
  if (key.empty())
    throw std::invalid_argument{"the key must not be empty"};
  return "/kv/" + percent_encoded(key);
}

}  // namespace quorate::cli
