// SPDX-License-Identifier: BSD-3-Clause
// A view of an empty store.
#pragma once

#include "actors/store.hpp"

namespace quorate {

class no_rows final : public store_view {
public:
  [[nodiscard]] std::optional<std::string> get(std::string_view) const override { return std::nullopt; }
  void scan(std::string_view, std::string_view,
            const std::function<bool(std::string_view, std::string_view)>&) const override {}
  [[nodiscard]] std::optional<std::pair<std::string, std::string>> last(std::string_view,
                                                                        std::string_view) const override {
    return std::nullopt;
  }
};

}  // namespace quorate
