// SPDX-License-Identifier: BSD-3-Clause
// A view in which a query can leave notes for later queries.
#pragma once

#include "actors/store.hpp"

#include <any>

namespace quorate {

/// A view together with a cache that belongs to the state machine. One cache is used by one thread, and only with views of one
/// state as it advances. It can be emptied at any time, so results must not depend on it.
class cached_view final : public store_view {
public:
  /// Both arguments outlive this object. `cache` may be null.
  cached_view(const store_view& rows, std::any* cache) : rows_(rows), cache_(cache) {}

  /// The cache of `view`, created as a `Cache` on first use; null if the view has none.
  template <class Cache>
  [[nodiscard]] static Cache* cache_of(const store_view& view) {
    const auto* cached = dynamic_cast<const cached_view*>(&view);
    if (cached == nullptr || cached->cache_ == nullptr)
      return nullptr;
    auto* known = std::any_cast<Cache>(cached->cache_);
    return known != nullptr ? known : &cached->cache_->emplace<Cache>();
  }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override { return rows_.get(key); }
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override {
    return rows_.get_many(keys);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    rows_.scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return rows_.last(from, upto);
  }

private:
  const store_view& rows_;
  std::any* cache_;
};

}  // namespace quorate
