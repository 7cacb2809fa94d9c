// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/response_erasure.hpp"

#include "runtime/framework/effects/erasure_sweep.hpp"
#include "runtime/framework/effects/service_rows.hpp"
#include "runtime/framework/replicated/handler_effects.hpp"
#include "runtime/shards/shard_scope.hpp"

namespace quorate {

namespace {

constexpr std::size_t examined_responses_max = 8'192;  ///< in one step

/// Returns whether it has changed `known`.
bool erase_if_marked(const effect_wire::Head& head, const erasure_marks& marks,
                     idempotency_table::record& known) {
  if (known.subject.empty())
    return false;
  // After a split, each new shard has all responses, and an erasure reaches only one.
  const auto& own = head.lineage();
  const auto is_foreign = head.has_lineage() && shard_of(known.subject, own.shards()) != own.shard();
  if (!is_foreign && !marks.hides_response(known.subject, known.index))
    return false;
  known = {known.command, {errc::compacted, std::string{failure_texts::erased_response}}};
  return true;
}

}  // namespace

status response_erasure::load(const store_view& view) {
  if (!progress_.ParseFromString(view.get(store_keys::response_erasure).value_or("")))
    return failure{errc::corrupt, "the progress of erasures in the store cannot be read"};
  return std::nullopt;
}

void response_erasure::hide(const store_view& view, idempotency_table::record& known) {
  if (known.subject.empty())
    return;
  const actor_service_rows rows{view};
  const auto head = read_effects_head(rows);
  static_cast<void>(erase_if_marked(head, erasure_marks{rows, head}, known));
}

void response_erasure::take_step(const store_view& view, log_index index, sessions& open,
                                 store_batch& writes) {
  const actor_service_rows rows{view};
  const auto head = read_effects_head(rows);
  const erasure_marks marks{rows, head};
  const auto& summary = marks.summary();
  if (summary.phase() == effect_wire::Erasures::RESPONSES && progress_.pass() != summary.pass()) {
    progress_.set_pass(summary.pass());
    progress_.set_from("");
  }
  if (progress_.has_from()) {
    const auto change = [&](idempotency_table::record& known) { return erase_if_marked(head, marks, known); };
    if (auto next =
            idempotency_table::change_page(view, progress_.from(), examined_responses_max, change, writes))
      progress_.set_from(std::move(*next));
    else
      progress_.clear_from();
  }
  if (progress_.purge() != summary.purge() && !unfinished_erasure(rows)) {
    // A session's outcomes name no key, but only those from before an erasure can hold its data.
    open.forget_responses(log_index{std::min(summary.erased_below(), summary.purge_below())}, writes);
    progress_.set_purge(summary.purge());
    progress_.set_purged_below(index.next().value);
  }
  writes.put(std::string{store_keys::response_erasure}, progress_.SerializeAsString());
}

}  // namespace quorate
