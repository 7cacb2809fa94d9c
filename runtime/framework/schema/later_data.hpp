// SPDX-License-Identifier: BSD-3-Clause
// Lets a program that was rolled back work with values that a later release has stored.
#pragma once

#include "runtime/framework/schema/schema.pb.h"

#include <expected>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

/// The shapes are those of a map's value, or of a single value. `latest` can read all that `own` can.
class later_data {
public:
  later_data(const schema_wire::Shape& latest, const schema_wire::Shape& own, bool is_map)
      : latest_(latest), own_(own), is_map_(is_map) {}

  /// Returns the path of a part that `own` would decode as another value. It is empty for the whole.
  [[nodiscard]] std::optional<std::string> misread_part(std::string_view stored) const;

  /// Returns `written` with the fields of `stored` that `own` does not know. Fails with the path of one that has no place
  /// there, because it is in an element of a container or in a variant.
  [[nodiscard]] std::expected<std::string, std::string> with_unknown_fields(std::string_view stored,
                                                                            std::string_view written) const;

private:
  class walk;

  const schema_wire::Shape& latest_;
  const schema_wire::Shape& own_;
  bool is_map_;
};

}  // namespace quorate
