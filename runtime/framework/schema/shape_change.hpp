// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a release may change a type from one shape to another.
#pragma once

#include "runtime/framework/schema/schema.pb.h"

#include <optional>
#include <string>

namespace quorate {

/// Hashes are stored, so the result for a message never changes.
[[nodiscard]] std::uint64_t schema_hash(const google::protobuf::Message& message);

/// Returns a name as a schema has it: valid UTF-8, which Protobuf demands.
[[nodiscard]] std::string schema_name(std::string_view name);

/// Whether the indices of a shape from outside are in range, and its types have the parts that their kinds need.
[[nodiscard]] bool is_well_formed(const schema_wire::Shape& shape);
[[nodiscard]] bool is_well_formed(const schema_wire::Schema& schema);

/// Returns why `next` would not read all values of `recorded` with their meaning, and the remedy. The text names the field,
/// and follows a colon. Clients send a type that `is_request`, so they must be able to omit its new fields.
/// \pre both are well-formed
[[nodiscard]] std::optional<std::string> unsafe_change(const schema_wire::Shape& recorded,
                                                       const schema_wire::Shape& next, bool is_request);

/// Whether `entry` has recorded a shape with this hash.
[[nodiscard]] bool has_shape(const schema_wire::Entry& entry, std::uint64_t hash);
/// Makes `next` the entry's latest shape, unless it has recorded it before.
void add_shape(schema_wire::Entry& entry, const schema_wire::Shape& next);

}  // namespace quorate
