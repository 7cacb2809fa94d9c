// SPDX-License-Identifier: BSD-3-Clause
// Checks the encoding of a request message against its type.
#pragma once

#include "runtime/etcd/api/errors.hpp"

#include <optional>

namespace google::protobuf {
class Descriptor;
}

namespace quorate::etcd {

/// More than any valid request has. It bounds the time that reading one takes.
inline constexpr std::size_t request_fields_max = 32'768;

/// Returns why a serialized request is refused: it is cut short, has too many fields, or has a known field
/// with the wrong wire type, which Protobuf would drop and etcd refuses. Unknown fields are allowed.
[[nodiscard]] std::optional<error> check_request(const google::protobuf::Descriptor& type,
                                                 std::string_view message,
                                                 std::size_t fields_max = request_fields_max);

/// Whether a serialized transaction exceeds etcd's --max-txn-ops. \pre it is not nested too deeply
[[nodiscard]] bool has_too_many_operations(std::string_view txn, std::int64_t ops_max);

}  // namespace quorate::etcd
