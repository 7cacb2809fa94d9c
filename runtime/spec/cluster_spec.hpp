// SPDX-License-Identifier: BSD-3-Clause
// What a cluster is: one description, the same on every machine (docs/reference/configuration.md).
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"
#include "actors/origin.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace quorate {

/// A node's name and addresses. Hosts are IP addresses or names, which are looked up where they are used: what
/// stands behind a name changes. The spec's "localhost" has become 127.0.0.1. The node's name is what identifies
/// it: in what order a spec lists the nodes means nothing.
struct node_spec {
  std::string name;
  std::string host;  ///< where the other nodes reach it
  std::uint16_t port = 0;
  std::string http_host;  ///< where clients reach it; 0.0.0.0 and :: stand for every address of the machine
  std::uint16_t http_port = 0;
  node_id id;  ///< 1, 2, … in the order of the names, until the cluster is founded: then the founded one
  std::string listen_host = {};  ///< what it binds to be reached at host and port
  std::uint16_t listen_port = 0;
  bool founded_without = false;  ///< of this spec, but no member of the cluster that was founded
  bool votes = true;             ///< false: it follows the log, and is no member
  bool standby = false;          ///< has no vote until it takes the place of a member that stays away
  std::string zone = {};         ///< its failure domain; empty: its host
  /// Whether it holds replicas of shards, or only routes requests to them. By default all but standbys do.
  std::optional<bool> shards = std::nullopt;
  std::string etcd_host = {};   ///< what it binds for the etcd API, like `http_host`
  std::uint16_t etcd_port = 0;  ///< 0: it does not serve that API
};

/// A keyspace that the cluster creates once it has enough nodes, unless its name was ever used.
struct keyspace_spec {
  std::string name;
  std::uint32_t shards = keyspace_defaults::shards;
  std::uint32_t replicas = keyspace_defaults::replicas;
  std::string machine = std::string{keyspace_defaults::machine};
  std::string protocol = {};  ///< empty: the cluster's
  /// Instead of having `shards`, it begins with one shard per node, and splits when it needs more.
  bool auto_shards = false;
  friend bool operator==(const keyspace_spec&, const keyspace_spec&) = default;
};

/// Overrides the pool_options of a program's pool. Unset fields keep the program's values.
struct pool_spec {
  std::string name;
  std::optional<std::vector<std::string>> nodes = {};
  std::optional<std::uint32_t> instances = {};
  std::optional<std::string> balancer = {};
  std::optional<std::uint32_t> concurrency = {};
  std::optional<bool> detached = {};
  std::optional<std::string> user = {};
  std::optional<duration> drain = {};
  std::optional<duration> handler_timeout = {};
  std::optional<duration> lease = {};
  std::map<std::string, std::string> balancer_options = {};
  std::optional<duration> idle = {};
  std::optional<std::uint32_t> keys_max = {};
  std::optional<bool> cancel_abandoned = {};
  friend bool operator==(const pool_spec&, const pool_spec&) = default;
};

/// What it is there for, as long as it has no vote.
[[nodiscard]] observer_purpose purpose_of(const node_spec& node);
/// Where other nodes reach it, "host:port"; empty where the spec does not say.
[[nodiscard]] std::string address_of(const node_spec& node);
/// Where clients do: what is bound to every address is reached where the other nodes reach the node.
[[nodiscard]] std::string client_address_of(const node_spec& node);
/// The advertised address of the node's etcd API, by the same rule; empty if it has none.
[[nodiscard]] std::string etcd_address_of(const node_spec& node);

struct spec_timeouts {
  duration request = std::chrono::seconds{5};           ///< what a client waits for when it does not say
  duration heartbeat = std::chrono::milliseconds{100};  ///< nodes tell one another that they live
  duration suspect = std::chrono::seconds{1};           ///< silence after which a node counts as unreachable
  duration replace_after{0};  ///< absence after which a standby takes a member's place; 0: never
  duration rules =
      std::chrono::seconds{10};  ///< how old the access rules may be that admit a keyspace request
  /// How long a member's old disk must be silent before its empty one is accepted; at least `suspect`.
  duration replace_empty = std::chrono::seconds{30};
  /// How long a keyspace with `auto_shards` must have needed more shards before it splits.
  duration split_after = std::chrono::minutes{10};
  duration split_interval = std::chrono::hours{1};  ///< the least time between two such splits
  duration handler{0};  ///< a call of a handler that takes longer counts as crashed; 0: none does
};

struct spec_limits {
  std::uint64_t link_bytes =
      16ULL * 1024 * 1024;                  ///< sent to a peer and not acknowledged; beyond it, dropped
  std::uint64_t requests_in_flight = 4096;  ///< of clients, per node; beyond it, refused with 429 or 503
  std::uint64_t connections = 4096;         ///< of clients, per node; beyond it, closed
  /// Batches and their bytes that a node keeps for others to catch up from; beyond them, a snapshot.
  std::uint64_t log_entries = 20'000;
  std::uint64_t log_bytes = 256ULL * 1024 * 1024;
  std::uint64_t disk_reserve = 0;  ///< bytes of each disk that writes leave free; 0: see disk_gauge.hpp
  std::uint64_t streams = 2048;    ///< HTTP event streams per node; they also count as connections
  std::uint64_t move_bytes = 64ULL * 1024 * 1024;  ///< of shard replicas, copied into one node per second
  std::uint64_t store_memory = 0;  ///< bytes for memtables and caches; 0: an eighth of the usable memory
};

/// Files in PEM; in their names "{node}" stands for the node's. Either none is named, or all are.
struct spec_tls {
  std::string ca;
  std::string certificate;
  std::string key;
  std::string crl = {};                     ///< revoked certificates; empty: crl.pem beside `ca`
  std::string users_ca = {};                ///< a further CA, which signs only certificates of users
  bool clients = true;                      ///< over HTTP too; else somebody in front of the nodes does that
  bool require_client_certificate = false;  ///< also from clients that have a password or token
  bool users_ca_admin = false;              ///< `users_ca` may sign for the built-in user admin
  bool is_generated = false;  ///< cluster.security: the node makes the files, and sets their paths
};

/// What is written into the audit log beside logins, refusals and whatever changes the cluster.
struct spec_audit {
  bool writes = false;
  bool reads = false;
};

/// What a node shows of itself.
struct spec_observe {
  bool console = true;
  bool metrics_open = false;                               ///< GET /metrics needs no user
  duration slow_request = std::chrono::milliseconds{250};  ///< one that takes as long is a line in the log
  double trace_ratio = 0;  ///< of the requests whose caller does not say whether they are traced, 0 to 1
  std::string traces =
      {};  ///< where a collector of spans is: "http://127.0.0.1:4318/v1/traces"; empty: nowhere
  duration shutdown_delay{};  ///< between the first sign to clients that it stops, and the stop
};

/// Settings of the etcd API.
struct spec_etcd {
  /// The interval of progress notifications to idle watchers that ask for them.
  duration progress = std::chrono::seconds{5};
};

/// One cluster. Read from a file it is valid; embedded, whoever fills it in answers for it.
struct cluster_spec {
  std::string name;
  std::string protocol = "mencius";
  std::string balancer = "local";
  std::string sync = "push-pull";
  std::string machine = "services";
  std::vector<node_spec> nodes;
  std::map<std::string, std::string> protocol_options;  ///< `cluster.<protocol>`, by name
  /// Which of "protocol", "machine" and "access" the file names: what it does not name differs from nothing.
  std::set<std::string> named;
  std::map<std::string, std::string> balancer_options;  ///< `cluster.<balancer>`, by name
  std::map<std::string, std::string> sync_options;      ///< `cluster.<sync>`, by name
  spec_timeouts timeouts;
  spec_limits limits;
  spec_tls tls;
  bool users = false;  ///< everybody has to be allowed what he does: with tls, unless the spec says otherwise
  bool insecure = false;  ///< it may listen beyond loopback without tls
  spec_audit audit;
  spec_observe observe;
  std::vector<std::string> warnings = {};  ///< about values that were adjusted when the file was read
  std::vector<keyspace_spec> keyspaces = {};
  spec_etcd etcd = {};
  /// The pattern of the nodes' names, such as "quorate-{i}"; `nodes` is then in index order. Empty for a list.
  std::string node_pattern = {};
  bool replace_empty = false;  ///< the members accept a member's new, empty disk without an operator
  std::vector<pool_spec> pools = {};
  /// The web pages that may call the HTTP API with a bearer token, such as "https://app.example.com".
  std::vector<std::string> allowed_origins = {};
  /// Further names under which clients call a port without TLS, such as that of a proxy. See host_filter.
  std::vector<std::string> allowed_hosts = {};
  std::string program_id = {};  ///< replaces the build ID, for different builds that compute the same results
  std::string program_settings = {};  ///< extends it, for settings that change results
  /// Unset: results of user code are shown once a majority has the same. True: it also votes on each. False: they do not wait.
  std::optional<bool> confirm_results = {};

  /// The node called `wanted`, or null.
  [[nodiscard]] const node_spec* find(std::string_view wanted) const;
};

/// Fails with bad_config if `node` would serve the etcd API beyond loopback with neither TLS nor `insecure`.
[[nodiscard]] status check_etcd_encryption(const cluster_spec& spec, const node_spec& node);

/// Gives the nodes the numbers that all specs with these names agree on, whatever order they list them in: the voting ones 1,
/// 2, …, as they are founded; the others numbers that no member ever gets.
void number_by_name(std::vector<node_spec>& nodes);

/// What a spec may name, from the registries of whoever reads it.
struct known_names {
  std::vector<std::string> protocols;
  std::vector<std::string> balancers;
  std::vector<std::string> syncs;
  std::vector<std::string> machines;
  /// Nothing, or which option of the protocol is wrong and why. May be empty: then every option is taken.
  std::function<status(const std::string& protocol, const std::map<std::string, std::string>& options)>
      check_options;
  /// The same for the balancer.
  std::function<status(const std::string& balancer, const std::map<std::string, std::string>& options)>
      check_balancer = {};
  /// The same for the sync strategy.
  std::function<status(const std::string& sync, const std::map<std::string, std::string>& options)>
      check_sync = {};
};

/// Largest spec file.
inline constexpr std::size_t spec_bytes_max = 1024 * 1024;

using spec_result = std::variant<cluster_spec, failure>;

/// The spec that `text` describes, or bad_config with one line that names the key and its line and column.
/// `source` stands in front of that line.
[[nodiscard]] spec_result parse_spec(std::string_view text, const known_names& known,
                                     std::string_view source = "spec");
/// The same from a file.
[[nodiscard]] spec_result load_spec(const std::string& path, const known_names& known);

}  // namespace quorate
