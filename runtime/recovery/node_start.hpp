// SPDX-License-Identifier: BSD-3-Clause
// Gathers the inputs of members/start_decision.hpp, and carries out its decisions.
#pragma once

#include "runtime/members/start_decision.hpp"
#include "runtime/recovery/join.hpp"

namespace quorate {

/// What is left for the caller to do.
struct start_outcome {
  /// `run`, or an action that needs the data directory closed: `force` or `set_aside`.
  start_decision::action what = start_decision::action::run;
  /// Set unless the decision was final. Surveys the peers again, and decides for the running node.
  std::function<start_decision(bool serves)> reconsider = {};
  /// To be saved once the node has a majority. They mark its flags as spent.
  std::vector<journal_op> rows_when_serving = {};
};

/// Restores the backup that the flags name. If `before_commit` fails, it leaves the directory empty and returns that failure.
using restore_step = std::function<status(const std::function<void(const std::string&)>& progress,
                                          const std::function<status()>& before_commit)>;

/// Bootstraps, restores, joins or waits, until the node can run. `storage` must outlive the result.
/// Errors: bad_config, io_failed, those of `restore`, and shutting_down if `setup.wait` gave up.
[[nodiscard]] std::variant<start_outcome, failure>
settle_start(const node_storage& storage, const join_setup& setup, const start_flags& flags,
             const restore_step& restore, node_logger& log);

}  // namespace quorate
