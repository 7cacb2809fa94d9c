// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/asking.hpp"

#include "runtime/base/json/user_json.hpp"
#include "runtime/cli/keyspace_info.hpp"
#include "runtime/cli/verbs.hpp"
#include "runtime/encoding/base64.hpp"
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

std::string sentence_of(const reply& r) {
  const auto body = json::parse(r.body, nullptr, false);
  if (!body.is_object() || !body.contains("message"))
    return "the server returned HTTP status " + std::to_string(r.status);
  const auto message = text_of(body, "message");
  // The node words its remedies for HTTP.
  const auto mentions = [&](const char* text) { return message.find(text) != std::string::npos; };
  if (text_of(body, "error") == "cross_shard" && mentions("shard="))
    return message + " (on the command line: " +
           (mentions("omit shard=") ? "omit --shard)"
            : mentions("key=KEY")   ? "--key=KEY or --shard=N)"
                                    : "--shard=N)");
  if (r.status == 412 && body.contains("shards"))
    return message + " (on the command line: --shard=N --shards=" + text_of(body, "shards") + ")";
  if (text_of(body, "error") == "no_such_keyspace" && mentions("Create it with PUT"))
    return message.substr(0, message.find("Create it with PUT")) +
           "Create it with quorate keyspace create, or see quorate keyspace list.";
  return message + (r.status == 401 ? " Check the credentials of -K, --identity or --token-file." : "");
}

}  // namespace

refused::refused(const reply& r)
    : runtime_error(sentence_of(r)), code(r.status == 404   ? not_found
                                          : r.status == 504 ? unknown
                                                            : failed),
      error(error_code_of(r)) {
  if (const auto body = json::parse(r.body, nullptr, false); r.status == 412 && body.is_object())
    shards = text_of(body, "shards");
}

endpoints common::cluster() const {
  endpoints out{nodes, std::chrono::milliseconds{timeout_ms}, who, pin};
  out.trace_as(trace_headers);
  return out;
}

std::string common::scoped(const std::string& target) const {
  if (keyspace.empty())
    return target;
  const auto* separator = target.find('?') == std::string::npos ? "?" : "&";
  const auto count = shards.empty() ? "" : "&shards=" + shards;
  return keyspace_path(keyspace) + target + (shard.empty() ? "" : separator + ("shard=" + shard + count));
}

refused refusal(unsigned status, const std::string& message) {
  const json body{{"message", message}};
  return refused{reply{status, body.dump(-1, ' ', false, json::error_handler_t::replace), {}}};
}

reply ask(endpoints& to, const request& what) {
  auto answer = to.ask(what);
  if (answer.status >= 300)
    throw refused{answer};
  return answer;
}

json parse_object(const std::string& body) {
  auto parsed = json::parse(body, nullptr, false);
  if (!parsed.is_object())
    throw std::runtime_error{"the response is not a JSON object: check that the endpoint is a Quorate node"};
  return parsed;
}

std::string error_code_of(const reply& r) {
  const auto body = json::parse(r.body, nullptr, false);
  return body.is_object() ? text_of(body, "error") : std::string{};
}

const json& list_of(const json& object, const std::string& name) {
  static const auto none = json::array();
  const auto found = object.find(name);
  return found != object.end() && found->is_array() ? *found : none;
}

std::string joined(const json& object, const std::string& name) {
  std::string out;
  for (const auto& one : list_of(object, name))
    out.append(out.empty() ? "" : ",").append(one.is_string() ? one.get<std::string>() : one.dump());
  return out;
}

std::string text_of(const json& object, const std::string& name) {
  if (object.contains(name))
    return object[name].is_string() ? object[name].get<std::string>() : object[name].dump();
  return object.contains(name + "_base64")
             ? encoding::from_base64(text_of(object, name + "_base64")).value_or("")
             : "";
}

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
