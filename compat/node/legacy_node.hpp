// SPDX-License-Identifier: BSD-3-Clause
// The `running_node` of release 4716c50, on top of today's.
#pragma once

#include "runtime/server/file_budget.hpp"
#include "runtime/server/node_monitor.hpp"

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// A node that owns its process and is started step by step: `count_files`, `lock_disk`, `take_ports`,
/// `open_disk`, `join` or `restore` if wanted, `settle` and `start`. The steps from `lock_disk` to `restore`
/// only record their arguments; `settle` carries them out and returns their errors.
/// A fatal error ends the process, and a node that needs a restart sets `again` and raises SIGUSR2.
struct legacy_node {
  /// Behaves like a std::atomic<bool> that fails the readiness check once it is set.
  struct stop_flag {
    std::atomic<bool> value = false;
    std::atomic<node_monitor*> monitor = nullptr;

    void store(bool stopping);
    [[nodiscard]] bool load() const { return value; }
    stop_flag& operator=(bool stopping);
    operator bool() const { return value; }
  };
  struct launch;

  cluster_spec spec;  ///< with the settings fixed at bootstrap, after `settle`
  node_spec self = {};
  file_budget files = {};
  wire::Epoch told = {};
  std::atomic<bool> again = false;
  stop_flag stopping = {};
  std::shared_ptr<launch> owner = {};  ///< owns the parts below, which must not be used without it

  // Set by `settle`.
  std::shared_ptr<data_directory> disk = {};
  std::shared_ptr<segment_journal> journal = {};
  std::shared_ptr<rocks_store> state = {};
  // Set by `start`.
  std::shared_ptr<caf::actor_system> system = {};
  std::shared_ptr<quorate::links> links = {};
  std::shared_ptr<transport> network = {};
  std::shared_ptr<node_host> node = {};
  std::shared_ptr<http_gateway> http = {};
  std::shared_ptr<const state_machine> machine = {};

  status count_files();
  status lock_disk(const std::string& path);
  status take_ports() { return std::nullopt; }
  status open_disk() { return std::nullopt; }
  status join(const std::string& at);
  status restore(const std::string& file);
  status settle();
  status start();
  void stop();
  /// \pre `settle` has succeeded
  [[nodiscard]] page_facts spec_facts() const { return static_facts(spec, self, *disk); }

  // `start` includes these two.
  void watch_disks() {}
  void hear() {}

  // These need a successful `start`.
  void look_at_files();
  [[nodiscard]] edge_backend backend() const;
  void submit(std::vector<client_request> requests);
  [[nodiscard]] std::optional<std::string> welcome(disk_id newcomer) const {
    return backend().welcome(newcomer);
  }
  [[nodiscard]] std::function<bool(std::string&)> snapshot() const { return backend().snapshot(); }
  [[nodiscard]] page_facts facts() const;
  [[nodiscard]] std::vector<health_check> checks(bool alive) const { return backend().checks(alive); }
  [[nodiscard]] std::string metrics() const { return backend().metrics(); }
  void reported(const request_report& what) { backend().report(what); }
  void sample(const http_traffic& now) { backend().sample(now); }
  [[nodiscard]] std::string console_state(std::uint64_t since) const;
  [[nodiscard]] status set_log(const log_request& wanted) { return backend().set_log(wanted); }
};

}  // namespace quorate
