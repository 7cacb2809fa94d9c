// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/replay_check.hpp"

#include "actors/bytes.hpp"
#include "actors/ensure.hpp"
#include "actors/machine_extensions.hpp"
#include "runtime/replica/log_rows.hpp"
#include "runtime/state/store_keys.hpp"

#include <utility>

namespace quorate {

namespace {

std::string digest_key(log_index index) {
  std::string key{replica_rows::digest};
  put_big(key, index.value);
  return key;
}

}  // namespace

replay_check::replay_check(const state_machine& machine)
    : has_user_code_(!machine_extensions::of(machine).is_built_in()) {}

void replay_check::recover(const journal_view& saved, log_index first) {
  saved.scan(digest_key(first), store_keys::end_of(replica_rows::digest), [&](journal_row&& row) {
    byte_reader key{std::string_view{row.key}.substr(replica_rows::digest.size())};
    byte_reader value{row.value};
    const log_index index{key.big<std::uint64_t>()};
    const batch_digest digest{value.little<std::uint64_t>(), value.little<std::uint64_t>()};
    if (key.ok() && value.ok())
      saved_.emplace_hint(saved_.end(), index, digest);
    return true;
  });
}

void replay_check::replay(executor& state, const placed_batch& entry) {
  const auto index = state.point().next;
  const auto found = saved_.find(index);
  const auto first = found == saved_.end() ? std::nullopt : std::optional{found->second};
  state.replay(entry.value.body.view(), entry.epoch, entry.at, first);
  if (first != state.digest())
    unsaved_.emplace_back(index, state.digest());
}

void replay_check::start(effects& o) {
  saved_.clear();
  for (const auto& [index, digest] : std::exchange(unsaved_, {}))
    save(index, digest, o);
}

void replay_check::applied(const executor& state, effects& o) const {
  ENSURE(state.point().next.value > 0, "a digest is saved before the first batch");
  save(log_index{state.point().next.value - 1}, state.digest(), o);
}

void replay_check::save(log_index index, const batch_digest& digest, effects& o) const {
  std::string value;
  put_little(value, digest.input, digest.output);
  if (has_user_code_)
    o.save_soon(digest_key(index), std::move(value));
  else
    o.save_lazy(digest_key(index), std::move(value));
}

void replay_check::drop_below(log_index first, effects& o) {
  // From the very first key, because an older release truncates the log without its digests.
  o.erase(std::string{replica_rows::digest}, digest_key(first));
}

void replay_check::drop_all(effects& o) {
  o.erase(std::string{replica_rows::digest}, store_keys::end_of(replica_rows::digest));
}

journal_op replay_check::erasure(group_id group) {
  const auto space = key_prefix_of(lasting_role(role_kind::replica, group));
  return {space + std::string{replica_rows::digest}, space + store_keys::end_of(replica_rows::digest),
          std::nullopt, true};
}

}  // namespace quorate
