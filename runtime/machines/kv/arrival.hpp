// SPDX-License-Identifier: BSD-3-Clause
// Checks a serialized request before it is parsed or replicated.
#pragma once

#include "actors/errors.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <string_view>

namespace quorate::kvs {

/// Refuses a serialized message of this type that has more parts than any valid one. It builds no objects, and stops at the
/// first excess. Other faults are left to the parser.
[[nodiscard]] status check_size(const google::protobuf::Descriptor* type, std::string_view message);

/// Why the store would refuse this serialized msg::Command of a client in every state.
[[nodiscard]] status check_command(std::string_view command);

/// Parses a query, unless it is malformed or `check_size` refuses it or the command that it repeats.
[[nodiscard]] status parse_query(std::string_view bytes, msg::Query& out);

}  // namespace quorate::kvs
