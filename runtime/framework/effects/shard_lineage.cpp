// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/shard_lineage.hpp"

#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>

namespace quorate {

namespace {

using lineage_ancestor = effect_wire::Lineage::Ancestor;
/// Returns the lowest number in one table that an ancestor has not given out.
using ancestor_end = std::uint64_t (lineage_ancestor::*)() const;

/// Returns null if the shard itself has written the row.
const lineage_ancestor* writer_of_row(const effect_wire::Lineage& lineage, ancestor_end end,
                                      std::uint64_t number) {
  const auto found =
      std::ranges::find_if(lineage.ancestors(), [&](const auto& one) { return number < (one.*end)(); });
  return found == lineage.ancestors().end() ? nullptr : &*found;
}

bool has_foreign_owner(const effect_wire::Lineage& lineage, ancestor_end end, std::uint64_t number,
                       const effect_wire::Address& owner) {
  // The address may name the keyspace from which this one was restored, so only its key counts.
  if (owner.has_key())
    return shard_of(qualified_key(owner), lineage.shards()) != lineage.shard();
  const auto* writer = writer_of_row(lineage, end, number);
  return writer != nullptr && lineage.shard() % (lineage.shards() / writer->shards()) != 0;
}

}  // namespace

void add_ancestor(effect_wire::Head& head, std::uint32_t shard, std::uint32_t shards,
                  std::uint32_t earlier_shards) {
  ENSURE(shards > earlier_shards, "a split does not add shards");
  auto& lineage = *head.mutable_lineage();
  auto& parent = *lineage.add_ancestors();
  parent.set_shard(ancestor_shard(shard, shards, earlier_shards));
  parent.set_shards(earlier_shards);
  parent.set_timer_next(head.timer_next());
  parent.set_inbox_next(head.inbox_next());
  parent.set_dead_next(head.dead_next());
  parent.set_event_next(head.event_last() + 1);
  lineage.set_shard(shard);
  lineage.set_shards(shards);
}

bool is_foreign_letter(const effect_wire::Head& head, effect_wire::Selection::Table table,
                       std::uint64_t number, const effect_wire::Address& to) {
  if (!head.has_lineage())
    return false;
  switch (table) {
  case effect_wire::Selection::TIMERS:
    return has_foreign_owner(head.lineage(), &lineage_ancestor::timer_next, number, to);
  case effect_wire::Selection::INBOX:
    return has_foreign_owner(head.lineage(), &lineage_ancestor::inbox_next, number, to);
  case effect_wire::Selection::DEAD_LETTERS:
    return has_foreign_owner(head.lineage(), &lineage_ancestor::dead_next, number, to);
  default:
    return false;
  }
}

bool is_foreign_event(const effect_wire::Head& head, const effect_wire::Event& event) {
  // Pruning leaves only the place of a foreign event.
  return head.has_lineage() &&
         (!event.has_from() ||
          has_foreign_owner(head.lineage(), &lineage_ancestor::event_next, event.position(), event.from()));
}

bool has_inherited_inbox(const effect_wire::Head& head) {
  return head.has_lineage() && head.inbox_first() < head.lineage().ancestors().rbegin()->inbox_next();
}

effect_wire::Origin origin_of_event(const effect_wire::Head& head, std::uint64_t position) {
  ENSURE(head.has_lineage(), "an event's origin is needed in a shard that was never split");
  const auto& lineage = head.lineage();
  const auto* writer = writer_of_row(lineage, &lineage_ancestor::event_next, position);
  effect_wire::Origin origin;
  origin.set_shard(writer != nullptr ? writer->shard() : lineage.shard());
  if (writer != &lineage.ancestors(0))
    origin.set_shards(writer != nullptr ? writer->shards() : lineage.shards());
  return origin;
}

}  // namespace quorate
