// SPDX-License-Identifier: BSD-3-Clause
// Sends an administrator's request about actors to group 0, or to each shard of a keyspace.
#pragma once

#include "runtime/cli/command.hpp"

namespace quorate::cli {

/// Returns the objects of a keyspace's shards, or the one of group 0.
[[nodiscard]] std::vector<nlohmann::json> groups_in(const std::string& response);
/// Returns the settings for the group that one of the `count` results of `groups_in` describes.
[[nodiscard]] common settings_for_group(common settings, const nlohmann::json& group, std::size_t count);
/// Appends a parameter, also if its value is empty: that is a valid key or name.
[[nodiscard]] std::string with_parameter(const std::string& target, const std::string& name,
                                         const std::string& value);

/// Repeats the request until the group is done, and returns the number of changed entries.
std::uint64_t repair_group(endpoints& to, const common& group, const std::string& method,
                           const std::string& target);
/// The same for --shard, or else for each shard of the keyspace in which the backlog's field `needed`, if any, is not 0.
std::uint64_t repair_groups(const common& settings, const std::string& method, const std::string& target,
                            const std::string& needed);
/// Prints that number, and returns the exit code.
int print_repaired(const invocation& args, std::uint64_t count);

}  // namespace quorate::cli
