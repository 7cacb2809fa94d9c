// SPDX-License-Identifier: BSD-3-Clause
// The interface of the deserializers that follow the JSON mapping of structs.
#pragma once

#include "runtime/framework/replicated/codec/inspected_type.hpp"

namespace quorate::detail {

/// Receives the calls of `json_omits` and `inspect_as_json`.
class json_deserializer : public caf::deserializer {
public:
  /// Whether a member of a struct with QUORATE_FIELDS keeps its default. If not, `begin_field` follows.
  [[nodiscard]] virtual bool omits(caf::string_view field) = 0;
  /// Reads a Protobuf message in the place of a value.
  [[nodiscard]] virtual bool read(google::protobuf::Message& message) = 0;
};

}  // namespace quorate::detail
