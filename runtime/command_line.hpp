// SPDX-License-Identifier: BSD-3-Clause
// The command line of node_runtime.
#pragma once

#include "actors/errors.hpp"
#include "runtime/base/log/logging.hpp"
#include "runtime/base/version/version.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <span>
#include <string>
#include <string_view>
#include <variant>

namespace quorate {

/// Exit codes of node_runtime.
enum class exit_code : int {
  stopped = 0,          ///< it was asked to stop, and did
  could_not_start = 1,  ///< a port or directory in use, a disk that fails
  bad_config = 2,       ///< the command line or the spec is wrong
};

struct options {
  std::string config_file;
  std::string node;
  std::string data_dir;
  enum class task : std::uint8_t {
    run,             ///< the node
    show,            ///< say what the data directory holds, and end
    force,           ///< have the cluster go on with this disk alone, and end
    accept_replay,   ///< let the next start replay the log unchecked, and end
    recover_access,  ///< get an administrator's token from the running node, and end
    print_schema,
    check_schema,
  };
  task what = task::run;
  std::string restore = {};  ///< a snapshot's file to begin with; empty: none
  std::string join = {};     ///< "host:port" of a member's client edge; empty: not asked for
  log_level level = log_level::info;
  log_target log = {};
  bool core_dumps = false;            ///< also where they would hold keys
  std::string restore_if_empty = {};  ///< like `restore`, if all configured nodes are empty
  std::string backup_key_file = {};
  /// This node continues the cluster alone if its data directory is in this epoch. Empty: no node does.
  std::string forced_node = {};
  std::uint64_t forced_epoch = 0;
  bool restore_paused = false;
  bool restore_without_keyspaces = false;
  bool only_checks = false;  ///< with `task::run`: --check-config; `node` and `data_dir` may then be empty
  std::string join_token_file = {};
  std::string schema_file = {};
};

/// Asked for: to be printed on stdout, and nothing else to be done.
struct help_text {
  std::string text;
};

/// Reads the arguments behind the program's name. `--x=y` and `--x y` are the same; `--help` and `--version`
/// go before any mistake. Fails with bad_config and one line that names the option.
[[nodiscard]] std::variant<options, help_text, failure>
parse_command_line(std::span<const char* const> arguments);

/// Nothing, or one line that lists the spec's nodes, if none is called `node`.
status check_node(const cluster_spec& spec, std::string_view node);

}  // namespace quorate
