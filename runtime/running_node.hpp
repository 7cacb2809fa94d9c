// SPDX-License-Identifier: BSD-3-Clause
// Everything of a node that runs as a process.
#pragma once

#include "runtime/auth/access_control.hpp"
#include "runtime/edges/http/http_gateway.hpp"
#include "runtime/file_budget.hpp"
#include "runtime/history_watch.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/observe/audit_log.hpp"
#include "runtime/observe/cluster_page.hpp"
#include "runtime/observe/console_board.hpp"
#include "runtime/observe/measures.hpp"
#include "runtime/observe/rules_board.hpp"
#include "runtime/observe/span_export.hpp"
#include "runtime/sockets/listening_socket.hpp"
#include "runtime/spec/cluster_spec.hpp"
#include "runtime/storage/data_directory.hpp"
#include "runtime/storage/disk_watch.hpp"
#include "runtime/storage/rocks_store.hpp"
#include "runtime/storage/segment_journal.hpp"
#include "runtime/tls/tls_watch.hpp"
#include "runtime/transport/transport.hpp"

#include <caf/actor_system_config.hpp>

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Beside founding's rows, from a restore's beginning to its end.
inline constexpr std::string_view restore_begun = "r";

/// Few enough files, however much log the spec keeps.
[[nodiscard]] segment_journal::tuning journal_sizes(const cluster_spec& spec);

/// As the spec has it for this node; null where it wants none.
[[nodiscard]] tls_context::result tls_context_of(const cluster_spec& spec, const std::string& node);

/// Everything of a running node, in the order in which it has to go: the last first.
struct running_node {
  cluster_spec spec;  ///< what was founded holds in it, once the disk is open
  node_spec self = {};
  std::unique_ptr<data_directory> disk = {};
  listening_socket for_nodes = {};  ///< until `network` has it
  listening_socket for_clients = {};
  std::shared_ptr<segment_journal> journal = {};
  std::shared_ptr<rocks_store> state = {};
  std::shared_ptr<history_watch> history = {};
  std::uint64_t lineage = 0;  ///< changes with each restore or forced recovery
  caf::actor_system_config config = {};
  std::unique_ptr<caf::actor_system> system = {};
  std::shared_ptr<quorate::links> links = {};
  std::unique_ptr<transport> network = {};
  std::unique_ptr<node_host> node = {};
  std::unique_ptr<http_gateway> http = {};
  std::unique_ptr<disk_watch> room = {};
  std::shared_ptr<rules_board> rules = std::make_shared<rules_board>();
  std::shared_ptr<audit_log> audit = {};
  std::shared_ptr<access_control> access = {};  ///< of all client ports
  std::unique_ptr<tls_watch> certificates = {};
  std::shared_ptr<const state_machine> machine = {};  ///< to ask, not to run
  std::shared_ptr<transport_accounts> accounts = std::make_shared<transport_accounts>();
  std::shared_ptr<outcome_counts> client_commands = std::make_shared<outcome_counts>();
  std::shared_ptr<console_board> console = std::make_shared<console_board>(self.name);
  std::shared_ptr<measures_board> measures = make_measures(console);
  std::shared_ptr<stage_board> stages = std::make_shared<stage_board>();
  std::shared_ptr<kept_traces> traces = std::make_shared<kept_traces>();
  std::shared_ptr<span_export> collector = {};  ///< null: spans stay here
  file_budget files = {};
  wire::Epoch told = {};               ///< see founded_spec
  std::atomic<bool> again = false;     ///< it has another number from now on, and has to start anew
  std::atomic<bool> stopping = false;  ///< clients are to go to other nodes

  /// As it was when figures were last taken; the client edge's thread has it.
  struct sampled {
    std::chrono::steady_clock::time_point at{};
    time_counts writes;
    time_counts syncs;
    std::uint64_t acknowledged = 0;
    std::uint64_t refused = 0;
    double cpu_seconds = 0;
    wire::Figures own;
    std::chrono::steady_clock::time_point slow_since{};  ///< the second in which slow requests are counted
    std::uint64_t slow = 0;
  };
  sampled last = {};

  status count_files();
  void watch_disks();
  // In this order: nothing is written, and no boot counted, before all that others may have is ours.
  status lock_disk(const std::string& path);
  status take_ports();
  status open_disk();
  status join(const std::string& at);
  /// Begins a cluster of this node alone with the state in `file`. \pre nothing is founded on this disk
  status restore(const std::string& file);
  status settle();
  /// Records this boot, and has the transport compare histories with each peer.
  status watch_history(transport_setup& setup);
  status start();
  void stop();
  /// Certificates may be others.
  void look_at_files();
  /// These are the members and observers now: where they can be reached.
  void know(const wire::Epoch& record);
  /// What the client edges are given.
  [[nodiscard]] edge_backend backend();
  void submit(std::vector<client_request> requests);
  [[nodiscard]] std::optional<std::string> welcome(disk_id newcomer) const;
  /// The state of this moment as a file, piece by piece (snapshot_file.hpp); empty: there is no cluster yet.
  [[nodiscard]] std::function<bool(std::string&)> snapshot() const;
  /// The same; it completes `head`, of which the caller sets `current`.
  [[nodiscard]] std::function<bool(std::string&)> backup(wire::SnapshotHead& head) const;
  [[nodiscard]] page_facts facts() const;

  // Access control (running_access.cpp).
  /// Opens the audit log and creates `access`. \pre `machine` is set
  void start_access_control();
  /// Returns the function through which the replica publishes new rules. It logs warnings about them.
  [[nodiscard]] std::function<void(shared_rules)> rules_listener() const;
  /// Returns the identity "user/alice#7" for a valid token on the peer port, or an empty string.
  [[nodiscard]] std::string identity_of_token(std::string_view text) const;

  // What it says about itself (running_figures.cpp).
  [[nodiscard]] static std::shared_ptr<measures_board> make_measures(std::shared_ptr<console_board> console);
  [[nodiscard]] std::vector<health_check> checks(bool alive) const;
  [[nodiscard]] std::vector<health_check> checks(bool alive, const status_board::contents& board) const;
  [[nodiscard]] std::string metrics() const;
  /// A request was slow, or is traced. \pre on the client edge's thread
  void reported(const request_report& what);
  /// Other nodes have traced these. From any thread.
  void add_votes(const std::vector<traced_batch>& what) const;
  void keep(std::vector<span> spans) const;
  void sample(const http_traffic& now);
  [[nodiscard]] std::string console_state(std::uint64_t since) const;
  /// On the console's time line.
  void show(const audit_entry& entry) const;
  /// The log, there too.
  void hear();
  [[nodiscard]] status set_log(const log_request& wanted);
  /// What is known before anything runs.
  [[nodiscard]] page_facts spec_facts() const;
};

}  // namespace quorate
