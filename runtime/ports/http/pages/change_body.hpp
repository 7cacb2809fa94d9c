// SPDX-License-Identifier: BSD-3-Clause
// Reads the bodies of the pages that change the cluster.
#pragma once

#include "runtime/messages/local_messages.hpp"
#include "runtime/ports/http/pages/append_body.hpp"

namespace quorate {

namespace limits {

inline constexpr std::size_t change_bytes_max = 16 * 1024;  ///< the body of a change of the cluster

}  // namespace limits

/// {"name":"n4","host":"10.0.0.4","port":7104,"http":"10.0.0.4:8104","disk":"51c0…"}: all but "name" may be missing, and "name"
/// too where the path has it (`out.name`).
[[nodiscard]] std::optional<append_fault> read_node_body(std::string_view body, member& out);
/// {"members":["n1","n2"],"expect":6}; "expect" may be missing.
[[nodiscard]] std::optional<append_fault> read_members_body(std::string_view body, cluster_wish& out);
/// {"name":"paxos","options":{"window":8},"expect":6}; "options" and "expect" may be missing.
[[nodiscard]] std::optional<append_fault> read_protocol_body(std::string_view body, cluster_wish& out);

/// {"level":2,"expect":6}; "expect" may be missing.
[[nodiscard]] std::optional<append_fault> read_level_body(std::string_view body, cluster_wish& out);

}  // namespace quorate
