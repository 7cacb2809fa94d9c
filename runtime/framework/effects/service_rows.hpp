// SPDX-License-Identifier: BSD-3-Clause
// Reads the rows of the actors' service from outside the state machine.
#pragma once

#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

[[nodiscard]] inline std::string key_in_store(std::string_view row) {
  return std::string{store_keys::machine}.append(1, static_cast<char>(actor_service)).append(row);
}

/// The rows of the actors' service in a replica's store.
class actor_service_rows final : public store_view {
public:
  explicit actor_service_rows(const store_view& whole) : whole_(whole) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return whole_.get(key_in_store(key));
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    const auto prefix = key_in_store({});
    whole_.scan(
        key_in_store(from), to.empty() ? store_keys::end_of(prefix) : key_in_store(to),
        [&](std::string_view key, std::string_view value) { return pair(key.substr(prefix.size()), value); });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    auto found = whole_.last(key_in_store(from), key_in_store(upto));
    if (found)
      found->first.erase(0, key_in_store({}).size());
    return found;
  }

private:
  const store_view& whole_;
};

/// Among a Deliver's required versions, this name stands for the feature level. No actor has it, so releases that do not
/// know it refuse the Deliver too.
inline constexpr std::string_view required_level_name = "/level";

/// Whether the command is a Deliver that needs a later version of an actor than `state`, a replica's whole store, or a
/// higher `level`. Both only rise, so a command that passes this test also passes it where it is executed.
[[nodiscard]] bool awaits_version(std::string_view command, const store_view& state, std::uint32_t level);

/// Returns `state`, a replica's whole store, with `time_ms` under effect_rows::query_time.
[[nodiscard]] std::shared_ptr<const store_view> with_query_time(std::shared_ptr<const store_view> state,
                                                                std::uint64_t time_ms);
/// The same with `name` under effect_rows::query_caller.
[[nodiscard]] std::shared_ptr<const store_view> with_query_caller(std::shared_ptr<const store_view> state,
                                                                  std::string name);

}  // namespace quorate
