// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/part_settings.hpp"

#include "runtime/edges/http/pages/pages.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/recovery/random_number.hpp"
#include "runtime/server/peer_addresses.hpp"

namespace quorate {

namespace {

transport_peer peer_of(const node_spec& n) {
  return {.id = n.id, .name = n.name, .host = n.host, .port = n.port};
}

}  // namespace

http_options http_options_of(const booted_node& node, std::uint64_t lineage) {
  using std::chrono::milliseconds;
  const auto& spec = node.spec;
  http_options options;
  options.node = node.self.name;
  options.edge = http_edge;
  options.restricted = is_restricted(spec, node.self);
  options.lineage = lineage == 0 ? "" : hexadecimal(lineage);
  options.connections_max = node.files.connections;
  options.streams_max = spec.limits.streams;
  options.turned_away_max = node.files.turned_away;
  options.answers = std::make_shared<answer_budget>(options.answer_bytes_max);
  options.answer_timeout = std::chrono::duration_cast<milliseconds>(spec.timeouts.request);
  options.requests_in_flight_max = spec.limits.requests_in_flight;
  options.pages = http_pages();
  options.converted_aside_above = 64 * 1024;
  options.repeats_reads = true;
  options.slow_request = std::chrono::duration_cast<milliseconds>(spec.observe.slow_request);
  options.trace_ratio = spec.observe.trace_ratio;
  if (spec.observe.metrics_open)
    options.open_page = "/metrics";
  return options;
}

transport_setup transport_setup_of(const booted_node& node) {
  const auto& self = node.self;
  transport_setup t;
  std::vector<node_id> ids;
  for (const auto& n : node.spec.nodes) {
    ids.push_back(n.id);
    if (n.id != self.id && n.name != self.name)
      t.others.emplace_back(peer_of(n)).policy = configured_policy(node.spec, self, n);
  }
  t.links = std::make_shared<links>(self.id, ids, node.spec.limits.link_bytes);
  t.cluster = node.spec.name;
  t.self = peer_of(self);
  t.listen_host = self.listen_host;
  t.listen_port = self.listen_port;
  t.disk = node.storage.disk->disk();
  t.boot = node.storage.disk->boot();
  return t;
}

wire::DirectoryPoint starting_point_of(const node_storage& storage) {
  wire::DirectoryPoint start;
  start.set_boot(storage.disk->boot().value);
  start.set_nonce(random_number());
  start.set_commits(storage.journal->durable_commits());
  return start;
}

wire::NodeStanding configured_standing(const cluster_spec& spec) {
  wire::NodeStanding configured;
  configured.set_node_pattern(spec.node_pattern);
  configured.set_node_count(static_cast<std::uint32_t>(spec.nodes.size()));
  return configured;
}

}  // namespace quorate
