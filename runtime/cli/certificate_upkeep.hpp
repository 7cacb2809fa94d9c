// SPDX-License-Identifier: BSD-3-Clause
// quorate cert ensure: issues missing certificates and renews expiring ones, in a directory or in Secrets.
#pragma once

#include "runtime/cli/command.hpp"

namespace quorate::cli {

/// Returns the exit code. A second run changes nothing.
int run_cert_ensure(const invocation& args);

}  // namespace quorate::cli
