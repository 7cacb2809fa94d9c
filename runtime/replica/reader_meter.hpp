// SPDX-License-Identifier: BSD-3-Clause
// A view that interrupts a query once it has read more than a short query does.
#pragma once

#include "actors/store.hpp"

#include <stdexcept>

namespace quorate {

/// Counts the work done through a view, in units of one scanned row. Once the allowance is spent, the next
/// access throws, so a single large value can still be read.
class metered_view final : public store_view {
public:
  /// About 0.3 ms of work on cached data.
  static constexpr std::size_t allowance = 1'024;
  static constexpr std::size_t lookup_cost = 8;
  static constexpr std::size_t bytes_per_unit = 256;

  /// `rows` must outlive the object.
  explicit metered_view(const store_view& rows) : rows_(rows) {}

  [[nodiscard]] bool interrupted() const { return interrupted_; }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    charge(lookup_cost);
    auto value = rows_.get(key);
    count_bytes(value ? value->size() : 0);
    return value;
  }
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override {
    charge(lookup_cost * keys.size());
    auto values = rows_.get_many(keys);
    for (const auto& value : values)
      count_bytes(value ? value->size() : 0);
    return values;
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    charge(lookup_cost);
    rows_.scan(from, to, [&](std::string_view key, std::string_view value) {
      charge(1);
      count_bytes(key.size() + value.size());
      return pair(key, value);
    });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    charge(lookup_cost);
    auto row = rows_.last(from, upto);
    count_bytes(row ? row->second.size() : 0);
    return row;
  }

private:
  void charge(std::size_t cost) const {
    spent_ += cost;
    if (spent_ <= allowance)
      return;
    interrupted_ = true;
    throw std::runtime_error{"the query continues on another thread"};
  }
  void count_bytes(std::size_t bytes) const { spent_ += bytes / bytes_per_unit; }

  const store_view& rows_;
  mutable std::size_t spent_ = 0;
  mutable bool interrupted_ = false;
};

}  // namespace quorate
