// SPDX-License-Identifier: BSD-3-Clause
// Chooses the key ranges in which an import reads an etcd.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::cli {

/// etcd counts every key of a requested range, whatever the limit is, so pages without an end take quadratic
/// time. This window slides over the keys and adapts its width to their density: it narrows while it holds
/// too many, and widens across gaps. The first window has no end, so its count is that of all keys.
/// Invariant: every key before `from()` has been returned, and `from() < end()` unless that is empty.
class import_window {
public:
  /// A window with more keys is narrowed.
  static constexpr std::int64_t keys_max = 1'024;

  explicit import_window(std::string from) : from_(std::move(from)) {}

  [[nodiscard]] const std::string& from() const { return from_; }
  /// Empty if the window includes all remaining keys.
  [[nodiscard]] std::string end() const;

  /// Moves past a page with the keys `first` to `last`, which are not all of the window's `count` keys.
  void pass_page(std::string_view first, std::string_view last, std::int64_t count);
  /// Moves past the whole window. `last` is its last key, or empty if it has none. \pre !end().empty()
  void pass_window(std::string_view last);

private:
  std::string from_;
  /// The window reaches from the keys that share so many leading bits with `from_` into the next such group.
  std::size_t bits_ = 0;
  std::size_t empty_windows_ = 0;  ///< in a row
};

}  // namespace quorate::cli
