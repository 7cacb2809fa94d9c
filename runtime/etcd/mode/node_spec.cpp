// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/mode/node_spec.hpp"

#include "actors/service.hpp"
#include "actors/wording.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/spec/spec_keys.hpp"
#include "runtime/spec/spec_reader.hpp"
#include "runtime/spec/spec_spelling.hpp"

#include <filesystem>
#include <fstream>
#include <sstream>

namespace quorate::etcd_mode {

namespace {

spec_text read_extra_keys(const std::string& path, const known_names& known) {
  if (path.empty())
    return std::get<spec_text>(read_spec_text("cluster {}", path));
  std::error_code error;
  std::ifstream file;
  if (std::filesystem::file_size(path, error) <= spec_bytes_max)
    file.open(path);
  if (!file.is_open())
    throw bad_setting{"--quorate-config: " + printable(path) + " is not a readable file of at most 1 MiB"};
  std::ostringstream content;
  content << file.rdbuf();
  auto parsed = read_spec_text(content.str(), path);
  if (const auto* failed = std::get_if<failure>(&parsed))
    throw bad_setting{failed->message};
  auto& text = std::get<spec_text>(parsed);
  respell(text, known);
  for (const auto& key : text.keys) {
    const auto leaf = leaf_of(key.path);
    const auto is_of_node = key.path.starts_with("cluster.nodes[");
    if (key.path == "cluster.tls" || key.path == "cluster.replace_empty" ||
        parent_of(key.path) == "cluster.nodes" ||
        (is_of_node && leaf != "name" && leaf != "http" && leaf != "zone" && leaf != "shards"))
      throw bad_setting{spec_failure(path, key.place,
                                     shortened(key.path) +
                                         ": in etcd mode, the flags set TLS and the members; a node has "
                                         "only name, http, zone and shards")
                            .message};
  }
  return std::move(text);
}

std::string expanded_name(const caf::settings& entry) {
  auto name = expand_template(caf::get_or(entry, "name", ""));
  if (const auto* failed = std::get_if<failure>(&name))
    throw bad_setting{"--quorate-config: cluster.nodes[].name: " + failed->message};
  return std::get<std::string>(std::move(name));
}

caf::settings own_entry(const caf::config_value& nodes, const settings& resolved) {
  if (const auto* list = caf::get_if<caf::config_value::list>(&nodes))
    for (const auto& one : *list)
      if (const auto* entry = caf::get_if<caf::settings>(&one);
          entry != nullptr &&
          (expanded_name(*entry) == resolved.name || expanded_name(*entry) == resolved.published_name))
        return *entry;
  return {};
}

/// Lets the ordinary reader check the keys, with placeholders for what the flags set.
cluster_spec read_with_placeholders(const std::string& path, const settings& resolved,
                                    const known_names& known) {
  auto text = read_extra_keys(path, known);
  auto& cluster = text.values["cluster"].as_dictionary();
  // `etcdctl member add` does not print the token, so the name cannot depend on it.
  cluster.emplace("name", "etcd");
  auto own = own_entry(cluster["nodes"], resolved);
  std::erase_if(text.keys, [](const spec_key& key) { return key.path.starts_with("cluster.nodes["); });
  for (const auto& [key, value] : own)
    text.keys.push_back({"cluster.nodes[0]." + key, {}});
  const auto lacks_http = own.emplace("http", "127.0.0.1:2").second;
  own["name"] = "self";
  own["host"] = "127.0.0.1";
  own["port"] = 1;
  cluster["nodes"] = caf::config_value::list{caf::config_value{std::move(own)}};
  auto read = spec_reader{text, known, path}.run();
  if (const auto* failed = std::get_if<failure>(&read))
    throw bad_setting{failed->message};
  auto& spec = std::get<cluster_spec>(read);
  if (lacks_http) {
    spec.nodes.front().http_host.clear();
    spec.nodes.front().http_port = 0;
  }
  return std::move(spec);
}

void read_times(const flag_values& flags, cluster_spec& spec) {
  using std::chrono::milliseconds;
  if (flags.has("heartbeat-interval"))
    spec.timeouts.heartbeat = milliseconds{flags.number("heartbeat-interval", 1, 10'000)};
  if (flags.has("election-timeout"))
    spec.timeouts.suspect = milliseconds{flags.number("election-timeout", 5, 50'000)};
  if (spec.timeouts.suspect < 2 * spec.timeouts.heartbeat)
    throw flags.mistake("election-timeout", "is less than twice --heartbeat-interval");
  const auto progress = parse_go_duration(flags.text("watch-progress-notify-interval"));
  if (!progress)
    throw flags.mistake("watch-progress-notify-interval", "is not a duration such as 5s");
  if (flags.has("watch-progress-notify-interval") && *progress != duration{})
    spec.etcd.progress = std::clamp<duration>(*progress, milliseconds{100}, std::chrono::hours{24});
}

}  // namespace

cluster_spec spec_of(const flag_values& flags, const settings& resolved, const known_names& known) {
  auto spec = read_with_placeholders(flags.text("quorate-config"), resolved, known);
  if (!is_services_machine(spec.machine) && spec.machine != "key_value")
    throw bad_setting{R"(--quorate-config: cluster.machine must be "services" or "key_value")"};
  if (spec.users)
    throw bad_setting{
        "--quorate-config: remove cluster.access, which would lock out all clients; use etcdctl auth enable"};
  auto& self = spec.nodes.front();
  if (self.http_port != 0 && !is_loopback(self.http_host) && !resolved.client_tls && !spec.insecure)
    throw bad_setting{
        "--quorate-config: http beyond loopback needs https client URLs, or cluster.insecure = true"};
  self.name = resolved.name;
  self.host = self.listen_host = resolved.peer_listener.host;
  self.port = self.listen_port = resolved.peer_listener.port;
  self.etcd_host = resolved.client_urls.front().host;
  self.etcd_port = resolved.client_urls.front().port;
  // The scheme of each URL says whether it is encrypted.
  spec.insecure = true;
  read_times(flags, spec);
  spec.limits.link_bytes = std::max(spec.limits.link_bytes, 6 * resolved.request_bytes_max);
  spec.limits.log_bytes = std::max(spec.limits.log_bytes, 2 * resolved.request_bytes_max);
  spec.warnings.insert(spec.warnings.end(), resolved.warnings.begin(), resolved.warnings.end());
  return spec;
}

}  // namespace quorate::etcd_mode
