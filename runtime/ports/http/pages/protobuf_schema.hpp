// SPDX-License-Identifier: BSD-3-Clause
// Derives an OpenAPI schema from a Protobuf message.
#pragma once

#include "runtime/ports/http/pages/schema_components.hpp"

namespace google::protobuf {
class Descriptor;
}

namespace quorate::pages {

/// Returns the schema of a message in Protobuf's JSON mapping, with the options of json_codec.cpp.
[[nodiscard]] openapi_json protobuf_schema(const google::protobuf::Descriptor& type, schema_use use,
                                           schema_components& components);

}  // namespace quorate::pages
