// SPDX-License-Identifier: BSD-3-Clause
// The output of `node_runtime --version`.
#pragma once

#include <string>

namespace quorate {

/// Returns the version on the first line, then one "name: value" line each for the commit and for the feature levels,
/// protocols and storage formats that this program supports.
[[nodiscard]] std::string version_report();

}  // namespace quorate
