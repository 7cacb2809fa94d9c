// SPDX-License-Identifier: BSD-3-Clause
// The outcome of a gRPC call.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate {

/// Source: https://grpc.io/docs/guides/status-codes/
enum class grpc_code : std::uint8_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};

/// Returns the name that Go's gRPC uses, such as "NotFound".
[[nodiscard]] std::string_view to_string(grpc_code code);

/// Returns the HTTP status with which the JSON gateway reports `code`.
[[nodiscard]] unsigned http_status_of(grpc_code code);

}  // namespace quorate
