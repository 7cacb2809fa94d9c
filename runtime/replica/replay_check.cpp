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

std::string replay_check::key_of(log_index index) {
  return digest_key(index);
}

std::optional<replay_check::saved_result> replay_check::read(journal_row&& row) {
  byte_reader key{std::string_view{row.key}.substr(replica_rows::digest.size())};
  byte_reader value{row.value};
  saved_result result{log_index{key.big<std::uint64_t>()},
                      {value.little<std::uint64_t>(), value.little<std::uint64_t>()},
                      row.batch ? std::move(row.batch->body) : payload{}};
  return key.ok() && value.ok() ? std::optional{std::move(result)} : std::nullopt;
}

batch_ref replay_check::as_batch(const saved_result& result) {
  // No node has the ID 0.
  return {{node_id{}, boot_id{result.index.value}, result.digest.output | 1U}, result.record};
}

void replay_check::save(const saved_result& result, effects& o) {
  std::string value;
  put_little(value, result.digest.input, result.digest.output);
  o.list().emplace_back(
      save_effect{digest_key(result.index), std::move(value), as_batch(result), true, true});
}

void replay_check::recover(const journal_view& saved, log_index first, bool is_checked) {
  is_checked_ = is_checked;
  saved.scan(digest_key(first), store_keys::end_of(replica_rows::digest), [&](journal_row&& row) {
    if (auto result = read(std::move(row)); result && (is_checked || !result->record.empty()))
      saved_.emplace_hint(saved_.end(), result->index, std::move(*result));
    return true;
  });
}

void replay_check::replay(executor& state, const placed_batch& entry) {
  const auto index = state.point().next;
  const auto body = entry.value.body.view();
  const auto found = saved_.extract(index);
  const auto first = found ? std::optional{found.mapped().digest} : std::nullopt;
  if (found && !found.mapped().record.empty() && first->input == state.input_of(body))
    state.follow(found.mapped().record);
  state.replay(body, entry.epoch, entry.at, is_checked_ ? first : std::nullopt);
  if (first != state.digest())
    unsaved_.emplace_back(index, state.digest());
}

void replay_check::start(effects& o) {
  saved_.clear();
  for (const auto& [index, digest] : std::exchange(unsaved_, {}))
    save(index, digest, o);
}

void replay_check::applied(const executor& state, effects& o, const payload& record) const {
  ENSURE(state.point().next.value > 0, "a digest is saved before the first batch");
  const log_index index{state.point().next.value - 1};
  if (record.empty())
    save(index, state.digest(), o);
  else
    save({index, state.digest(), record}, o);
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
