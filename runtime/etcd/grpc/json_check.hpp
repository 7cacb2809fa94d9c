// SPDX-License-Identifier: BSD-3-Clause
// Finds the mistakes in a JSON request that libprotobuf would silently drop.
#pragma once

#include "runtime/etcd/grpc/grpc_json.hpp"

namespace quorate {

/// More than any valid request of etcd has. It bounds the time of a conversion.
inline constexpr std::size_t json_values_max = 32'768;

/// Returns what is wrong with a JSON object as a message of this type; empty if nothing is. It finds invalid
/// syntax, unknown names of enum values, null in a list, lists in the wrong place, and too many values.
/// Unknown fields are allowed, and the types of other values are left to the conversion.
[[nodiscard]] std::string json_problem_of(const google::protobuf::Descriptor& type, std::string_view json);

}  // namespace quorate
