// SPDX-License-Identifier: BSD-3-Clause
// The program `etcd`: its arguments, and what it does before the node starts.
#pragma once

#include "runtime/command_line.hpp"
#include "runtime/etcd/mode/settings.hpp"

namespace quorate {

/// The arguments for etcd mode, if the program is called `etcd` or its first argument is.
[[nodiscard]] std::optional<std::vector<std::string>> etcd_arguments(std::span<const char* const> argv);

struct etcd_start {
  options process;
  cluster_spec spec;
  std::shared_ptr<const etcd_mode::settings> settings;
};

/// Also reads the environment, and carries out --force-new-cluster. A mistake leaves a new data directory as it was.
[[nodiscard]] std::variant<etcd_start, help_text, failure>
prepare_etcd_start(std::span<const std::string> arguments);

}  // namespace quorate
