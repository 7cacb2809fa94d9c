// SPDX-License-Identifier: BSD-3-Clause
// Why a client's request is rejected, in terms that every port can translate.
#pragma once

#include "actors/ids.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate {

enum class denial_reason : std::uint8_t {
  malformed,  ///< the credentials cannot be parsed, or name two users
  no_credentials,
  invalid_token,      ///< unknown, revoked or expired
  wrong_credentials,  ///< the user name or the password
  too_many_attempts,
  forbidden,
  invalid_change,  ///< a change of users or roles that nobody may make
  rate_limited,
  audit_failed,
  rules_outdated,  ///< this node is behind, and another one may allow the request
};

/// A denied request was not executed.
struct denial {
  denial_reason reason = denial_reason::forbidden;
  std::string message;
  duration retry_after{};  ///< 0 unless waiting helps
};

/// The outcome that the audit log records.
[[nodiscard]] constexpr std::string_view outcome_of(denial_reason reason) {
  switch (reason) {
  case denial_reason::malformed:
    return "malformed_request";
  case denial_reason::no_credentials:
  case denial_reason::invalid_token:
    return "unauthenticated";
  case denial_reason::wrong_credentials:
    return "wrong_credentials";
  case denial_reason::too_many_attempts:
    return "too_many_attempts";
  case denial_reason::invalid_change:
    return "invalid_command";
  case denial_reason::rate_limited:
    return "rate_limited";
  case denial_reason::audit_failed:
    return "audit_failed";
  case denial_reason::rules_outdated:
    return "not_ready";
  case denial_reason::forbidden:
    break;
  }
  return "forbidden";
}

}  // namespace quorate
