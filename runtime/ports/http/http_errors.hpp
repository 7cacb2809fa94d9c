// SPDX-License-Identifier: BSD-3-Clause
// The errors that a client can be answered with: the table in docs/reference/http.md, as code.
#pragma once

#include "actors/errors.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace quorate {

/// One kind of error answer. There is no other way to make one, so what is not in this list never reaches a
/// client; a test holds the list against docs/reference/http.md.
enum class http_error : std::uint8_t {
  malformed_json,
  missing_field,
  wrong_field,
  unknown_field,
  duplicate_field,
  too_deep,
  unknown_policy,
  bad_option,
  bad_parameter,
  bad_path,
  malformed_request,
  invalid_command,
  bad_members,
  unknown_protocol,
  not_spoken,
  cross_shard,
  unauthenticated,
  wrong_credentials,
  forbidden,
  not_found,
  no_such_node,
  no_such_key,
  no_such_lease,
  no_such_user,
  no_such_role,
  no_such_token,
  no_such_keyspace,
  method_not_allowed,
  request_timeout,
  epoch_changed,
  not_caught_up,
  no_majority,
  not_following,
  name_in_use,
  address_in_use,
  lease_exists,
  last_admin,
  keyspace_exists,
  too_few_nodes,
  cancelled,
  compacted,
  precondition_failed,
  too_large,
  target_too_long,
  unsupported_encoding,
  future_revision,
  expectation_failed,
  unknown_host,
  wrong_cluster,
  idempotency_mismatch,
  idempotency_expired,
  overloaded,
  too_many_attempts,
  rate_limited,
  header_too_large,
  internal,
  not_implemented,
  no_quorum,
  too_many_connections,  ///< says "overloaded" too
  unready,               ///< GET /readyz: says "disk_full"
  not_ready,             ///< the same, where this node serves, and another one does it better
  stuck,                 ///< GET /livez
  audit_failed,          ///< an admin's wish that could not be written down: it was not executed
  shutting_down,
  state_differs,
  not_founded,
  session_expired,
  moved,
  no_instance,
  unknown_outcome,
  version_not_supported,
  disk_full,
};

/// How an error looks to a client.
struct http_error_row {
  http_error error = http_error::internal;
  unsigned status = 500;
  std::string_view code;  ///< "error" in the answer
};

/// All rows, in the order of the enumeration.
[[nodiscard]] std::span<const http_error_row> http_errors();
[[nodiscard]] const http_error_row& row_of(http_error error);
/// The error of status 400 with this code, as the readers of bodies name it; `internal` where there is none.
[[nodiscard]] http_error bad_body_error(std::string_view code);
/// What a failure of the cluster looks like to a client.
[[nodiscard]] http_error http_error_of(errc code);

}  // namespace quorate
