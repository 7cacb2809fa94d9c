// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/spec/spec_keys.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>

namespace quorate {

namespace {

using namespace std::chrono_literals;

struct known_key {
  std::string_view pattern;
  value_kind kind;
};

constexpr std::array known_keys = {
    known_key{"cluster", value_kind::dictionary},
    known_key{"cluster.name", value_kind::text},
    known_key{"cluster.protocol", value_kind::text},
    known_key{"cluster.balancer", value_kind::text},
    known_key{"cluster.sync", value_kind::text},
    known_key{"cluster.machine", value_kind::text},
    known_key{"cluster.nodes", value_kind::list},
    known_key{"cluster.nodes[].name", value_kind::text},
    known_key{"cluster.nodes[].host", value_kind::text},
    known_key{"cluster.nodes[].port", value_kind::number},
    known_key{"cluster.nodes[].listen", value_kind::text},
    known_key{"cluster.nodes[].http", value_kind::text},
    known_key{"cluster.nodes[].etcd", value_kind::text},
    known_key{"cluster.nodes[].votes", value_kind::flag},
    known_key{"cluster.nodes[].standby", value_kind::flag},
    known_key{"cluster.nodes[].zone", value_kind::text},
    known_key{"cluster.nodes[].shards", value_kind::flag},
    known_key{"cluster.nodes.name", value_kind::text},
    known_key{"cluster.nodes.host", value_kind::text},
    known_key{"cluster.nodes.port", value_kind::number},
    known_key{"cluster.nodes.listen", value_kind::text},
    known_key{"cluster.nodes.http", value_kind::text},
    known_key{"cluster.nodes.etcd", value_kind::text},
    known_key{"cluster.nodes.zone", value_kind::text},
    known_key{"cluster.nodes.count", value_kind::number},
    known_key{"cluster.nodes.voters", value_kind::number},
    known_key{"cluster.keyspaces", value_kind::list},
    known_key{"cluster.keyspaces[].name", value_kind::text},
    known_key{"cluster.keyspaces[].shards", value_kind::number},
    known_key{"cluster.keyspaces[].replicas", value_kind::number},
    known_key{"cluster.keyspaces[].machine", value_kind::text},
    known_key{"cluster.keyspaces[].protocol", value_kind::text},
    known_key{"cluster.pools", value_kind::list},
    known_key{"cluster.pools[].name", value_kind::text},
    known_key{"cluster.pools[].nodes", value_kind::list},
    known_key{"cluster.pools[].instances", value_kind::number},
    known_key{"cluster.pools[].balancer", value_kind::text},
    known_key{"cluster.pools[].balancer-options", value_kind::dictionary},
    known_key{"cluster.pools[].concurrency", value_kind::number},
    known_key{"cluster.pools[].detached", value_kind::flag},
    known_key{"cluster.pools[].user", value_kind::text},
    known_key{"cluster.pools[].drain", value_kind::duration},
    known_key{"cluster.pools[].handler-timeout", value_kind::duration},
    known_key{"cluster.pools[].lease", value_kind::duration},
    known_key{"cluster.pools[].idle", value_kind::duration},
    known_key{"cluster.pools[].keys-max", value_kind::number},
    known_key{"cluster.pools[].cancel-abandoned", value_kind::flag},
    known_key{"cluster.replace_after", value_kind::duration},
    known_key{"cluster.replace_empty", value_kind::flag},
    known_key{"cluster.program-id", value_kind::text},
    known_key{"cluster.program-settings", value_kind::text},
    known_key{"cluster.confirm-results", value_kind::flag},
    known_key{"cluster.timeouts", value_kind::dictionary},
    known_key{"cluster.timeouts.request", value_kind::duration},
    known_key{"cluster.timeouts.heartbeat", value_kind::duration},
    known_key{"cluster.timeouts.suspect", value_kind::duration},
    known_key{"cluster.timeouts.rules", value_kind::duration},
    known_key{"cluster.timeouts.replace-empty", value_kind::duration},
    known_key{"cluster.timeouts.split-after", value_kind::duration},
    known_key{"cluster.timeouts.split-interval", value_kind::duration},
    known_key{"cluster.timeouts.handler", value_kind::duration},
    known_key{"cluster.tls", value_kind::dictionary},
    known_key{"cluster.tls.ca", value_kind::text},
    known_key{"cluster.tls.certificate", value_kind::text},
    known_key{"cluster.tls.key", value_kind::text},
    known_key{"cluster.tls.clients", value_kind::flag},
    known_key{"cluster.tls.crl", value_kind::text},
    known_key{"cluster.tls.require-client-certificate", value_kind::flag},
    known_key{"cluster.tls.users-ca", value_kind::text},
    known_key{"cluster.tls.users-ca-admin", value_kind::flag},
    known_key{"cluster.access", value_kind::text},
    known_key{"cluster.insecure", value_kind::flag},
    known_key{"cluster.security", value_kind::text},
    known_key{"cluster.allowed-origins", value_kind::list},
    known_key{"cluster.allowed-hosts", value_kind::list},
    known_key{"cluster.audit", value_kind::dictionary},
    known_key{"cluster.audit.writes", value_kind::flag},
    known_key{"cluster.audit.reads", value_kind::flag},
    known_key{"cluster.observe", value_kind::dictionary},
    known_key{"cluster.observe.console", value_kind::flag},
    known_key{"cluster.observe.metrics-open", value_kind::flag},
    known_key{"cluster.observe.shutdown-delay", value_kind::duration},
    known_key{"cluster.observe.slow-request", value_kind::duration},
    known_key{"cluster.observe.trace-ratio", value_kind::fraction},
    known_key{"cluster.observe.traces", value_kind::text},
    known_key{"cluster.etcd", value_kind::dictionary},
    known_key{"cluster.etcd.progress", value_kind::duration},
    known_key{"cluster.limits", value_kind::dictionary},
    known_key{"cluster.limits.link-bytes", value_kind::size},
    known_key{"cluster.limits.requests-in-flight", value_kind::number},
    known_key{"cluster.limits.connections", value_kind::number},
    known_key{"cluster.limits.log-entries", value_kind::number},
    known_key{"cluster.limits.log-bytes", value_kind::size},
    known_key{"cluster.limits.disk-reserve", value_kind::size},
    known_key{"cluster.limits.streams", value_kind::number},
    known_key{"cluster.limits.move-bytes", value_kind::size},
    known_key{"cluster.limits.store-memory", value_kind::size},
};

}  // namespace

std::optional<value_kind> kind_of_key(std::string_view pattern) {
  for (const auto& key : known_keys)
    if (key.pattern == pattern)
      return key.kind;
  return std::nullopt;
}

std::vector<std::string> all_keys() {
  std::vector<std::string> out;
  out.reserve(known_keys.size());
  for (const auto& key : known_keys)
    out.emplace_back(key.pattern);
  return out;
}

std::string pattern_of(std::string_view path) {
  std::string out;
  auto inside = false;
  for (const auto c : path) {
    inside = inside && c != ']';
    if (!inside)
      out.push_back(c);
    inside = inside || c == '[';
  }
  return out;
}

std::string_view parent_of(std::string_view path) {
  const auto dot = path.rfind('.');
  return dot == std::string_view::npos ? std::string_view{} : path.substr(0, dot);
}

std::string_view leaf_of(std::string_view path) {
  return path.substr(path.rfind('.') + 1);
}

bool is_of(const caf::config_value& value, value_kind kind) {
  switch (kind) {
  case value_kind::text:
    return caf::holds_alternative<std::string>(value);
  case value_kind::number:
  case value_kind::size:
    return caf::holds_alternative<caf::config_value::integer>(value);
  case value_kind::fraction:
    return caf::holds_alternative<double>(value) || caf::holds_alternative<caf::config_value::integer>(value);
  case value_kind::duration:
    return caf::holds_alternative<caf::timespan>(value);
  case value_kind::flag:
    return caf::holds_alternative<bool>(value);
  case value_kind::dictionary:
    return caf::holds_alternative<caf::settings>(value);
  case value_kind::list:
    return caf::holds_alternative<caf::config_value::list>(value);
  }
  return false;
}

std::string_view described(value_kind kind) {
  switch (kind) {
  case value_kind::text:
    return "a quoted string";
  case value_kind::number:
    return "a whole number";
  case value_kind::size:
    return "a size such as 256MiB, or a number of bytes";
  case value_kind::fraction:
    return "a number such as 0.01";
  case value_kind::duration:
    return "a duration such as 5s or 100ms";
  case value_kind::flag:
    return "true or false";
  case value_kind::dictionary:
    return "a dictionary in braces";
  case value_kind::list:
    return "a list in brackets";
  }
  return {};
}

std::string_view described(const caf::config_value& value) {
  if (is_of(value, value_kind::text))
    return "a string";
  if (is_of(value, value_kind::number))
    return "a whole number";
  if (is_of(value, value_kind::duration))
    return "a duration";
  if (is_of(value, value_kind::dictionary))
    return "a dictionary";
  if (is_of(value, value_kind::list))
    return "a list";
  return caf::holds_alternative<bool>(value) ? "true or false" : "a fraction";
}

std::string duration_text(caf::timespan d) {
  struct unit {
    const char* name;
    caf::timespan length;
  };
  if (d == d.zero())
    return "0s";
  for (const auto& u : {unit{"min", 1min}, unit{"s", 1s}, unit{"ms", 1ms}, unit{"us", 1us}})
    if (d % u.length == d.zero())
      return std::to_string(d / u.length) + u.name;
  return std::to_string(d.count()) + "ns";
}

std::optional<std::string> option_text(const caf::config_value& value) {
  if (const auto* text = caf::get_if<std::string>(&value))
    return *text;
  if (const auto* number = caf::get_if<caf::config_value::integer>(&value))
    return std::to_string(*number);
  if (const auto* span = caf::get_if<caf::timespan>(&value))
    return duration_text(*span);
  if (const auto* flag = caf::get_if<bool>(&value))
    return *flag ? "true" : "false";
  if (const auto* fraction = caf::get_if<double>(&value)) {
    std::array<char, 64> digits = {};
    auto* const end = std::to_chars(digits.data(), digits.data() + digits.size(), *fraction).ptr;
    return std::string(digits.data(), end);
  }
  return std::nullopt;
}

}  // namespace quorate
