// SPDX-License-Identifier: BSD-3-Clause
// Makes up messages, by which the schema notices that a release computes other keys.
#pragma once

#include "runtime/framework/schema/schema.pb.h"

#include <string>

namespace quorate {

inline constexpr unsigned sample_values = 4;

/// Returns an encoded value. Its lists have an element and its optional fields a value, down to a fixed depth. Each field has
/// its own number or text, which depends only on its path and on `number`. \pre number < sample_values
[[nodiscard]] std::string sample_value(const schema_wire::Shape& shape, unsigned number);

}  // namespace quorate
