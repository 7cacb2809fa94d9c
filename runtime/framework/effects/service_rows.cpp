// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/service_rows.hpp"

#include "runtime/framework/replicated/actor_features.hpp"

#include <algorithm>

namespace quorate {

namespace {

class view_with_row final : public store_view {
public:
  view_with_row(std::shared_ptr<const store_view> below, std::string_view row, std::string value)
      : below_(std::move(below)), key_(key_in_store(row)), value_(std::move(value)) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return key == key_ ? value_ : below_->get(key);
  }
  [[nodiscard]] std::vector<std::optional<std::string>>
  get_many(std::span<const std::string> keys) const override {
    return below_->get_many(keys);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    below_->scan(from, to, pair);
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return below_->last(from, upto);
  }

private:
  std::shared_ptr<const store_view> below_;
  std::string key_;
  std::string value_;
};

}  // namespace

std::shared_ptr<const store_view> with_query_time(std::shared_ptr<const store_view> state,
                                                  std::uint64_t time_ms) {
  return std::make_shared<view_with_row>(std::move(state), effect_rows::query_time, ordered_key(time_ms));
}

std::shared_ptr<const store_view> with_query_caller(std::shared_ptr<const store_view> state,
                                                    const std::string& name, bool is_admin) {
  return std::make_shared<view_with_row>(std::move(state), effect_rows::query_caller,
                                         (is_admin ? 'a' : 'u') + name);
}

bool awaits_version(std::string_view command, const store_view& state, std::uint32_t level) {
  const auto tag = static_cast<char>(actor_service) + std::string{effects_request_tag};
  effect_wire::RequiredVersions required;
  return command.starts_with(tag) &&
         required.ParseFromArray(command.data() + tag.size(),
                                 static_cast<int>(command.size() - tag.size())) &&
         std::ranges::any_of(required.versions(), [&](const auto& actor) {
           if (actor.name() == required_level_name)
             return level < actor.version();
           return actor_features::version_of(actor_service_rows{state}, actor.name()) < actor.version();
         });
}

}  // namespace quorate
