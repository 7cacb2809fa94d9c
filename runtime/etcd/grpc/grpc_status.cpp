// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/grpc_status.hpp"

#include <array>

namespace quorate {

namespace {

struct grpc_code_row {
  std::string_view name;
  unsigned http_status;
};

/// Indexed by the code. The statuses are those of grpc-gateway, which etcd uses.
constexpr std::array<grpc_code_row, 17> grpc_code_rows = {{
    {"OK", 200},
    {"Canceled", 408},
    {"Unknown", 500},
    {"InvalidArgument", 400},
    {"DeadlineExceeded", 504},
    {"NotFound", 404},
    {"AlreadyExists", 409},
    {"PermissionDenied", 403},
    {"ResourceExhausted", 429},
    {"FailedPrecondition", 400},
    {"Aborted", 409},
    {"OutOfRange", 400},
    {"Unimplemented", 501},
    {"Internal", 500},
    {"Unavailable", 503},
    {"DataLoss", 500},
    {"Unauthenticated", 401},
}};

const grpc_code_row& grpc_row_of(grpc_code code) {
  const auto index = static_cast<std::size_t>(code);
  return grpc_code_rows[index < grpc_code_rows.size() ? index : static_cast<std::size_t>(grpc_code::unknown)];
}

}  // namespace

std::string_view to_string(grpc_code code) {
  return grpc_row_of(code).name;
}

unsigned http_status_of(grpc_code code) {
  return grpc_row_of(code).http_status;
}

}  // namespace quorate
