// SPDX-License-Identifier: BSD-3-Clause
// A durable, networked node inside your program.
//
//   quorate::embedded_node node{system, "cluster.conf", {.name = "n1", .data_dir = "data/n1"},
//                               quorate::replicate<counter, Add, Get>("visits")};
//   auto visits = node.actor<counter>("visits");
//
// It is the node of `node_runtime`, with the same storage, ports, TLS, HTTP API and console. It runs on its own
// threads and leaves the process alone: no signal disposition or mask, umask, resource limit or global logger is
// changed, and SIGPIPE is never raised. Several nodes may run in one process. Only a broken invariant
// aborts the process. `node_options::report_crashes` is the one option that installs signal handlers.
//
// Relative paths are resolved in the constructor. A node that still runs when the program exits is stopped first, so
// a global may hold it. The child of a fork must not use the node; see docs/guides/embedded-node.md.
//
// Handles send their requests to this node, which orders them with any majority of the members. They do not switch
// to another node if this one is cut off or has failed; use quorate::remote_cluster for that.
//
// The node restarts by itself to repair a damaged state or to adopt a new node ID. Handles stay valid. Requests that
// are open or sent meanwhile get an error, and subscriptions end with the cause "shutting_down". A command
// that gets unknown_outcome in such a restart is not ordered with its sender's later commands.
#pragma once

#include "quorate/cluster_access.hpp"
#include "quorate/pool.hpp"
#include "runtime/base/log/logging.hpp"
#include "runtime/recovery/offline.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <atomic>
#include <chrono>
#include <concepts>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace spdlog {
class logger;
}  // namespace spdlog

namespace quorate {

class host_process_guard;
class supervised_node;

struct node_options {
  std::string name = {};                ///< of one of the spec's nodes
  std::filesystem::path data_dir = {};  ///< created if it is missing; one node can use it at a time

  /// The HTTP address ("host:port") of a member. A node with an empty directory then joins that cluster. It may stay
  /// set for later starts.
  std::string join = {};
  std::chrono::milliseconds join_timeout = std::chrono::minutes{1};
  /// A snapshot file, or a target of `quorate backup`: a directory or s3://BUCKET/PREFIX. The node then starts a
  /// cluster of its own with that state. `data_dir` must be empty.
  std::filesystem::path restore = {};

  /// The user that handles act as when access control is on. The program owns the data, so it needs no credentials.
  std::string user = "admin";
  handle_options handles = {};

  /// Lines from this level on go to `on_log` and to `logger`. Without either, nothing is logged.
  log_level level = log_level::info;
  /// Called on the node's threads, one line at a time. It must not block; the node's blocking calls throw here.
  std::function<void(log_level level, std::string_view line)> on_log = {};
  std::shared_ptr<spdlog::logger> logger = {};

  /// Called at most once, on a thread of its own, after a fatal error such as a failed disk write. The node has
  /// stopped by then and released its directory and ports, and no acknowledged write is lost. The function may
  /// destroy the `embedded_node`, and must not throw. It may run before the constructor has returned.
  std::function<void(const std::string& why)> on_failure = {};

  /// If a handler crashes the program, writes a last line to stderr that names its actor, message, group and log
  /// index. This installs handlers for SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP and SIGABRT for the rest of the
  /// process. They pass each signal on to its previous handler or default action, so install your own first.
  /// So does a terminate handler, with which a workflow that waits in a noexcept function stops only its run.
  bool report_crashes = false;

  /// The key file of an encrypted backup in `restore`.
  std::filesystem::path backup_key_file = {};
  /// After `restore`, the actors' timers and messages outside keyspaces wait for `quorate actor resume`.
  bool restore_paused = false;
  /// Restores a snapshot of `etcdctl snapshot save` although it lacks the data of the keyspaces.
  bool restore_without_keyspaces = false;
  /// A file with an administrator's token, for joining a cluster with users and no TLS.
  std::filesystem::path join_token_file = {};
};

/// All functions except the destructor are thread-safe.
class embedded_node : public cluster_access {
public:
  /// Starts the node with the key-value store, the log and these actors. It does not wait for the other nodes,
  /// except to join, which an empty node also does under automatic membership. `system` runs the handles, needs no
  /// network module, and must outlive the node.
  ///
  /// `spec` has the keys of a config file (docs/reference/configuration.md) and gets the same checks. Each of its nodes needs
  /// `name`, `host`, `port` and `http_port`; the other addresses default to these. As in a file, TLS turns on access
  /// control; to prevent that, add "access" to `spec.named`.
  ///
  /// Throws std::invalid_argument for an invalid spec, option, actor or certificate. Throws std::runtime_error if a
  /// port or the directory is in use, the data cannot be read, or the join times out. Nothing is left running then.
  embedded_node(caf::actor_system& system, const cluster_spec& spec, const node_options& options,
                std::vector<replicated_actor> actors);
  /// The same with a config file.
  embedded_node(caf::actor_system& system, const std::filesystem::path& config_file,
                const node_options& options, std::vector<replicated_actor> actors);

  /// The same with actors, pools and singletons. Their instances run in `system`.
  template <cluster_program_part... Parts>
  embedded_node(caf::actor_system& system, const cluster_spec& spec, const node_options& options,
                Parts... parts)
      : embedded_node(make_program(std::move(parts)...), system, spec, options) {}
  template <cluster_program_part... Parts>
  embedded_node(caf::actor_system& system, const std::filesystem::path& config_file,
                const node_options& options, Parts... parts)
      : embedded_node(make_program(std::move(parts)...), system, load(config_file), options) {}

  /// First calls `announce_stop` and waits for what is left of `cluster.observe.shutdown-delay` since its first call.
  /// Finishes the calls of pools within their `drain`, and hands singletons over. Then it
  /// fails the handles' open requests, hands leadership over, completes HTTP requests in flight, and waits for the
  /// node's threads. This takes up to about 5 s. To restart the node, construct another with the same options.
  ~embedded_node();

  /// Waits until the node belongs to the cluster and reaches a majority. Returns false after `timeout`, and at once
  /// if the node has failed.
  [[nodiscard]] bool wait_until_ready(std::chrono::milliseconds timeout) const;
  /// The argument of `on_failure`; nothing while the node runs.
  [[nodiscard]] std::optional<std::string> fatal_error() const;

  /// Makes GET /readyz fail, so that load balancers move clients away before you destroy the node.
  void announce_stop();
  /// Loads changed certificate files now. Otherwise the node checks them every 5 s.
  void reload_certificates();

  // These work on the directory of a node that does not run, like the options of node_runtime with similar
  // names. They throw std::invalid_argument if it is not a node's directory or does not allow the operation, and
  // std::runtime_error if it is in use or cannot be read or written.

  /// Describes the directory, and changes nothing.
  [[nodiscard]] static data_summary inspect_data(const std::filesystem::path& data_dir);
  /// Recovers from the permanent loss of a majority: at its next start, this node is the only member. Writes
  /// beyond its `data_summary::index` are lost, so choose the survivor with the highest one. `cluster_name`
  /// confirms the call. Call it once, and never as part of an ordinary start.
  static void force_new_epoch(const std::filesystem::path& data_dir, const std::string& cluster_name);
  /// Lets the next start replay the log even if the results differ from the first execution. This may undo
  /// acknowledged commands; see docs/operations/recovery.md.
  static void accept_replay(const std::filesystem::path& data_dir);

private:
  embedded_node(cluster_program program, caf::actor_system& system, const cluster_spec& spec,
                const node_options& options);
  [[nodiscard]] static cluster_spec load(const std::filesystem::path& config_file);

  std::unique_ptr<host_process_guard> guard_;
  std::unique_ptr<supervised_node> node_;
  /// When `announce_stop` was first called; `max` until then.
  std::atomic<std::chrono::steady_clock::time_point> announced_at_{
      std::chrono::steady_clock::time_point::max()};
};

}  // namespace quorate
