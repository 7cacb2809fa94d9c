// SPDX-License-Identifier: BSD-3-Clause
// What must be known of an event row to pass it only to the streams of its keys.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate {

struct row_outline {
  using mark = std::pair<std::uint64_t, std::uint32_t>;

  std::vector<std::string> keys = {};
  mark begin = {};  ///< equals the `end` of the row before it, unless rows are missing
  mark end = {};
  bool continues = false;  ///< a reader of this row also needs the next one
};

/// Returns nothing if the row is damaged.
using row_outliner = std::optional<row_outline> (*)(std::string_view row);

/// Names the only key whose rows a stream needs. Without an outliner, it needs all rows.
struct key_filter {
  std::string key = {};
  row_outliner outline = nullptr;
};

}  // namespace quorate
