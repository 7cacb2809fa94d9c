// SPDX-License-Identifier: BSD-3-Clause
// A view of a replica's state that brings its users, roles and tokens along.
#pragma once

#include "runtime/access/rules.hpp"

namespace quorate {

/// Spares `rules_of_views` reading all users and tokens again after each login.
class view_with_rules final : public store_view {
public:
  view_with_rules(std::shared_ptr<const store_view> below, shared_rules rules)
      : below_(std::move(below)), rules_(std::move(rules)) {}

  [[nodiscard]] const shared_rules& rules() const { return rules_; }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return below_->get(key);
  }
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override {
    return below_->get_many(keys);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view key, std::string_view value)>& pair) const override {
    below_->scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return below_->last(from, upto);
  }

private:
  std::shared_ptr<const store_view> below_;
  shared_rules rules_;
};

/// Returns `view` itself if the rules have never changed, and so cost nothing to read.
[[nodiscard]] inline std::shared_ptr<const store_view> with_rules(std::shared_ptr<const store_view> view,
                                                                  shared_rules rules) {
  if (!view || rules->version() == 0)
    return view;
  return std::make_shared<view_with_rules>(std::move(view), std::move(rules));
}

}  // namespace quorate
