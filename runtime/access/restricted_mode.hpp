// SPDX-License-Identifier: BSD-3-Clause
// Restricted mode: a node with neither `tls` nor `insecure` gives remote clients only the API of release 22c6551.
// Config files of that release keep working, and an upgrade exposes nothing new to the network.
#pragma once

#include <string_view>

namespace quorate::restricted_mode {

inline constexpr std::string_view rejection =
    "This operation is not available to remote clients without TLS. Configure cluster.tls, or set "
    "cluster.insecure = true to allow it unencrypted.";

/// Whether a remote HTTP client may use the endpoint with this path pattern.
[[nodiscard]] bool allows_route(std::string_view path);

/// Whether a remote C++ client may submit this command to the named state machine. Queries and streams are never allowed.
[[nodiscard]] bool allows_command(std::string_view machine, std::string_view body);

}  // namespace quorate::restricted_mode
