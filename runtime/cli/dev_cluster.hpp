// SPDX-License-Identifier: BSD-3-Clause
// The nodes of `quorate dev`: their ports, configuration and processes.
#pragma once

#include "runtime/cli/command.hpp"
#include "runtime/cli/dev_directory.hpp"
#include "runtime/cli/logged_process.hpp"
#include "runtime/cli/output.hpp"

namespace quorate::cli {

/// A start may replay a long log.
inline constexpr std::chrono::seconds dev_start_timeout{120};

struct dev_node : logged_process {
  using logged_process::logged_process;

  std::uint16_t http_port = 0;
  std::uint16_t peer_port = 0;
  std::uint16_t etcd_port = 0;
};

/// Every function that waits throws `cancelled` on Ctrl-C or a similar signal.
class dev_cluster {
public:
  /// Takes the options of `quorate dev`, and prepares the folder. Starts nothing.
  dev_cluster(const invocation& args, std::string program);
  /// Stops the nodes.
  ~dev_cluster();
  dev_cluster(const dev_cluster&) = delete;
  dev_cluster& operator=(const dev_cluster&) = delete;

  [[nodiscard]] const dev_directory& directory() const { return directory_; }
  [[nodiscard]] std::size_t size() const { return nodes_.size(); }
  [[nodiscard]] std::vector<dev_node*> nodes();
  /// For requests to any node, as an administrator.
  [[nodiscard]] common settings(std::chrono::milliseconds timeout) const;

  /// Runs the program with --check-config. If that fails, it prints why and returns false.
  [[nodiscard]] bool check_program();
  /// Stops those of `nodes` that run, starts all, and waits until they are ready. If the time is up or any node exits first, it
  /// prints why and returns false. It keeps calling `meanwhile`.
  bool restart(
      const std::vector<dev_node*>& nodes, std::chrono::seconds timeout,
      const std::function<void()>& meanwhile = [] {});
  [[nodiscard]] bool is_ready(const dev_node& node) const;
  /// Prints each node that has exited since the last call, and returns whether there was one. It first clears `shown`.
  bool report_exits(progress_line* shown = nullptr);
  /// Returns early when a node exits.
  void pause(std::chrono::milliseconds time) const;

  /// `example` is a command to try, and `more` are further fields for JSON.
  void print_instructions(bool as_json, const std::string& example, const nlohmann::json& more) const;

private:
  [[nodiscard]] std::uint16_t take_port(std::uint64_t first, bool exactly);
  [[nodiscard]] std::string url_of(std::uint16_t port) const;
  [[nodiscard]] std::string urls_of(std::uint16_t dev_node::*port) const;
  void write_config(const std::string& protocol) const;
  void create_certificates() const;

  caught_signals signals_{SIGCHLD};
  std::string program_;
  std::vector<std::string> allowed_origins_;
  dev_directory directory_;
  std::vector<owned_descriptor> port_claims_;
  std::vector<dev_node> nodes_;
  bool tls_ = false;
};

}  // namespace quorate::cli
