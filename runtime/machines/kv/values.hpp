// SPDX-License-Identifier: BSD-3-Clause
// Reads the long values that entries refer to.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/machines/kv/rows.hpp"

#include <vector>

namespace quorate::kvs {

// From feature level 5 on, a long value is stored once, in the row value_key(entry.mod). The current row and
// the changes refer to it. It is erased together with the change that replaced or deleted it, so every entry
// that can be read from a view has its value in that view. All functions here throw `damaged` if that does
// not hold.

/// Decodes a stored entry.
[[nodiscard]] entry stored_entry(std::string_view bytes);

/// `e` with its value, which is loaded into `buffer` if `e` only refers to it.
[[nodiscard]] entry with_value(const store_view& rows, entry e, std::string& buffer);

/// Loads many values with few lookups.
class value_loader {
public:
  static constexpr std::size_t values_per_lookup = 128;

  /// The store's keys begin with `base` in `rows`. Both outlive this object.
  explicit value_loader(const store_view& rows, std::string_view base = {}) : rows_(rows), base_(base) {}

  /// Makes `load` store the value that `e` refers to in `*to`, which must not move until then.
  /// \pre e.referenced_bytes != 0
  void add(const entry& e, std::string* to);
  void load();

private:
  struct target {
    std::string* value;
    std::uint32_t bytes;
  };

  const store_view& rows_;
  std::string_view base_;
  std::vector<std::string> keys_;
  std::vector<target> targets_;
};

/// A stored row of changes with its references replaced by values, or nothing if it has no references.
/// This is the store's event_expander.
[[nodiscard]] std::optional<std::string> expand_changes(std::string_view prefix, std::string_view row,
                                                        const store_view& rows, const event_filter& wanted);

}  // namespace quorate::kvs
