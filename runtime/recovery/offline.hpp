// SPDX-License-Identifier: BSD-3-Clause
// What can be done with a node's data while no node runs on them. None of it needs the cluster's state machine or actors.
#pragma once

#include "actors/errors.hpp"

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

namespace quorate {

/// What a stopped node's data directory holds of group 0.
struct data_summary {
  std::string cluster;
  std::string node;
  std::uint64_t epoch = 0;
  std::uint64_t index = 0;                ///< all log entries below it are durable here
  std::vector<std::string> members = {};  ///< the voting members of the epoch
  std::string obstacle = {};     ///< why a forced recovery cannot use this directory; empty if it can
  bool has_other_nodes = false;  ///< also counts those without a vote, and those that have yet to start
  std::vector<std::string> other_members = {};  ///< their peer addresses
};

/// Prints what the data directory holds: whose it is, the cluster's epoch, and up to where its log goes.
/// Only reads, also where the directory has an older format.
/// Errors: in_use (a node runs on it), bad_config (it is none), corrupt, io_failed.
[[nodiscard]] status show_data(const std::string& data_dir);

/// Has the cluster go on with this disk alone, after it has asked for the cluster's name on stdin. What this disk has applied
/// stays; what others have acknowledged beyond it is lost. Nobody can promise that the others are dead: if they are not,
/// there are two clusters, whose messages do not count with one another.
/// Errors: as above, and bad_config where the answer is another one.
[[nodiscard]] status force_new_epoch(const std::string& data_dir);

// These print nothing and change nothing process-wide. Their errors are those above.

[[nodiscard]] std::variant<data_summary, failure> summarize_data(const std::string& data_dir);
/// Like `force_new_epoch`; `cluster_name` takes the place of the confirmation.
[[nodiscard]] status force_confirmed_epoch(const std::string& data_dir, const std::string& cluster_name);
/// The same for --force-new-epoch-once. The new history records `origin`, the value of that flag.
[[nodiscard]] status force_epoch_once(const std::string& data_dir, const std::string& cluster_name,
                                      std::string_view origin);
/// Makes the next start replay the logs of all groups without comparing the results with the first execution.
[[nodiscard]] status accept_replay(const std::string& data_dir);

}  // namespace quorate
