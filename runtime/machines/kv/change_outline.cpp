// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/change_outline.hpp"

namespace quorate::kvs {

std::optional<row_outline> outline_of_changes(std::string_view row) {
  const change_row changes{row};
  row_outline outline;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto one = changes.at(i);
    if (!one)
      return std::nullopt;
    if (i == 0)
      outline.begin = {one->at.main, one->at.sub};
    outline.keys.emplace_back(one->key);
    outline.continues = !one->last;
    outline.end =
        one->last ? row_outline::mark{one->at.main + 1, 0} : row_outline::mark{one->at.main, one->at.sub + 1};
  }
  if (outline.keys.empty())
    return std::nullopt;
  return outline;
}

void skip_to_row(std::string_view row, std::optional<place>& next) {
  const change_row changes{row};
  if (const auto first = changes.size() > 0 ? changes.at(0) : std::nullopt;
      first && next && *next < first->at)
    next = first->at;
}

}  // namespace quorate::kvs
