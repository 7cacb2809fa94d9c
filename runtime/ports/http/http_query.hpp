// SPDX-License-Identifier: BSD-3-Clause
// Query strings of the HTTP interface.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace quorate {

/// The parameters behind a target's question mark, decoded as forms are.
/// Names match in any case, with dashes or underscores.
/// Invariant: each is one of the known names, and there at most once.
class http_query {
public:
  /// The parameters, or one sentence that says which of them cannot be accepted.
  [[nodiscard]] static std::variant<http_query, std::string> parse(std::string_view text,
                                                                   std::span<const std::string_view> known);

  [[nodiscard]] const std::string* find(std::string_view name) const;
  /// A known name such as "attribute.NAME" stands for all with that prefix. Returns the rest of their names, and their values.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> find_all(std::string_view prefix) const;

  /// Puts the parameter's number into `value` if it is there; one sentence where it is no whole number in
  /// [low, high]. A parameter whose name ends in `_ms` may also be a duration such as `1.5s`.
  [[nodiscard]] std::optional<std::string> read(std::string_view name, std::uint64_t low, std::uint64_t high,
                                                std::uint64_t& value) const;

  /// Stores a boolean parameter in `value` if it is present. Returns the error message if it is malformed.
  [[nodiscard]] std::optional<std::string> read_flag(std::string_view name, bool& value) const;

private:
  struct parameter {
    std::string name;
    std::string value;
  };
  std::vector<parameter> list_;
};

}  // namespace quorate
