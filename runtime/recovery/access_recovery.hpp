// SPDX-License-Identifier: BSD-3-Clause
// The file through which somebody who can write to a data directory asks its running node for an administrator's token.
#pragma once

#include "actors/errors.hpp"
#include "runtime/access/access.pb.h"

#include <chrono>
#include <filesystem>
#include <optional>

namespace quorate::access_recovery {

inline constexpr std::chrono::seconds token_lifetime = std::chrono::hours{1};

/// For `node_runtime --recover-access`: leaves a request in the directory, waits for the node to register it, and prints the token. The file has
/// only the token's number and hash.
[[nodiscard]] status request_token(const std::filesystem::path& data_dir);

/// For the node: returns the number and hash of a requested token.
[[nodiscard]] std::optional<access::Token> read_request(const std::filesystem::path& data_dir);
/// Tells the requester that the token works.
void confirm_request(const std::filesystem::path& data_dir);

}  // namespace quorate::access_recovery
