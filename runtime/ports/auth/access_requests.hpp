// SPDX-License-Identifier: BSD-3-Clause
// Builds the requests that read and change users, roles and tokens, for all client ports.
#pragma once

#include "actors/traffic.hpp"
#include "runtime/access/access.pb.h"
#include "runtime/base/secrets/passwords.hpp"

#include <functional>

namespace quorate {

/// The clock by which tokens expire, in milliseconds since 1970. Both functions are thread-safe, and default to the system's clock.
struct token_clock {
  token_clock();

  std::function<std::uint64_t()> now_ms;
  /// A time that has come even if this node's clock is wrong. Issuing a token erases only those that have expired by then.
  std::function<std::uint64_t()> passed_ms;
};

/// How long the token of a login is valid after its last use.
inline constexpr std::uint64_t login_seconds = 12ULL * 3'600;

[[nodiscard]] client_request request_for(const access::Change& change);
[[nodiscard]] client_request query_for(access::Query::What what, std::uint64_t from = 0);

/// A token that becomes valid once `request` has succeeded. Only its hash is stored.
struct new_token {
  client_request request;
  access_token token;
  std::uint64_t expires_in_seconds = 0;
};

/// Completes `wanted` with a random secret. It expires after `seconds`, but not after `latest_ms`.
/// `replaces` is the number of the token that it rotates, or 0.
/// `has_deadline`: its text ends in a dot and that time, after which no renewal lets it begin a request. The hash covers both.
[[nodiscard]] new_token issue_token(access::Token wanted, std::uint64_t seconds,
                                    std::uint64_t latest_ms = UINT64_MAX, bool has_deadline = false,
                                    const token_clock& clock = {}, std::uint64_t replaces = 0);

}  // namespace quorate
