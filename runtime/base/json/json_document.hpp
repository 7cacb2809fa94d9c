// SPDX-License-Identifier: BSD-3-Clause
// Parses the JSON that users give into a flat array, without an allocation for each value.
#pragma once

#include "runtime/encoding/json_limits.hpp"

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::encoding {

struct json_fault {
  std::string_view code;  ///< malformed_json, too_deep or too_large
  std::string message;    ///< follows its subject, as in "is not valid JSON at byte 3 (line 1, column 3)"
};

/// A value of a json_document. The parts of an array or an object follow it in memory.
struct json_value {
  /// A document has no `absent` value.
  enum class form : std::uint8_t { null, boolean, negative, natural, real, string, array, object, absent };

  form kind = form::null;
  std::uint32_t parts = 0;     ///< its elements or fields
  std::size_t extent = 1;      ///< itself and all values within it
  std::string_view key = {};   ///< its name, if it is a field
  std::string_view text = {};  ///< of a string
  std::uint64_t number = 0;    ///< a boolean, an integer in two's complement, or the bits of a double

  /// \pre parts > 0
  [[nodiscard]] const json_value* first() const { return this + 1; }
  /// The next element or field of the same parent, or the end of that parent.
  [[nodiscard]] const json_value* next() const { return this + extent; }
  /// Returns null unless this is an object with such a field.
  [[nodiscard]] const json_value* find(std::string_view name) const;
};

/// Owns its strings, so it does not depend on the parsed text.
class json_document {
public:
  /// Unlike the library's parser, it refuses a repeated field and a zero byte, and stops at the limits.
  [[nodiscard]] static std::expected<json_document, json_fault>
  parse(std::string_view text, std::size_t values_max = limits::json_values_max);

  json_document(json_document&&) = default;
  json_document& operator=(json_document&&) = default;
  ~json_document() = default;

  [[nodiscard]] const json_value& root() const { return values_.front(); }

private:
  class builder;
  json_document() = default;

  std::vector<json_value> values_;
  std::vector<char> strings_;  ///< never reallocated
};

}  // namespace quorate::encoding
