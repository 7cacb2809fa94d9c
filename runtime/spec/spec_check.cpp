// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/spec/spec_check.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/spec/spec_reader.hpp"

#include <algorithm>
#include <limits>

namespace quorate {

namespace {

template <class T>
void set_value(caf::settings& to, const std::string& key, T value) {
  if constexpr (std::is_unsigned_v<T> && !std::is_same_v<T, bool>)
    to[key] =
        static_cast<std::int64_t>(std::min<std::uint64_t>(value, std::numeric_limits<std::int64_t>::max()));
  else
    to[key] = std::move(value);
}

/// For values whose zero means that the key is absent.
template <class T>
void set_if_given(caf::settings& to, const std::string& key, const T& value) {
  if (value != T{})
    set_value(to, key, value);
}

caf::config_value node_values(const node_spec& node) {
  caf::settings out;
  set_value(out, "name", node.name);
  set_value(out, "host", node.host);
  set_value(out, "port", node.port);
  set_value(out, "listen",
            endpoint(node.listen_host.empty() ? node.host : node.listen_host,
                     node.listen_port == 0 ? node.port : node.listen_port));
  set_value(out, "http", endpoint(node.http_host.empty() ? node.host : node.http_host, node.http_port));
  if (node.etcd_port != 0 || !node.etcd_host.empty())
    set_value(out, "etcd", endpoint(node.etcd_host.empty() ? node.host : node.etcd_host, node.etcd_port));
  set_value(out, "votes", node.votes && !node.standby);
  set_value(out, "standby", node.standby);
  set_if_given(out, "zone", node.zone);
  if (node.shards)
    set_value(out, "shards", *node.shards);
  return caf::config_value{std::move(out)};
}

caf::config_value pool_values(const pool_spec& pool) {
  caf::settings out;
  const auto set_optional = [&out](const std::string& key, const auto& value) {
    if (value)
      set_value(out, key, *value);
  };
  set_value(out, "name", pool.name);
  if (pool.nodes)
    set_value(out, "nodes", caf::config_value::list(pool.nodes->begin(), pool.nodes->end()));
  set_optional("instances", pool.instances);
  set_optional("balancer", pool.balancer);
  set_optional("concurrency", pool.concurrency);
  set_optional("detached", pool.detached);
  set_optional("user", pool.user);
  set_optional("drain", pool.drain);
  set_optional("handler-timeout", pool.handler_timeout);
  set_optional("lease", pool.lease);
  set_optional("idle", pool.idle);
  set_optional("keys-max", pool.keys_max);
  set_optional("cancel-abandoned", pool.cancel_abandoned);
  for (const auto& [name, value] : pool.balancer_options)
    set_value(out["balancer-options"].as_dictionary(), name, value);
  return caf::config_value{std::move(out)};
}

/// Returns the values of an equivalent config file, except those that cannot be invalid.
caf::settings cluster_values(const cluster_spec& spec) {
  caf::settings out;
  const auto section = [&out](const std::string& name) -> caf::settings& {
    return out[name].as_dictionary();
  };
  // First, so that the name of an unknown plug-in cannot replace another key.
  for (const auto& [plugin, options] :
       {std::pair{&spec.protocol, &spec.protocol_options}, std::pair{&spec.balancer, &spec.balancer_options},
        std::pair{&spec.sync, &spec.sync_options}})
    for (const auto& [name, value] : *options)
      set_value(section(*plugin), name, value);
  set_value(out, "name", spec.name);
  set_value(out, "protocol", spec.protocol);
  set_value(out, "balancer", spec.balancer);
  set_value(out, "sync", spec.sync);
  set_value(out, "machine", spec.machine);
  caf::config_value::list nodes;
  std::ranges::transform(spec.nodes, std::back_inserter(nodes), node_values);
  set_value(out, "nodes", std::move(nodes));
  caf::config_value::list pools;
  std::ranges::transform(spec.pools, std::back_inserter(pools), pool_values);
  set_value(out, "pools", std::move(pools));

  set_if_given(out, "replace_after", spec.timeouts.replace_after);
  set_value(section("timeouts"), "request", spec.timeouts.request);
  set_value(section("timeouts"), "heartbeat", spec.timeouts.heartbeat);
  set_value(section("timeouts"), "suspect", spec.timeouts.suspect);
  if (spec.timeouts.replace_empty != spec_timeouts{}.replace_empty)
    set_value(section("timeouts"), "replace-empty", spec.timeouts.replace_empty);
  set_value(section("timeouts"), "split-after", spec.timeouts.split_after);
  set_value(section("timeouts"), "split-interval", spec.timeouts.split_interval);
  set_if_given(section("timeouts"), "handler", spec.timeouts.handler);
  set_value(section("etcd"), "progress", spec.etcd.progress);

  const auto& limits = spec.limits;
  for (const auto& [key, value] :
       {std::pair{"link-bytes", limits.link_bytes},
        std::pair{"requests-in-flight", limits.requests_in_flight},
        std::pair{"connections", limits.connections}, std::pair{"streams", limits.streams},
        std::pair{"log-entries", limits.log_entries}, std::pair{"log-bytes", limits.log_bytes}})
    set_value(section("limits"), key, value);
  set_value(section("limits"), "move-bytes", limits.move_bytes);
  set_if_given(section("limits"), "disk-reserve", limits.disk_reserve);
  set_if_given(section("limits"), "store-memory", limits.store_memory);

  const auto& tls = spec.tls;
  for (const auto& [key, file] :
       {std::pair{"ca", &tls.ca}, std::pair{"certificate", &tls.certificate}, std::pair{"key", &tls.key},
        std::pair{"crl", &tls.crl}, std::pair{"users-ca", &tls.users_ca}})
    if (!file->empty())
      set_value(section("tls"), key, *file);
  if (tls.require_client_certificate) {
    set_value(section("tls"), "require-client-certificate", true);
    set_value(section("tls"), "clients", tls.clients);
  }
  if (spec.users || spec.named.contains("access"))
    set_value(out, "access", std::string{spec.users ? "users" : "open"});
  set_value(out, "allowed-origins",
            caf::config_value::list(spec.allowed_origins.begin(), spec.allowed_origins.end()));
  set_value(out, "allowed-hosts",
            caf::config_value::list(spec.allowed_hosts.begin(), spec.allowed_hosts.end()));

  set_value(section("observe"), "slow-request", spec.observe.slow_request);
  set_value(section("observe"), "trace-ratio", spec.observe.trace_ratio);
  set_value(section("observe"), "shutdown-delay", spec.observe.shutdown_delay);
  set_if_given(section("observe"), "traces", spec.observe.traces);
  return out;
}

spec_result read_back(const cluster_spec& spec, const known_names& known) {
  spec_text text;
  set_value(text.values, "cluster", cluster_values(spec));
  return spec_reader{text, known, "spec"}.run();
}

// The next three functions take only the fields that the reader completes, respells or expands. They never take a
// whole structure, because that would reset each field that `cluster_values` does not write.

void take_completed(node_spec& node, node_spec& read) {
  for (const auto text : {&node_spec::name, &node_spec::host, &node_spec::http_host, &node_spec::listen_host,
                          &node_spec::etcd_host, &node_spec::zone})
    node.*text = std::move(read.*text);
  node.listen_port = read.listen_port;
  node.id = read.id;
  node.votes = read.votes;
  node.founded_without = read.founded_without;
}

void take_completed(pool_spec& pool, pool_spec& read) {
  pool.name = std::move(read.name);
  pool.nodes = std::move(read.nodes);
  pool.user = std::move(read.user);
  pool.balancer = std::move(read.balancer);
  pool.balancer_options = std::move(read.balancer_options);
}

void take_completed(cluster_spec& spec, cluster_spec& read) {
  spec.protocol = std::move(read.protocol);
  spec.balancer = std::move(read.balancer);
  spec.sync = std::move(read.sync);
  spec.machine = std::move(read.machine);
  spec.protocol_options = std::move(read.protocol_options);
  spec.balancer_options = std::move(read.balancer_options);
  spec.sync_options = std::move(read.sync_options);
  for (std::size_t i = 0; i < spec.nodes.size(); ++i)
    take_completed(spec.nodes[i], read.nodes.at(i));
  for (std::size_t i = 0; i < spec.pools.size(); ++i)
    take_completed(spec.pools[i], read.pools.at(i));
  spec.timeouts.replace_empty = read.timeouts.replace_empty;
  spec.users = read.users;
  spec.allowed_origins = std::move(read.allowed_origins);
  spec.allowed_hosts = std::move(read.allowed_hosts);
  spec.warnings.insert(spec.warnings.end(), read.warnings.begin(), read.warnings.end());
}

}  // namespace

spec_result check_spec(cluster_spec spec, const known_names& known) {
  auto result = read_back(spec, known);
  auto* read = std::get_if<cluster_spec>(&result);
  if (read == nullptr)
    return result;
  take_completed(spec, *read);
  return spec;
}

status check_encryption(const cluster_spec& spec, const node_spec& node) {
  if (spec.insecure)
    return {};
  if (spec.tls.ca.empty() && !(is_loopback(node.listen_host) && is_loopback(node.http_host)))
    return failure{
        errc::bad_config,
        "cluster.tls: " + node.name + " listens on " +
            (is_loopback(node.http_host) ? node.listen_host : node.http_host) +
            " without TLS, where other machines could read and change all data; configure cluster.tls "
            "(see quorate cert init), or set cluster.insecure = true on a trusted network"};
  if (!spec.tls.clients && !is_loopback(node.http_host))
    return failure{errc::bad_config,
                   "cluster.insecure: " + node.name + " listens on " + node.http_host +
                       " without cluster.tls for clients; set tls.clients = true or insecure = true"};
  return check_etcd_encryption(spec, node);
}

}  // namespace quorate
