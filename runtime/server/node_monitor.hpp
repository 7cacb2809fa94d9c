// SPDX-License-Identifier: BSD-3-Clause
// Collects the figures of a node's parts for its status endpoints, metrics and console.
#pragma once

#include "runtime/base/tls/tls_watch.hpp"
#include "runtime/framework/host/actor_meter.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/observe/audit_log.hpp"
#include "runtime/observe/cluster_page.hpp"
#include "runtime/observe/console_board.hpp"
#include "runtime/observe/figures_sampler.hpp"
#include "runtime/observe/health_checks.hpp"
#include "runtime/observe/measures.hpp"
#include "runtime/observe/request_tracer.hpp"
#include "runtime/ports/gateway/monitor_backend.hpp"
#include "runtime/ports/http/http_gateway.hpp"
#include "runtime/recovery/node_storage.hpp"
#include "runtime/server/actor_keyspaces.hpp"
#include "runtime/server/actor_survey.hpp"
#include "runtime/server/handler_reports.hpp"
#include "runtime/server/timed_reader.hpp"
#include "runtime/storage/disk_watch.hpp"
#include "runtime/transport/transport.hpp"

#include <atomic>
#include <mutex>

namespace quorate {

namespace etcd {
class gateway;
}

class cluster_clock;
class history_watch;
struct metric_facts;
struct program_figures;

/// What a module's client port adds to the metrics and the console. None of the functions is null.
struct port_figures {
  std::function<void(metric_facts& facts)> add_to_metrics;
  /// `all` is the object that `totals.http` refers to.
  std::function<void(http_traffic& all, figures_sampler::counters& totals)> add_to_sample;
  /// Returns further series, in Prometheus' text format, for monitor_backend::sampled_metrics.
  std::function<std::string(const metric_facts& facts)> own_series;
};

/// Returns the facts that are known before the node's roles run.
[[nodiscard]] page_facts static_facts(const cluster_spec& spec, const node_spec& self,
                                      const data_directory& disk);

/// It is created before the parts that it observes, because they record into it from their first moment.
class node_monitor final : public monitor_backend {
public:
  /// None of these is null, except the certificates without TLS, and `etcd`.
  struct observed {
    node_host* host = nullptr;
    const transport* network = nullptr;
    const quorate::links* links = nullptr;
    const http_gateway* http = nullptr;
    const disk_watch* disks = nullptr;
    const tls_watch* certificates = nullptr;
    audit_log* audit = nullptr;
    const etcd::gateway* etcd = nullptr;
    const tls_watch* client_certificates =
        nullptr;  ///< in etcd mode, where `certificates` are those for peers
    const shared_time_counts* state_writes = nullptr;
    history_watch* history = nullptr;
    const cluster_clock* clock = nullptr;
    bool certificates_are_for_peers = false;  ///< clients do not see `certificates`
  };

  /// The references must outlive the object.
  node_monitor(const cluster_spec& spec, page_facts facts, const node_storage& storage,
               std::shared_ptr<const state_machine> machine, node_logger& log);

  /// Makes the roles record their measurements here.
  void instrument(node_host_setup& setup);
  /// Call it before the node accepts connections.
  void observe(const observed& parts, std::vector<port_figures> ports);
  /// The same with the figures of `parts.etcd`, if it is set; defined in runtime/standard_node.cpp.
  void observe(const observed& parts);
  /// Fails the readiness check from now on. Thread-safe.
  void set_stopping() { stopping_ = true; }
  /// An empty `reason` withdraws the report. Thread-safe.
  void set_scale_down_blocked(const std::string& reason);
  /// `own_wait_s` goes to the other nodes, and `outlook` into GET /cluster. Thread-safe.
  void set_level_outlook(std::optional<std::uint32_t> own_wait_s, level_schedule::outlook outlook);
  /// Thread-safe.
  [[nodiscard]] outdated_workers::sightings outdated_worker_sightings() const;
  /// Whether a group on this node has a consumer of tasks. True while a replica starts or the disk hangs. Thread-safe.
  [[nodiscard]] bool may_have_task_consumers() const;

  [[nodiscard]] console_board& timeline() { return *console_; }
  [[nodiscard]] const std::shared_ptr<transport_accounts>& accounts() const { return accounts_; }

  [[nodiscard]] std::string cluster() const override;
  [[nodiscard]] std::vector<health_check> checks(bool alive) const override;
  [[nodiscard]] bool has_been_ready() const override { return was_ready_ || completes_start(checks(false)); }
  [[nodiscard]] health_check shard_check() const override;
  [[nodiscard]] std::optional<health_check> pool_check() const override;
  [[nodiscard]] std::optional<health_check> release_check(bool awaits_samples) const override;
  [[nodiscard]] cluster_status status_of_cluster() const override;
  [[nodiscard]] cluster_status executed_status() const override;
  [[nodiscard]] std::string cluster_identity() const override;
  [[nodiscard]] std::uint64_t state_bytes() const override;
  [[nodiscard]] std::string metrics() const override;
  [[nodiscard]] std::string sampled_metrics() const override;
  /// Empty while the disk hangs.
  [[nodiscard]] std::string actor_status() const override;
  [[nodiscard]] std::string programs(bool with_keys) const override;
  [[nodiscard]] std::optional<std::string> trace(const std::string& id) const override {
    return tracer_.find(id);
  }
  [[nodiscard]] std::string console(std::uint64_t since) const override;
  [[nodiscard]] const std::shared_ptr<handler_outlet>& outlet() const { return handlers_.outlet(); }
  void warn(const std::string& line) override { log_.write(severity::warning, "gateway", line); }
  void sample(const http_traffic& traffic) override;
  void report(const request_report& request) override;

  [[nodiscard]] page_facts facts() const;

private:
  struct store_figures {
    std::uint64_t state_bytes = 0;
    std::uint64_t shard_bytes = 0;
    rocks_figures state = {};
  };

  /// Returns the last ones while the disk hangs.
  [[nodiscard]] store_figures stores() const;
  /// Caches what follows from the node's bootstrap record. Reads the journal, so it waits for a write that hangs.
  void read_bootstrap() const;
  [[nodiscard]] std::vector<health_check> readiness(const status_board::contents& board) const;
  [[nodiscard]] metric_facts metric_facts_with(http_traffic http) const;
  [[nodiscard]] cluster_status status_on(const status_board::contents& board) const;
  /// The figures for consoles that are not rates.
  [[nodiscard]] wire::Figures gauges(const status_board::contents& board);
  /// Empty while the disk hangs.
  [[nodiscard]] std::vector<std::pair<std::string, double>> machine_figures() const;
  /// Returns nothing while the disk hangs.
  [[nodiscard]] std::optional<actor_figures> figures_of_actors(const shard_board::contents& shards) const;
  /// Empty until the node has caught up, since an old shard map may lack keyspaces.
  [[nodiscard]] std::vector<keyspace_fault> faults_of_keyspaces() const;
  [[nodiscard]] program_figures figures_of_programs(const replica_stats& cluster,
                                                    const shard_board::contents& shards) const;
  /// Empty without TLS.
  [[nodiscard]] std::vector<certificate_expiry> expiries(bool with_peer_certificates = true) const;
  /// Returns 0 if the disk has hung since the node got its cluster. \pre it has one
  [[nodiscard]] std::uint64_t cluster_id() const;

  const cluster_spec& spec_;
  const page_facts facts_;
  const duration heartbeat_;
  const node_storage& storage_;
  const std::shared_ptr<const state_machine> machine_;
  const actor_survey actors_{*machine_, storage_};
  node_logger& log_;
  observed parts_;
  std::vector<port_figures> ports_;
  std::atomic<bool> stopping_ = false;
  mutable std::atomic<bool> was_ready_ = false;
  mutable std::atomic<std::chrono::steady_clock::time_point> ready_at_;  ///< set before `was_ready_`
  std::shared_ptr<console_board> console_;  ///< shared with the logger, which may outlive the node
  std::shared_ptr<transport_accounts> accounts_ = std::make_shared<transport_accounts>();
  std::shared_ptr<outcome_counts> client_commands_ = std::make_shared<outcome_counts>();
  measures_board measures_;
  mutable shard_probe shard_probe_;
  request_tracer tracer_;
  handler_reports handlers_{*machine_, tracer_, log_};
  figures_sampler sampler_;
  lasting_keyspace_faults keyspace_faults_;
  std::map<std::uint64_t, std::uint32_t> shard_counts_;  ///< see show_splits
  mutable std::atomic<std::uint64_t> bootstrap_id_ = 0;  ///< set before `cluster_id_`
  mutable std::atomic<std::uint64_t> cluster_id_ = 0;    ///< 0 until `read_bootstrap` finds a cluster
  mutable std::mutex mutex_;                             ///< guards the next five, and reports to `tracer_`
  mutable store_figures stores_;
  http_traffic sampled_;
  std::string scale_down_blocked_;
  std::optional<std::uint32_t> level_wait_s_;
  level_schedule::outlook level_outlook_;
  const std::chrono::steady_clock::time_point started_ = std::chrono::steady_clock::now();
  std::uint64_t samples_ = 0;
  std::uint64_t data_bytes_ = 0;  ///< measured at every tenth sample
  mutable timed_reader disk_;     ///< the last member, because its reads use the others
};

}  // namespace quorate
