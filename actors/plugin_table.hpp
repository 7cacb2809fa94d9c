// SPDX-License-Identifier: BSD-3-Clause
// Registers protocols, balancing policies and sync strategies under the same rules.
#pragma once

#include "actors/number_options.hpp"
#include "actors/rows.hpp"

#include <memory>

namespace quorate {

/// Nodes read the tables without a lock and point into them, so the tables are fixed while a copy of the result exists.
[[nodiscard]] inline const std::shared_ptr<bool>& plugin_tables_pin() {
  static const auto pin = std::make_shared<bool>();
  return pin;
}

/// Adds the CAF types that `register_messages` registers, all or none. Returns why not, or an empty string.
/// Defined in actors/shell.
[[nodiscard]] std::string add_plugin_types(void (*register_messages)()) noexcept;

/// Adds a plug-in and its messages, or changes nothing. One without `check_options` takes no options.
template <named_row Row>
[[nodiscard]] status add_plugin(std::vector<Row>& rows, Row own, const std::string& what,
                                const std::function<std::string()>& add_types = {}) {
  const std::string name{own.name};
  std::string why;
  if (name.empty() || find_row<Row>(rows, name) != nullptr)
    why = "the name is empty or already in use; choose another, and register each plug-in once";
  else if (plugin_tables_pin().use_count() > 1)
    why = "a node is running; register plug-ins at the start of main";
  else if (add_types)
    why = add_types();
  if (!why.empty())
    return failure{errc::bad_config, "cannot register " + what + " named \"" + name + "\": " + why};
  if (own.check_options == nullptr)
    own.check_options = [](const auto& given) { return read_number_options("this plug-in", {}, given); };
  rows.push_back(std::move(own));
  return std::nullopt;
}

}  // namespace quorate
