// SPDX-License-Identifier: BSD-3-Clause
// Tables of plug-ins: protocols, policies, state machines, sync strategies.
#pragma once

#include "actors/errors.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate {

/// A row of a table of plug-ins has a `name`, by which a spec chooses it.
template <class Row>
concept named_row = requires(const Row& row) {
  std::string_view{row.name};
};

/// The row of that name; null where there is none.
template <named_row Row>
[[nodiscard]] const Row* find_row(std::span<const Row> rows, std::string_view name) {
  const auto found = std::find_if(rows.begin(), rows.end(), [&](const Row& row) { return row.name == name; });
  return found == rows.end() ? nullptr : &*found;
}

/// The names of all rows, in the table's order.
template <named_row Row>
[[nodiscard]] std::vector<std::string> names_of(std::span<const Row> rows) {
  std::vector<std::string> names;
  for (const auto& row : rows)
    names.emplace_back(row.name);
  return names;
}

/// A row more, of whoever builds a program of their own. Fails where there is one of that name: what a spec says must mean one
/// thing. \pre nobody has looked at the table yet
template <named_row Row>
[[nodiscard]] status add_row(std::vector<Row>& rows, Row own, std::string_view what) {
  const std::string name{own.name};
  if (name.empty() || find_row(std::span<const Row>{rows}, name) != nullptr)
    return failure{errc::bad_config, "cannot register " + std::string{what} + " named \"" + name +
                                         "\": the name is empty or already in use"};
  rows.push_back(std::move(own));
  return std::nullopt;
}

}  // namespace quorate
