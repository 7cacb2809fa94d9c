// SPDX-License-Identifier: BSD-3-Clause
// Finds out whether a function of a state machine depends on its state.
#pragma once

#include "actors/store.hpp"

namespace quorate {

/// An empty state that records whether it was read.
class probe_view final : public store_view {
public:
  [[nodiscard]] std::optional<std::string> get(std::string_view) const override {
    was_read = true;
    return std::nullopt;
  }
  void scan(std::string_view, std::string_view,
            const std::function<bool(std::string_view, std::string_view)>&) const override {
    was_read = true;
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>> last(std::string_view,
                                                                        std::string_view) const override {
    was_read = true;
    return std::nullopt;
  }

  mutable bool was_read = false;
};

}  // namespace quorate
