// SPDX-License-Identifier: BSD-3-Clause
// Reads the rows of the actors' service from outside the state machine.
#pragma once

#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

[[nodiscard]] inline std::string key_in_store(std::string_view row) {
  return std::string{store_keys::machine}.append(1, static_cast<char>(actor_service)).append(row);
}

/// The rows of a view whose keys have this prefix, without it.
class prefixed_rows : public store_view {
public:
  prefixed_rows(const store_view& whole, std::string prefix) : whole_(whole), prefix_(std::move(prefix)) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return whole_.get(full(key));
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    whole_.scan(full(from), to.empty() && !prefix_.empty() ? store_keys::end_of(prefix_) : full(to),
                [&](std::string_view key, std::string_view value) {
                  return pair(key.substr(prefix_.size()), value);
                });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    auto found = whole_.last(full(from), full(upto));
    if (found)
      found->first.erase(0, prefix_.size());
    return found;
  }

private:
  [[nodiscard]] std::string full(std::string_view key) const { return std::string{prefix_}.append(key); }

  const store_view& whole_;
  std::string prefix_;
};

/// The rows of the actors' service in a replica's store.
class actor_service_rows final : public prefixed_rows {
public:
  explicit actor_service_rows(const store_view& whole) : prefixed_rows(whole, key_in_store({})) {}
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
                                                                  const std::string& name, bool is_admin);

}  // namespace quorate
