// SPDX-License-Identifier: BSD-3-Clause
// The check of a spec that a program has filled in keeps all of its settings.
#include "runtime/spec/spec_check.hpp"

#include "runtime/spec/spec_keys.hpp"
#include "runtime/spec/spec_text.hpp"
#include "tests/runtime/spec/spec_fixture.hpp"

#include <tuple>

using namespace quorate;
using namespace quorate::spec_fixture;

namespace spec_check_test {

namespace {

const std::string every_key = R"(cluster {
  name = "demo", protocol = "paxos", balancer = "random", sync = "pull", machine = "key_value"
  paxos { window = 3 }
  random { seed = 4 }
  pull { parts = 5 }
  nodes = [
    { name = "n1", host = "10.0.0.1", port = 7101, http = "0.0.0.0:8101" },
    { name = "n2", host = "10.0.0.2", port = 7102, listen = "0.0.0.0:7202", http = "0.0.0.0:8102",
      etcd = "0.0.0.0:2379", votes = false, standby = true, zone = "east", shards = true },
  ]
  keyspaces = [{ name = "a", shards = 5, replicas = 1, machine = "services", protocol = "paxos" },
               { name = "b", shards = "auto" }]
  pools = [{ name = "p", nodes = ["n*"], instances = 2, balancer = "random", balancer-options { seed = 6 },
             concurrency = 3, detached = true, user = "alice", drain = 7s, handler-timeout = 8s, lease = 9s,
             idle = 11s, keys-max = 12, cancel-abandoned = true }]
  replace_after = 90s, replace_empty = true, access = "users", insecure = true
  allowed-origins = ["https://app.example.com"], allowed-hosts = ["db.example.com"]
  timeouts { request = 6s, heartbeat = 50ms, suspect = 2s, rules = 3s, replace-empty = 40s, split-after = 70s,
             split-interval = 80s, handler = 9s }
  program-id = "r1", program-settings = "fee", confirm-results = true
  tls { ca = "ca", certificate = "cert", key = "key", clients = false, crl = "crl", users-ca = "users",
        users-ca-admin = true, require-client-certificate = false }
  audit { writes = true, reads = true }
  observe { console = false, metrics-open = true, shutdown-delay = 2s, slow-request = 1s, trace-ratio = 0.5,
            traces = "http://127.0.0.1:4318/v1/traces" }
  etcd { progress = 1s }
  limits { link-bytes = 8MiB, requests-in-flight = 100, connections = 101, log-entries = 2000, log-bytes = 9MiB,
           disk-reserve = 10MiB, streams = 102, move-bytes = 11MiB, store-memory = 32MiB }
})";

known_names more_names() {
  auto names = known();
  names.balancers.emplace_back("random");
  names.syncs.emplace_back("pull");
  return names;
}

// These bindings stop compiling when a structure gains a field.

auto fields_of(const node_spec& x) {
  const auto& [a, b, c, d, e, f, g, h, i, j, k, l, m, n, o] = x;
  return std::tuple{a, b, c, d, e, f, g, h, i, j, k, l, m, n, o};
}

auto fields_of(const spec_timeouts& x) {
  const auto& [a, b, c, d, e, f, g, h, i] = x;
  return std::tuple{a, b, c, d, e, f, g, h, i};
}

auto fields_of(const spec_limits& x) {
  const auto& [a, b, c, d, e, f, g, h, i] = x;
  return std::tuple{a, b, c, d, e, f, g, h, i};
}

auto fields_of(const spec_tls& x) {
  const auto& [a, b, c, d, e, f, g, h, i] = x;
  return std::tuple{a, b, c, d, e, f, g, h, i};
}

auto fields_of(const spec_observe& x) {
  const auto& [a, b, c, d, e, f] = x;
  return std::tuple{a, b, c, d, e, f};
}

auto fields_of(const cluster_spec& x) {
  const auto& [name, protocol, balancer, sync, machine, nodes, protocol_options, named, balancer_options,
               sync_options, timeouts, limits, tls, users, insecure, audit, observe, warnings, keyspaces,
               etcd, node_pattern, replace_empty, pools, allowed_origins, allowed_hosts, program_id,
               program_settings, confirm_results] = x;
  const auto& [writes, reads] = audit;
  const auto& [progress] = etcd;
  return std::tuple_cat(std::tuple{name,
                                   protocol,
                                   balancer,
                                   sync,
                                   machine,
                                   protocol_options,
                                   named,
                                   balancer_options,
                                   sync_options,
                                   users,
                                   insecure,
                                   writes,
                                   reads,
                                   warnings,
                                   keyspaces,
                                   progress,
                                   node_pattern,
                                   replace_empty,
                                   pools,
                                   allowed_origins,
                                   program_id,
                                   program_settings,
                                   confirm_results,
                                   allowed_hosts},
                        fields_of(nodes.back()), fields_of(timeouts), fields_of(limits), fields_of(tls),
                        fields_of(observe));
}

/// The positions in `fields_of` at which the specs are equal, or at which they differ.
std::vector<std::size_t> positions(const cluster_spec& one, const cluster_spec& other, bool equal) {
  const auto first = fields_of(one);
  const auto second = fields_of(other);
  std::vector<std::size_t> found;
  [&]<std::size_t... At>(std::index_sequence<At...>) {
    (((std::get<At>(first) == std::get<At>(second)) == equal ? found.push_back(At) : void()), ...);
  }
  (std::make_index_sequence<std::tuple_size_v<decltype(first)>>{});
  return found;
}

cluster_spec checked(const spec_result& result) {
  REQUIRE(message_of(result) == "valid");
  return std::get<cluster_spec>(result);
}

}  // namespace

TEST_CASE("check_spec keeps a spec in which no field has its default") {
  const auto text = std::get<spec_text>(read_spec_text(every_key, "spec"));
  for (const auto& key : all_keys()) {
    CAPTURE(key);
    // A pattern of nodes is read as a list, and cluster.security stands for other keys.
    CHECK((parent_of(key) == "cluster.nodes" || key == "cluster.security" ||
           std::ranges::any_of(text.keys, [&](const auto& one) { return pattern_of(one.path) == key; })));
  }
  auto spec = checked(parse_spec(every_key, more_names()));
  spec.warnings = {"from the file"};
  spec.node_pattern = "n{i}";
  spec.tls.is_generated = true;
  // A certificate can be required only with TLS for clients, so one of the two keeps its default.
  for (const auto clients : {false, true}) {
    spec.tls.clients = spec.tls.require_client_certificate = clients;
    cluster_spec defaults;
    defaults.nodes.emplace_back();
    REQUIRE(positions(spec, defaults, true).size() == 1);
    for (const auto lost : positions(checked(check_spec(spec, more_names())), spec, false))
      FAIL_CHECK("check_spec has changed the field at position " << lost);
  }
}

TEST_CASE("check_spec refuses a limit just below its minimum") {
  struct low_limit {
    std::uint64_t spec_limits::*limit;
    std::uint64_t mebibytes_min;
    std::string key;
  };
  for (const auto& [limit, mebibytes_min, key] : {low_limit{&spec_limits::store_memory, 24, "store-memory"},
                                                  low_limit{&spec_limits::move_bytes, 1, "move-bytes"},
                                                  low_limit{&spec_limits::link_bytes, 4, "link-bytes"},
                                                  low_limit{&spec_limits::log_bytes, 2, "log-bytes"}}) {
    auto spec = spec_of(valid_text);
    spec.limits.*limit = mebibytes_min << 20U;
    CHECK(checked(check_spec(spec, known())).warnings.empty());
    --(spec.limits.*limit);
    const auto result = check_spec(spec, known());
    REQUIRE_MESSAGE(std::holds_alternative<failure>(result), key);
    CHECK(std::get<failure>(result).message.contains("cluster.limits." + key));
  }
}

}  // namespace spec_check_test
