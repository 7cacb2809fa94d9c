// SPDX-License-Identifier: BSD-3-Clause
// Reports the node addresses that have changed in the spec since the last start.
#pragma once

#include "actors/journal.hpp"
#include "actors/outbox.hpp"

#include <map>
#include <utility>

namespace quorate {

/// The address of each node at the last start, in the rows "a" + name of the owning role.
/// Invariant: each address in `addresses_` was read from its row or has been passed to `save_lazy`.
/// Durability: saves are lazy, since a lost row affects only a log line.
class address_history {
public:
  void recover(const journal_view& saved) {
    saved.scan(prefix, prefix_end, [&](journal_row&& row) {
      addresses_[row.key.substr(prefix.size())] = row.value;
      return true;
    });
  }

  /// Saves the entries of `current`, a map from name to address, that are new or have changed, and logs the changed ones.
  void update(const std::map<std::string, std::string>& current, effects& o) {
    std::string moved;
    for (const auto& [name, address] : current) {
      const auto before = std::exchange(addresses_[name], address);
      if (before == address)
        continue;
      if (!before.empty())
        moved += (moved.empty() ? "" : ", ") + name + " at " + address + " (it was " + before + ")";
      o.save_lazy(std::string{prefix} + name, address);
    }
    if (!moved.empty())
      o.note(severity::info, "using addresses that changed in the spec since the last start: " + moved);
  }

private:
  static constexpr std::string_view prefix = "a";
  static constexpr std::string_view prefix_end = "b";

  std::map<std::string, std::string> addresses_;
};

}  // namespace quorate
