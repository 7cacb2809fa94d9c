// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/forced_start.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/rows.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/lineage.hpp"
#include "runtime/members/revision_floor.hpp"
#include "runtime/replica/log_rows.hpp"
#include "runtime/shards/map_claims.hpp"

namespace quorate {

wire::Epoch epoch_by_force(const replica& stopped, const member& self) {
  wire::Member alone;
  if (const auto* seat = find_disk(stopped.newest(), self.disk))
    alone = *seat;
  alone.set_id(self.id.value);
  alone.set_name(self.name);
  alone.set_disk(self.disk.value);
  return forced_epoch(stopped.newest(), alone, stopped.stands_at());
}

std::vector<journal_op> rows_by_force(wire::Epoch next, wire::Hello cluster, std::uint64_t lineage,
                                      std::uint64_t now_ms) {
  constexpr std::uint64_t session_offsets = std::uint64_t{1} << 39;
  next.set_sessions_from(next.sessions_from() + lineage % session_offsets);
  if (next.level() >= 4)
    next.set_numbers_from(revision_floor(now_ms, next.numbers_from()));
  next.set_next_node(first_node_after(next, lineage));
  *cluster.mutable_founding() = founding::forced(cluster.founding(), lineage, log_index{next.start()});
  if (next.level() >= shard_claims_level)
    cluster.mutable_founding()->set_forced_ms(std::max(now_ms, cluster.founding().forced_ms() + 1));
  std::vector rows{founding::saved_as(cluster), founding::fence_row({})};
  for (auto& [key, row] : replica::forced_rows(next))
    rows.push_back({key_prefix_of(lasting_role(replica::kind)) + key, row, std::nullopt, false});
  return rows;
}

std::uint32_t first_node_after(const wire::Epoch& record, std::uint64_t lineage) {
  constexpr auto ids_end =
      static_cast<std::uint32_t>(limits::node_numbers_max - limits::configured_nodes_max);
  // A share of the IDs that are left, so that recoveries cannot use them up. The random part separates two
  // restores of one backup.
  const auto gap = (ids_end - std::min(record.next_node(), ids_end)) / 128;
  if (record.level() < shards_level || gap == 0)
    return record.next_node();
  return record.next_node() + gap + static_cast<std::uint32_t>(lineage % gap);
}

bool is_later_history(const wire::Founding& theirs, const wire::Founding& ours) {
  return is_later_lineage(lineage_of(theirs), lineage_of(ours));
}

std::vector<journal_op> rows_for_return(const wire::Hello& welcome) {
  ENSURE(!is_member(welcome.epoch(), node_id{welcome.admitted()}), "a member is to forget its votes");
  std::vector<journal_op> rows;
  for (const auto role :
       {role_kind::replica, role_kind::proposer, role_kind::acceptor, role_kind::learner, role_kind::sync})
    rows.push_back({key_prefix_of({group_id{0}, epoch_id{0}, role}),
                    key_prefix_of({group_id{1}, epoch_id{0}, role}), std::nullopt, true});
  // With an empty state, a founding member would take itself for a voter of the first epoch.
  wire::Epoch first_to_vote_in;
  first_to_vote_in.set_number(welcome.epoch().number() + 1);
  const std::string retired{replica_rows::retired};
  rows.push_back({key_prefix_of(lasting_role(replica::kind)) + retired,
                  replica::forced_rows(first_to_vote_in).at(retired), std::nullopt, false});
  rows.push_back(founding::saved_as(welcome));
  rows.push_back(founding::fence_row({}));
  return rows;
}

}  // namespace quorate
