// SPDX-License-Identifier: BSD-3-Clause
// node_runtime --check-config: what a start would say about a config file and its certificates.
#pragma once

#include "runtime/base/log/node_logger.hpp"
#include "runtime/command_line.hpp"
#include "runtime/etcd/node/etcd_check.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <variant>

namespace quorate {

/// Checks the settings and certificates of `node`. If that is empty, it checks the settings of all nodes, and the certificates
/// of those whose key is on this machine. `etcd` is null outside etcd mode, and otherwise names the certificates.
/// It only reads files, and gives warnings to `log`.
/// Returns a line that says what was checked, or the first fault.
[[nodiscard]] std::variant<std::string, failure> check_config(const cluster_spec& spec,
                                                              const std::string& node,
                                                              const etcd_mode::settings* etcd,
                                                              node_logger& log);

/// Checks what a start needs beside the config file: the limit on open files, which it raises as a start does, and the
/// backup and files that the options name. It sends no request. A fault that only a node with an empty directory would meet is a
/// warning. Errors: bad_config.
[[nodiscard]] status check_start_options(const options& opts, const cluster_spec& spec, bool is_etcd_mode,
                                         node_logger& log);

}  // namespace quorate
