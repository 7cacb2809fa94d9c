// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/forced_start.hpp"

#include "actors/rows.hpp"
#include "runtime/members/founding.hpp"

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
  // Microseconds pass faster than revisions, and stay exact in a JSON number until the year 2255.
  if (next.level() >= 4)
    next.set_numbers_from(now_ms * 1'000);
  *cluster.mutable_founding() = founding::forced(cluster.founding(), lineage, log_index{next.start()});
  std::vector rows{founding::saved_as(cluster), founding::fence_row({})};
  for (auto& [key, row] : replica::forced_rows(next))
    rows.push_back({key_prefix_of(lasting_role(replica::kind)) + key, row, std::nullopt, false});
  return rows;
}

}  // namespace quorate
