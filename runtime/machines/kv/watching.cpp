// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/watching.hpp"

#include <string>

namespace quorate::kvs {

std::optional<failure> read_changes(std::string_view row, std::optional<place>& next,
                                    const std::function<void(const change&)>& each) {
  std::size_t at = 0;
  return read_changes(change_row{row}, at, next, [&](const change& c) {
    each(c);
    return true;
  });
}

std::optional<failure> read_changes(const change_row& row, std::size_t& at, std::optional<place>& next,
                                    const std::function<bool(const change&)>& each) {
  for (auto more = true; more && at < row.size(); ++at) {
    const auto c = row.at(at);
    if (!c)
      return failure{errc::corrupt, "A row of changes is damaged."};
    if (next && c->at < *next)
      continue;
    // Revisions, and the changes in each, are numbered without a gap.
    if (next && c->at > *next)
      return failure{errc::compacted, "The history before revision " + std::to_string(c->at.main) +
                                          " was compacted before this watch delivered all of it."};
    more = each(*c);
    next = c->last ? place{c->at.main + 1, 0} : place{c->at.main, c->at.sub + 1};
  }
  return std::nullopt;
}

}  // namespace quorate::kvs
