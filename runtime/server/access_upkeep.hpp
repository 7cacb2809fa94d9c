// SPDX-License-Identifier: BSD-3-Clause
// The changes of access control that a node makes for its operator.
#pragma once

#include "runtime/ports/gateway/data_backend.hpp"
#include "runtime/server/node_access.hpp"
#include "runtime/storage/job_thread.hpp"

#include <filesystem>

namespace quorate {

/// Turns access control on if the config file says `access = "users"`, and registers the token that `--recover-access` asks for. Each change
/// is repeated until this node's rules show it.
class access_upkeep {
public:
  /// The references must outlive the object.
  struct parts {
    node_access& access;
    data_backend& data;
    node_logger& log;
    std::string node;
    std::filesystem::path directory;
    bool may_turn_on = false;  ///< the config file names the mode
  };

  access_upkeep(parts node, std::shared_ptr<job_thread> thread);

private:
  void turn_on();
  void register_requested_token();
  void submit(const access::Change& change, principal by);

  parts node_;
  std::uint64_t submitted_ = 0;
  std::uint64_t audited_token_ = 0;
  bool has_warned_ = false;
  job_thread::job job_;  ///< last, because it uses the other members
};

}  // namespace quorate
