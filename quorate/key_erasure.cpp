// SPDX-License-Identifier: BSD-3-Clause
// The client side of erasing entities and runs.
#include "quorate/cluster_access.hpp"
#include "runtime/framework/effects/effect_rows.hpp"
#include "runtime/shards/shard_scope.hpp"

namespace quorate {

caf::expected<std::uint64_t> cluster_access::erase_keys(const std::string& keyspace, const std::string& actor,
                                                        const std::string& text, bool is_prefix) {
  // The number of shards is current after a request to all of them.
  const auto groups = ask_groups(keyspace, last_event_query);
  if (!groups)
    return groups.error();
  const auto shards = static_cast<std::uint32_t>(groups->size());
  effect_wire::Request request;
  auto& repair = *request.mutable_repair();
  repair.set_action(effect_wire::Repair::ERASE_KEYS);
  repair.mutable_of()->set_actor(actor);
  *(is_prefix ? repair.mutable_name() : repair.mutable_of()->mutable_key()) = text;
  const auto first = is_prefix ? 0 : shard_of(actor + '/' + text, shards);
  std::uint64_t count = 0;
  for (auto shard = first; shard < (is_prefix ? shards : first + 1);) {
    const auto response = exchange(encode_effects_request(request), false, keyspace, shard, shards);
    effect_wire::Repaired done;
    if (!response || !done.ParseFromString(*response))
      return response ? detail::to_error(unreadable_result()) : response.error();
    // A group below the level takes it for an unknown repair.
    if (!done.is_known())
      return detail::to_error(
          {errc::not_spoken, "erasing a key needs feature level 10; upgrade all nodes and raise the level"});
    count += done.count();
    shard += done.has_next() ? 0U : 1U;
  }
  return count;
}

}  // namespace quorate
