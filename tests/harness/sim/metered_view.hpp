// SPDX-License-Identifier: BSD-3-Clause
// A view that counts the bytes that scans visit, so that a test can charge time for them.
#pragma once

#include "actors/store.hpp"

namespace quorate::testing {

class metered_view : public store_view {
public:
  metered_view(std::shared_ptr<const store_view> rows, std::shared_ptr<std::uint64_t> bytes)
      : rows_(std::move(rows)), bytes_(std::move(bytes)) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return rows_->get(key);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    rows_->scan(from, to, [&](std::string_view key, std::string_view value) {
      *bytes_ += key.size() + value.size();
      return pair(key, value);
    });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return rows_->last(from, upto);
  }

private:
  std::shared_ptr<const store_view> rows_;
  std::shared_ptr<std::uint64_t> bytes_;
};

}  // namespace quorate::testing
