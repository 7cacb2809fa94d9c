// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/tagged_leases.hpp"

#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/foreign_keys.hpp"

#include <array>

namespace quorate::kvs {

namespace {

failure lease_key_outside_keyspaces() {
  return invalid("A lease outside keyspaces can hold any key, so its requests must not have a lease_key.");
}

status check_lease_key(std::string_view key, std::uint32_t shard, std::uint32_t shards) {
  if (shards == 0)
    return key.empty() ? status{} : lease_key_outside_keyspaces();
  if (key.empty())
    return failure{errc::cross_shard, std::string{lease_needs_key}};
  if (auto wrong = check_key(key))
    return wrong;
  // Not part of the command's needs, because those are checked at every feature level.
  return check_scope({}, std::array{access_need::key(access_verb::write, key)}, shard, shards);
}

}  // namespace

machine_answer execute_lease_use(batch& store, msg::Command& command, const principal_view& who,
                                 std::uint32_t shard, std::uint32_t shards) {
  if (store.rows().level() < tagged_leases_level) {
    if (shards != 0)
      return {errc::cross_shard, std::string{no_leases_in_keyspaces}};
    // Members of earlier releases do not know the field.
    command.clear_lease_key();
  }
  if (auto wrong = is_lease_command(command) ? check_lease_key(command.lease_key(), shard, shards) : status{})
    return {wrong->code, std::move(wrong->message)};
  if (command.has_revoke() && !command.writable().empty() && store.rows().level() >= guarded_leases_level &&
      !store.may_delete_keys_of(command, who))
    return {errc::forbidden, "The lease has a key that this user may not write."};
  auto answer = store.execute(command, false, who);
  if (shards != 0 && answer.code == errc::no_such_lease)
    answer.body += " In a keyspace, a lease exists only for the tag or key that it was granted for.";
  return answer;
}

status check_lease_query(const msg::LeaseQuery& asked, bool in_keyspace) {
  if (asked.has_lease_key() == in_keyspace)
    return std::nullopt;
  return in_keyspace ? failure{errc::cross_shard, std::string{lease_needs_key}}
                     : lease_key_outside_keyspaces();
}

bool selects_lease(const msg::LeaseQuery& asked, const lease_row& lease, const head& h) {
  return !asked.has_lease_key() ||
         ((asked.lease_key().empty() || routing_key(asked.lease_key()) == lease.routing_key) &&
          (asked.owner().empty() || asked.owner() == lease.owner) && !is_foreign(h, lease.routing_key));
}

}  // namespace quorate::kvs
