// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/record_hooks.hpp"

#include "actors/fatal_storage_error.hpp"
#include "actors/shard_aware.hpp"
#include "runtime/members/member_features.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Has the default hooks, which refuse a split.
struct unaware_of_shards final : shard_aware {
  void run_in_shard(std::uint32_t) override {}
};

/// Never empty, and ASCII, since a record with invalid UTF-8 could not be read again.
std::string recorded_refusal(std::string_view message) {
  constexpr std::size_t bytes_max = 1'024;
  std::string text{message.empty() ? "its state machine has refused" : message.substr(0, bytes_max)};
  std::ranges::replace_if(
      text, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  return text;
}

}  // namespace

void enable_common_features(const state_machine& machine, const wire::Epoch& record, machine_state& state) {
  const auto* hooks = program_features::of(machine);
  if (hooks == nullptr || record.level() < program_features_level)
    return;
  const auto common = common_features(record);
  if (common.empty())
    return;
  hooks->enable(common, state);
  if (const auto missing = hooks->check_enabled(state))
    fatal_storage_error(missing->message);
}

void run_split_hooks(const state_machine& machine, batch_runner& runner,
                     std::span<const command_view> commands, const wire::Epoch& record, std::string_view body,
                     wire::Split& split) {
  static const unaware_of_shards fallback;
  const auto* own = dynamic_cast<const shard_aware*>(&machine);
  const shard_aware& hooks = own != nullptr ? *own : fallback;
  if (split.prepared()) {
    wire::Change change;
    const auto is_forced = change.ParseFromString(std::string{body}) && change.force_split();
    // The text of an exception may differ between builds, and the record must not.
    status refusal = failure{errc::invalid_command, "its state machine threw an exception in prepare_split"};
    if (runner.run_hook(commands, record.level(), [&](machine_state& state) {
          auto obstacle = is_forced ? std::nullopt : hooks.check_clients_for_split(state);
          refusal = obstacle ? std::move(obstacle) : hooks.prepare_split(state);
          return !refusal;
        }))
      return;
    split.set_prepared(false);
    split.set_refusal(recorded_refusal(refusal ? refusal->message : ""));
  }
  // Also after a refusal, because only a prepared record is ever cancelled.
  if (record.split().prepared())
    static_cast<void>(runner.run_hook(commands, record.level(), [&](machine_state& state) {
      hooks.cancel_split(state);
      return true;
    }));
}

}  // namespace quorate
