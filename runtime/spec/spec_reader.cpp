// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/spec/spec_reader.hpp"

#include "actors/limits.hpp"
#include "actors/node_name.hpp"
#include "actors/spelling.hpp"
#include "actors/wording.hpp"
#include "runtime/base/sockets/collector_place.hpp"
#include "runtime/base/sockets/host_port.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/spec/spec_keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t name_bytes_max = 32;
constexpr std::uint64_t port_max = 65'535;
/// A link must take a whole batch and its head, or nothing would ever get through.
constexpr std::uint64_t link_bytes_min = 4 * 1024 * 1024;
static_assert(link_bytes_min >= 2 * limits::long_batch_bytes);
constexpr std::uint64_t link_bytes_max = 1024ULL * 1024 * 1024;
constexpr std::uint64_t connections_max = 65'536;
/// The log is cut behind a flushed state only, so a short one means a flush for every so many batches; each
/// entry kept costs some tens of bytes of memory.
constexpr std::uint64_t log_entries_min = 1'000;
constexpr std::uint64_t log_entries_max = 10'000'000;
/// A log that cannot hold one whole batch would serve nobody.
constexpr std::uint64_t log_bytes_min = 2 * 1024 * 1024;
static_assert(log_bytes_min >= limits::long_batch_bytes);
constexpr std::uint64_t log_bytes_max = 1024ULL * 1024 * 1024 * 1024;
constexpr std::uint64_t disk_reserve_min = 1024 * 1024;
constexpr std::uint64_t disk_reserve_max = log_bytes_max;
constexpr std::uint64_t store_memory_min = 24ULL * 1024 * 1024;
constexpr std::uint64_t store_memory_max = log_bytes_max;
constexpr std::uint64_t move_bytes_min = 1024 * 1024;
constexpr std::uint64_t move_bytes_max = log_bytes_max;

bool is_name(std::string_view name) {
  return !name.empty() && name.size() <= name_bytes_max && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '_';
  });
}

bool contains(const std::vector<std::string>& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

bool addresses_overlap(const std::string& one, const std::string& other) {
  return one == other || is_wildcard(one) || is_wildcard(other);
}

std::string in_range(std::uint64_t least, std::uint64_t most) {
  return "must be from " + std::to_string(least) + " to " + std::to_string(most);
}

}  // namespace

spec_result spec_reader::run() {
  for (const auto& [name, value] : text_.values)
    flatten(value, name);
  for (const auto step :
       {&spec_reader::check_keys, &spec_reader::read_names, &spec_reader::expand_node_pattern,
        &spec_reader::read_nodes, &spec_reader::read_options, &spec_reader::read_timeouts,
        &spec_reader::read_replacement, &spec_reader::read_limits, &spec_reader::read_tls,
        &spec_reader::read_access, &spec_reader::read_security, &spec_reader::read_origins,
        &spec_reader::read_allowed_hosts, &spec_reader::read_keyspaces, &spec_reader::read_pools})
    if (auto problem = (this->*step)())
      return std::move(*problem);
  return std::move(spec_);
}

void spec_reader::flatten(const caf::config_value& value, const std::string& path) {
  values_[path] = &value;
  if (const auto* inner = caf::get_if<caf::settings>(&value))
    for (const auto& [name, below] : *inner)
      flatten(below, path + "." + name);
  else if (const auto* list = caf::get_if<caf::config_value::list>(&value))
    for (std::size_t i = 0; i < list->size(); ++i)
      flatten((*list)[i], path + "[" + std::to_string(i) + "]");
}

const caf::config_value* spec_reader::value_at(const std::string& path) const {
  const auto found = values_.find(path);
  return found == values_.end() ? nullptr : found->second;
}

failure spec_reader::fail(const std::string& path, std::string_view what) const {
  const auto written = !spec_.node_pattern.empty() && path.starts_with("cluster.nodes[")
                           ? "cluster.nodes." + std::string{leaf_of(path)}
                           : path;
  // What is missing has no place of its own; where it should be is near enough. An element of a list stands
  // where its first key does.
  text_place place;
  for (std::string_view near = written; place.line == 0 && !near.empty();
       near = near.ends_with(']') ? near.substr(0, near.rfind('[')) : parent_of(near)) {
    const auto first = near.ends_with(']') ? std::string{near} + "." : std::string{near};
    for (const auto& key : text_.keys)
      if (key.path == near || (near.ends_with(']') && key.path.starts_with(first))) {
        place = key.place;
        break;
      }
  }
  auto message = shortened(written) + ": " + std::string{what};
  if (const auto found = templates_.find(path); found != templates_.end())
    message += " (expanded from " + quoted(found->second) + ")";
  return spec_failure(source_, place, message);
}

status spec_reader::check_keys() {
  // In the order of the text, and before anything is missed: a misspelt key is often the missing one.
  for (const auto& key : text_.keys) {
    const auto pattern = pattern_of(key.path);
    const auto below_cluster = key.path.starts_with("cluster.") ? key.path.substr(8) : std::string{};
    const auto section = below_cluster.substr(0, below_cluster.find_first_of(".["));
    if (contains(known_.protocols, section) || contains(known_.balancers, section) ||
        contains(known_.syncs, section))
      continue;  // read_options judges these
    if (pattern.starts_with("cluster.pools[].balancer-options."))
      continue;  // read_pool_balancer checks these
    const auto kind = kind_of_key(pattern);
    const auto selects_section = [&](const char* path) {
      const auto* value = value_at(path);
      return value != nullptr && !section.empty() && caf::to_string(*value) == section;
    };
    if (!kind && std::ranges::any_of(std::array{"cluster.protocol", "cluster.balancer", "cluster.sync"},
                                     selects_section))
      continue;  // read_names reports the missing plug-in
    if (!kind)
      return unknown_key(key.path);
    if (key.has_size && kind != value_kind::size)
      return fail(key.path, "must be " + std::string{described(*kind)} + ", not a size");
    if (auto problem = check_value(key.path, *kind))
      return problem;
  }
  if (value_at("cluster") == nullptr)
    return fail("cluster", "missing");
  return {};
}

status spec_reader::unknown_key(const std::string& path) const {
  const auto pattern = pattern_of(path);
  const auto parent = parent_of(pattern);
  const std::string leaf{leaf_of(path)};
  std::vector<std::string> siblings;
  std::string elsewhere;
  for (const auto& known : all_keys()) {
    if (parent_of(known) == parent)
      siblings.emplace_back(leaf_of(known));
    else if (leaf_of(known) == leaf && elsewhere.empty())
      elsewhere = known;
  }
  std::string hint;
  if (const auto close = nearest(leaf, siblings); !close.empty())
    hint = "; did you mean " + close + "?";
  else if (!elsewhere.empty())
    hint = "; did you mean " + elsewhere + "?";
  else if (!siblings.empty())
    hint = "; valid keys: " + listed(siblings);
  return fail(path, "unknown key" + hint);
}

status spec_reader::read_names() {
  const auto known = [this](const std::string& key, const std::vector<std::string>& names, std::string& out) {
    const auto path = "cluster." + key;
    if (value_at(path) != nullptr)
      spec_.named.insert(key);
    else if (out.empty())
      return status{fail(path, "missing")};
    return read_choice(path, names, out);
  };
  if (auto problem = read_name("cluster.name", spec_.name))
    return problem;
  for (const auto& [path, to] : {std::pair{"cluster.program-id", &spec_.program_id},
                                 std::pair{"cluster.program-settings", &spec_.program_settings}})
    if (const auto* value = value_at(path); value != nullptr)
      *to = caf::get<std::string>(*value);
  if (const auto* value = value_at("cluster.confirm-results"); value != nullptr)
    spec_.confirm_results = caf::get<bool>(*value);
  if (auto problem = known("protocol", known_.protocols, spec_.protocol))
    return problem;
  if (auto problem = known("balancer", known_.balancers, spec_.balancer))
    return problem;
  if (auto problem = known("sync", known_.syncs, spec_.sync))
    return problem;
  return known("machine", known_.machines, spec_.machine);
}

status spec_reader::read_choice(const std::string& path, const std::vector<std::string>& names,
                                std::string& out) const {
  if (const auto* value = value_at(path))
    out = spelling::resolve(caf::get<std::string>(*value), names);
  if (!contains(names, out))
    return fail(path, quoted(out) + " is not known; known: " + listed(names));
  return {};
}

status spec_reader::read_name(const std::string& path, std::string& out) const {
  const auto* value = value_at(path);
  if (value == nullptr)
    return fail(path, "missing");
  out = caf::get<std::string>(*value);
  if (!is_name(out))
    return fail(path, quoted(out) + " is not a valid name: use 1 to 32 characters from a-z, 0-9, - and _");
  return {};
}

status spec_reader::read_nodes() {
  const auto* value = value_at("cluster.nodes");
  if (value == nullptr)
    return fail("cluster.nodes", "missing");
  const auto count = caf::get<caf::config_value::list>(*value).size();
  if (count == 0)
    return fail("cluster.nodes", "at least one node is required");
  if (count > limits::configured_nodes_max)
    return fail("cluster.nodes", "there are " + std::to_string(count) +
                                     " nodes, but a config file can list at most " +
                                     std::to_string(limits::configured_nodes_max) +
                                     "; list only the voting nodes and this one, and start it with --join");
  std::size_t voting = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const auto is = [&](const char* key, bool wanted) {
      const auto* value = value_at("cluster.nodes[" + std::to_string(i) + "]" + key);
      const auto* flag = value == nullptr ? nullptr : caf::get_if<bool>(value);
      return flag != nullptr && *flag == wanted;
    };
    voting += is(".votes", false) || is(".standby", true) ? 0 : 1;
  }
  if (voting == 0)
    return fail("cluster.nodes", "at least one voting node is required");
  if (voting > limits::members_max)
    return fail("cluster.nodes", "there are " + std::to_string(voting) + " voting nodes, but at most " +
                                     std::to_string(limits::members_max) + " are allowed");
  for (std::size_t i = 0; i < count; ++i)
    if (auto problem = read_node(i))
      return problem;
  number_by_name(spec_.nodes);
  return check_addresses();
}

status spec_reader::read_node(std::size_t at) {
  const auto path = "cluster.nodes[" + std::to_string(at) + "]";
  if (const auto* value = value_at(path); !is_of(*value, value_kind::dictionary))
    return fail(path, "must be " + std::string{described(value_kind::dictionary)} + ", not " +
                          std::string{described(*value)});
  node_spec node;
  if (value_at(path + ".name") == nullptr)
    return fail(path + ".name", "missing");
  node.name = caf::get<std::string>(*value_at(path + ".name"));
  if (!is_node_name(node.name))
    return fail(path + ".name",
                quoted(node.name) + " is not a valid name: use " + std::string{node_name_rule});
  if (const auto* twin = spec_.find(node.name))
    return fail(path + ".name", quoted(node.name) + " is already the name of cluster.nodes[" +
                                    std::to_string(twin - spec_.nodes.data()) + "]");
  for (const auto* key : {".host", ".port", ".http"})
    if (value_at(path + key) == nullptr)
      return fail(path + key, "missing");
  const auto& host = caf::get<std::string>(*value_at(path + ".host"));
  if (auto problem = read_host(path + ".host", host, node.host))
    return problem;
  if (is_wildcard(node.host))
    return fail(path + ".host",
                quoted(host) +
                    " is not an address that other nodes can reach; use listen to set the bind address");
  std::uint64_t port = 0;
  if (auto problem = read_number(path + ".port", 1, port_max, port))
    return problem;
  node.port = static_cast<std::uint16_t>(port);
  node.listen_host = node.host;
  node.listen_port = node.port;
  if (value_at(path + ".listen") != nullptr)
    if (auto problem = read_endpoint(path + ".listen", node.listen_host, node.listen_port))
      return problem;
  if (auto problem = read_endpoint(path + ".http", node.http_host, node.http_port))
    return problem;
  if (value_at(path + ".etcd") != nullptr)
    if (auto problem = read_endpoint(path + ".etcd", node.etcd_host, node.etcd_port))
      return problem;
  const auto read_flag = [&](const char* key, bool& out) {
    if (const auto* value = value_at(path + key))
      out = caf::get<bool>(*value);
  };
  read_flag(".votes", node.votes);
  read_flag(".standby", node.standby);
  if (node.standby && value_at(path + ".votes") != nullptr && node.votes)
    return fail(path + ".standby", "a standby cannot vote until it replaces a member");
  node.votes = node.votes && !node.standby;
  if (auto problem = read_placement(path, node))
    return problem;
  spec_.nodes.push_back(std::move(node));
  return {};
}

status spec_reader::read_host(const std::string& path, std::string_view text, std::string& out) const {
  auto host = ip_address(text);
  if (!host)
    host = host_name(text);
  if (!host)
    return fail(path, quoted(text) + " is neither an IP address nor a host name");
  out = std::move(*host);
  return {};
}

status spec_reader::read_endpoint(const std::string& path, std::string& to_host,
                                  std::uint16_t& to_port) const {
  const auto& text = caf::get<std::string>(*value_at(path));
  const auto wrong_form = [&] {
    return fail(path, quoted(text) + " is not \"host:port\" (or \"[IPv6 address]:port\")" +
                          (text.find("://") != std::string::npos ? "; remove the scheme" : ""));
  };
  const auto [host, digits, bracketed] = split_host_port(text).value_or(host_port{});
  if (host.empty() || bracketed != (host.find(':') != std::string_view::npos))
    return wrong_form();
  std::uint64_t port = 0;
  if (!encoding::parse_number(digits, port) || digits.front() == '0' || port > port_max)
    return fail(path, quoted(digits) + " is not a port: " + in_range(1, port_max));
  to_port = static_cast<std::uint16_t>(port);
  return read_host(path, host, to_host);
}

status spec_reader::check_addresses() const {
  // Nodes may be on machines of their own or all on one: only what tells machines apart can be compared.
  std::map<std::string, std::string> taken;
  const auto take = [&](const std::string& address, std::uint16_t port, const std::string& path) {
    const auto place = endpoint(address, port);
    const auto [first, fresh] = taken.emplace(place, path);
    const auto* remedy = spec_.node_pattern.empty() ? "" : "; make the addresses differ with {i} or {name}";
    return fresh ? status{} : status{fail(path, place + " is already used by " + first->second + remedy)};
  };
  for (std::size_t i = 0; i < spec_.nodes.size(); ++i) {
    const auto& node = spec_.nodes[i];
    const auto path = "cluster.nodes[" + std::to_string(i) + "]";
    if (auto problem = take(node.host, node.port, path + ".port"))
      return problem;
    const auto take_for_clients = [&](const std::string& key, const std::string& host, std::uint16_t port) {
      // All addresses of a machine include the one that the other nodes use, and each machine has its own loopback.
      const auto of_machine = is_wildcard(host) || (is_loopback(host) && !is_loopback(node.host));
      if (auto problem = take(of_machine ? node.host : host, port, path + key))
        return problem;
      // Behind a translation of addresses the port that others dial need not be free on this machine.
      if (node.listen_port == port && addresses_overlap(node.listen_host, host))
        return status{fail(path + key, endpoint(host, port) + " is already this node's peer address")};
      return status{};
    };
    if (auto problem = take_for_clients(".http", node.http_host, node.http_port))
      return problem;
    if (node.etcd_port == 0)
      continue;
    if (auto problem = take_for_clients(".etcd", node.etcd_host, node.etcd_port))
      return problem;
    if (node.etcd_port == node.http_port && addresses_overlap(node.etcd_host, node.http_host))
      return fail(path + ".etcd",
                  endpoint(node.etcd_host, node.etcd_port) + " is already this node's HTTP address");
  }
  return {};
}

status spec_reader::read_options() {
  if (auto problem = read_options_of("protocol", spec_.protocol, known_.protocols, spec_.protocol_options))
    return problem;
  if (auto problem = read_options_of("balancer", spec_.balancer, known_.balancers, spec_.balancer_options))
    return problem;
  if (auto problem = read_options_of("sync", spec_.sync, known_.syncs, spec_.sync_options))
    return problem;
  const auto respell_and_check = [this](const std::string& plugin, spelling::option_map& options,
                                        const decltype(known_.check_options)& check) {
    if (!check)
      return status{};
    options = spelling::respell_options(options, [&](const auto& some) { return !check(plugin, some); });
    const auto problem = check(plugin, options);
    return problem ? status{fail("cluster." + plugin, printable(problem->message))} : status{};
  };
  if (auto problem = respell_and_check(spec_.protocol, spec_.protocol_options, known_.check_options))
    return problem;
  if (auto problem = respell_and_check(spec_.balancer, spec_.balancer_options, known_.check_balancer))
    return problem;
  return respell_and_check(spec_.sync, spec_.sync_options, known_.check_sync);
}

status spec_reader::read_options_of(const std::string& what, const std::string& used,
                                    const std::vector<std::string>& names,
                                    std::map<std::string, std::string>& out) const {
  for (const auto& one : names) {
    const auto path = "cluster." + one;
    const auto* value = value_at(path);
    if (value == nullptr)
      continue;
    const auto* options = caf::get_if<caf::settings>(value);
    if (options == nullptr)
      return fail(path, "must be " + std::string{described(value_kind::dictionary)} + ", not " +
                            std::string{described(*value)});
    if (one != used)
      return fail(path,
                  "options for a " + what + " that is not in use; cluster." + what + " is " + quoted(used));
    for (const auto& [name, option] : *options) {
      auto text = option_text(option);
      if (!text)
        return fail(path + "." + name, "must be a single value, not " + std::string{described(option)});
      out.emplace(name, std::move(*text));
    }
  }
  return {};
}

status spec_reader::read_timeouts() {
  auto& out = spec_.timeouts;
  if (auto problem = read_duration("cluster.replace_after", 1s, 24h * 30, out.replace_after))
    return problem;
  if (auto problem = read_duration("cluster.timeouts.request", 10ms, 10min, out.request))
    return problem;
  if (auto problem = read_duration("cluster.timeouts.heartbeat", 1ms, 10s, out.heartbeat))
    return problem;
  if (auto problem = read_duration("cluster.timeouts.suspect", 10ms, 5min, out.suspect))
    return problem;
  if (auto problem = read_duration("cluster.timeouts.rules", 1s, 24h, out.rules))
    return problem;
  if (auto problem = read_duration("cluster.timeouts.split-after", 1s, 24h * 30, out.split_after))
    return problem;
  if (auto problem = read_duration("cluster.timeouts.split-interval", 1s, 24h * 30, out.split_interval))
    return problem;
  if (auto problem = read_duration("cluster.timeouts.handler", 1s, 24h, out.handler))
    return problem;
  if (auto problem = read_duration("cluster.etcd.progress", 10ms, 1h, spec_.etcd.progress))
    return problem;
  if (out.suspect < 2 * out.heartbeat)
    return fail("cluster.timeouts.suspect",
                duration_text(out.suspect) + " is less than two heartbeats (cluster.timeouts.heartbeat is " +
                    duration_text(out.heartbeat) + ")");
  return {};
}

status spec_reader::read_replacement() {
  const std::string path = "cluster.timeouts.replace-empty";
  auto& out = spec_.timeouts;
  read_flag("cluster.replace_empty", spec_.replace_empty);
  out.replace_empty = std::max(out.replace_empty, out.suspect);
  if (auto problem = read_duration(path, 10ms, 24h, out.replace_empty))
    return problem;
  if (out.replace_empty < out.suspect)
    return fail(path, duration_text(out.replace_empty) + " is less than cluster.timeouts.suspect, which is " +
                          duration_text(out.suspect));
  return {};
}

status spec_reader::read_limits() {
  auto& out = spec_.limits;
  if (auto problem = read_number("cluster.limits.link-bytes", link_bytes_min, link_bytes_max, out.link_bytes))
    return problem;
  // A gateway's session remembers no more than its window.
  if (auto problem =
          read_number("cluster.limits.requests-in-flight", 1, limits::session_window, out.requests_in_flight))
    return problem;
  if (auto problem = read_number("cluster.limits.connections", 1, connections_max, out.connections))
    return problem;
  if (auto problem = read_number("cluster.limits.streams", 1, connections_max, out.streams))
    return problem;
  if (auto problem =
          read_number("cluster.limits.log-entries", log_entries_min, log_entries_max, out.log_entries))
    return problem;
  if (auto problem = read_number("cluster.limits.log-bytes", log_bytes_min, log_bytes_max, out.log_bytes))
    return problem;
  if (auto problem = read_number("cluster.limits.move-bytes", move_bytes_min, move_bytes_max, out.move_bytes))
    return problem;
  if (auto problem =
          read_number("cluster.limits.store-memory", store_memory_min, store_memory_max, out.store_memory))
    return problem;
  return read_number("cluster.limits.disk-reserve", disk_reserve_min, disk_reserve_max, out.disk_reserve);
}

status spec_reader::read_tls() {
  auto& out = spec_.tls;
  const std::pair<std::string, std::string*> files[] = {{"cluster.tls.ca", &out.ca},
                                                        {"cluster.tls.certificate", &out.certificate},
                                                        {"cluster.tls.key", &out.key}};
  std::size_t named = 0;
  for (const auto& [path, to] : files)
    if (const auto* value = value_at(path); value != nullptr) {
      *to = caf::get<std::string>(*value);
      named += to->empty() ? 0 : 1;
    }
  for (const auto& [path, to] : files)
    if (to->empty() && (named > 0 || value_at("cluster.tls") != nullptr))
      return fail(path, "missing; ca, certificate and key must be set together");
  read_flag("cluster.tls.clients", out.clients);
  read_flag("cluster.tls.require-client-certificate", out.require_client_certificate);
  read_flag("cluster.tls.users-ca-admin", out.users_ca_admin);
  if (out.require_client_certificate && !out.clients)
    return fail("cluster.tls.require-client-certificate",
                "needs TLS on the client ports; remove cluster.tls.clients = false");
  for (const auto& [path, to] :
       {std::pair{"cluster.tls.crl", &out.crl}, std::pair{"cluster.tls.users-ca", &out.users_ca}})
    if (const auto* value = value_at(path); value != nullptr)
      *to = caf::get<std::string>(*value);
  return {};
}

void spec_reader::read_flag(const std::string& path, bool& out) const {
  if (const auto* value = value_at(path); value != nullptr)
    out = caf::get<bool>(*value);
}

status spec_reader::read_access() {
  read_flag("cluster.insecure", spec_.insecure);
  read_flag("cluster.audit.writes", spec_.audit.writes);
  read_flag("cluster.audit.reads", spec_.audit.reads);
  read_flag("cluster.observe.console", spec_.observe.console);
  read_flag("cluster.observe.metrics-open", spec_.observe.metrics_open);
  if (auto problem = read_duration("cluster.observe.slow-request", 1ms, 1min, spec_.observe.slow_request))
    return problem;
  if (const auto* value = value_at("cluster.observe.trace-ratio"); value != nullptr) {
    const auto* const whole = caf::get_if<caf::config_value::integer>(value);
    spec_.observe.trace_ratio = whole != nullptr ? static_cast<double>(*whole) : caf::get<double>(*value);
    if (!(spec_.observe.trace_ratio >= 0 && spec_.observe.trace_ratio <= 1))
      return fail("cluster.observe.trace-ratio",
                  option_text(*value).value_or("") + " is out of range: must be from 0 to 1");
  }
  if (const auto* value = value_at("cluster.observe.traces"); value != nullptr) {
    spec_.observe.traces = caf::get<std::string>(*value);
    if (!read_collector(spec_.observe.traces))
      return fail("cluster.observe.traces",
                  quoted(spec_.observe.traces) + " is not an http:// address with a port and a path");
  }
  if (auto problem =
          read_duration("cluster.observe.shutdown-delay", duration{0}, 1min, spec_.observe.shutdown_delay))
    return problem;
  spec_.users = !spec_.tls.ca.empty();
  const auto* value = value_at("cluster.access");
  if (value == nullptr)
    return {};
  const auto& wanted = caf::get<std::string>(*value);
  spec_.users = spelling::same_name(wanted, "users");
  if (!spec_.users && !spelling::same_name(wanted, "open"))
    return fail("cluster.access", quoted(wanted) + R"( is not known; known: "users", "open")");
  spec_.named.insert("access");
  return {};
}

status spec_reader::read_security() {
  const std::string path = "cluster.security";
  const auto* value = value_at(path);
  if (value == nullptr)
    return {};
  const auto& wanted = caf::get<std::string>(*value);
  if (spec_.nodes.size() != 1 || value_at("cluster.tls") || value_at("cluster.insecure") ||
      value_at("cluster.access"))
    return fail(path, "needs a single node, and excludes cluster.tls, cluster.insecure and cluster.access");
  spec_.insecure = spelling::same_name(wanted, "none");
  if (spelling::same_name(wanted, "tls"))
    spec_.named.insert("access");
  else if (!spec_.insecure && !spelling::same_name(wanted, "auto"))
    return fail(path, quoted(wanted) + R"( is not known; known: "auto", "tls", "none")");
  spec_.users = spec_.tls.is_generated = !spec_.insecure;
  return {};
}

status spec_reader::read_duration(const std::string& path, duration least, duration most,
                                  duration& out) const {
  const auto* value = value_at(path);
  if (value == nullptr)
    return {};
  out = caf::get<caf::timespan>(*value);
  if (out < least || out > most)
    return fail(path, duration_text(out) + " is out of range: must be from " + duration_text(least) + " to " +
                          duration_text(most));
  return {};
}

status spec_reader::read_number(const std::string& path, std::uint64_t least, std::uint64_t most,
                                std::uint64_t& out) const {
  const auto* value = value_at(path);
  if (value == nullptr)
    return {};
  const auto number = caf::get<caf::config_value::integer>(*value);
  if (number < 0 || static_cast<std::uint64_t>(number) < least || static_cast<std::uint64_t>(number) > most)
    return fail(path, std::to_string(number) + " is out of range: " + in_range(least, most));
  out = static_cast<std::uint64_t>(number);
  return {};
}

}  // namespace quorate
