// SPDX-License-Identifier: BSD-3-Clause
// A schema as the text that users save.
#pragma once

#include "runtime/framework/schema/schema.pb.h"

#include <expected>
#include <string>
#include <string_view>

namespace quorate {

/// It is indented, so that two of them can be compared line by line.
[[nodiscard]] std::string schema_to_json(const schema_wire::Schema& schema);

/// Fails with a text that follows its subject, as in "is not a schema: ...".
[[nodiscard]] std::expected<schema_wire::Schema, std::string> schema_from_json(std::string_view bytes);

}  // namespace quorate
