// SPDX-License-Identifier: BSD-3-Clause
// Identifies a node's program, and maps the file that notes its calls of user code.
#pragma once

#include "runtime/base/log/node_logger.hpp"
#include "runtime/node/node_setup.hpp"
#include "runtime/spec/cluster_spec.hpp"

#include <filesystem>

namespace quorate {

/// The ID covers the executable and the shared objects with handlers: their build IDs, or else their code. The file "handler-notes" in
/// `data_dir` is made only for a program with user code. If it cannot be used, a crashing call is not refused, and the log says so.
[[nodiscard]] program_settings program_of_node(const cluster_spec& spec, const node_setup& node,
                                               bool has_pools, const std::filesystem::path& data_dir,
                                               node_logger& log);

}  // namespace quorate
