// SPDX-License-Identifier: BSD-3-Clause
// What --check-config examines in etcd's flags.
#pragma once

#include "runtime/etcd/mode/settings.hpp"
#include "runtime/server/node_tls.hpp"

#include <variant>

namespace quorate {

/// Checks the listeners and certificates of `wanted`, and the HTTP port of `self`. It only reads files. What the start accepts, but clients or other members
/// may reject, is a warning for `log`. Returns a line that says what was checked, or the first fault.
[[nodiscard]] std::variant<std::string, failure> check_etcd_settings(const etcd_mode::settings& wanted,
                                                                     const node_spec& self, node_logger& log);

}  // namespace quorate
