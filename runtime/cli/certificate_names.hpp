// SPDX-License-Identifier: BSD-3-Clause
// Parses and checks the names and hosts that `quorate cert` is given.
#pragma once

#include "runtime/cli/certified.hpp"

namespace quorate::cli {

/// Returns "n1" for "n1@a.example,::1".
[[nodiscard]] std::string certified_name(const std::string& node);
/// Returns the hosts after the "@" in canonical form. Throws std::runtime_error.
[[nodiscard]] std::vector<std::string> certified_hosts(const std::string& node);
/// Throws std::runtime_error if a name or host is invalid, or a name occurs twice. `with_admin`: the user
/// admin gets a certificate too.
void check_certificate_names(const certificate_options& wanted, bool with_admin);

}  // namespace quorate::cli
