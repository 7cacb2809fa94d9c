// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/requests/cluster_requests.hpp"

#include "runtime/cli/requests/exit_code.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"
#include "runtime/encoding/base64.hpp"

#include <nlohmann/json.hpp>

namespace quorate::cli {

namespace {

using nlohmann::json;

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
  if (connect)
    return endpoints{connect(nodes)};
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

std::string parameters(const std::vector<std::pair<std::string, std::string>>& list) {
  std::string out;
  for (const auto& [name, value] : list)
    if (!value.empty())
      out += (out.empty() ? "?" : "&") + name + "=" + percent_encoded(value);
  return out;
}

}  // namespace quorate::cli
