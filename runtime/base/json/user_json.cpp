// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/json/user_json.hpp"

#include <bit>

namespace quorate::encoding {

nlohmann::json tree_of(const json_value& value) {
  using form = json_value::form;
  switch (value.kind) {
  case form::null:
  case form::absent:
    return nullptr;
  case form::boolean:
    return value.number != 0;
  case form::negative:
    return static_cast<std::int64_t>(value.number);
  case form::natural:
    return value.number;
  case form::real:
    return std::bit_cast<double>(value.number);
  case form::string:
    return value.text;
  case form::array:
  case form::object:
    break;
  }
  auto tree = value.kind == form::array ? nlohmann::json::array() : nlohmann::json::object();
  for (const auto* part = value.first(); part != value.next(); part = part->next())
    if (value.kind == form::array)
      tree.push_back(tree_of(*part));
    else
      tree.emplace(part->key, tree_of(*part));
  return tree;
}

std::expected<nlohmann::json, json_fault> parse_user_json(std::string_view text, std::size_t values_max) {
  return json_document::parse(text, values_max).transform([](const json_document& document) {
    return tree_of(document.root());
  });
}

}  // namespace quorate::encoding
