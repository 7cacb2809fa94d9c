// SPDX-License-Identifier: BSD-3-Clause
// The man page quorate(1), generated from the description of the subcommands.
#pragma once

#include "runtime/cli/command.hpp"

namespace quorate::cli {

/// Returns the page in the format of man(7). It depends only on `root` and the version, so builds are reproducible.
[[nodiscard]] std::string man_page(const command& root);

}  // namespace quorate::cli
