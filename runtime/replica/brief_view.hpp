// SPDX-License-Identifier: BSD-3-Clause
// A view for short reads.
#pragma once

#include "actors/not_now.hpp"
#include "actors/store.hpp"

namespace quorate {

/// Throws `not_now` for what lies beyond some bytes, as the view below does for what it has not at hand. Belongs to one thread.
class brief_view final : public store_view {
  static constexpr std::size_t read_costs = 64;  ///< each, in bytes: short ones take time, too

  template <class F>
  auto watched(F read) const {
    try {
      return read();
    } catch (const not_now&) {
      gave_up_ = true;
      throw;
    }
  }
  void count(std::size_t bytes) const {
    bytes_ += bytes + read_costs;
    if (bytes_ > bytes_max)
      throw not_now{};
  }

public:
  static constexpr std::size_t bytes_max = 64 * 1024;  ///< of keys and values that are read

  explicit brief_view(std::shared_ptr<const store_view> below) : below_(std::move(below)) {}

  /// Whether it has thrown: then whatever was made of it counts for nothing, also where somebody has caught that.
  [[nodiscard]] bool gave_up() const { return gave_up_; }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return watched([&] {
      auto value = below_->get(key);
      count(value ? value->size() : 0);
      return value;
    });
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    watched([&] {
      below_->scan(from, to, [&](std::string_view key, std::string_view value) {
        count(key.size() + value.size());
        return pair(key, value);
      });
    });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return watched([&] {
      auto found = below_->last(from, upto);
      count(found ? found->second.size() : 0);
      return found;
    });
  }

private:
  std::shared_ptr<const store_view> below_;
  mutable std::size_t bytes_ = 0;
  mutable bool gave_up_ = false;
};

}  // namespace quorate
