// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/shard_splitter.hpp"

#include "runtime/shards/shard_ancestry.hpp"

namespace quorate {

namespace {

wire::Change split_change_of(wire::Change::Kind kind, std::uint64_t step, const shards::Shard& row) {
  wire::Change change;
  change.set_kind(kind);
  change.set_plan(step);
  change.set_first_child(row.first_child());
  change.set_force_split(row.split_forced());
  return change;
}

}  // namespace

std::optional<wire::Change> due_split_change(const shard_assignment& assigned, const wire::Epoch& record) {
  const auto& row = *assigned.row;
  const auto& split = record.split();
  // A row without a plan is from an earlier history of group 0, and the record may be from a later one.
  if (record.level() < shard_split_level || record.ended() || row.dropping() || row.lost() || row.plan() == 0)
    return std::nullopt;
  if (row.split_step() > split.step())
    return split_change_of(wire::Change::PREPARE_SPLIT, row.split_step(), row);
  if (!is_parent(row)) {
    if (row.split_step() == 0 && split.prepared() && row.version() > split.step())
      return split_change_of(wire::Change::CANCEL_SPLIT, row.version(), row);
    return std::nullopt;
  }
  // The children's first epoch has the members of the row's plan.
  if (split.prepared() && split.step() == row.split_step() && assigned.may_seal &&
      row.plan() == record.plan())
    return split_change_of(wire::Change::SEAL, split.step(), row);
  return std::nullopt;
}

void shard_splitter::flush_for_seal(const shard_assignment& assigned, const wire::Epoch& record, store& state,
                                    log_index next, time_point now) {
  if (!assigned.may_seal || record.ended()) {
    flush_.reset();
    return;
  }
  if (!flush_) {
    flush_ = seal_flush{next, now};
    state.start_flush();
  }
  flush_->has_ended = state.flushed().value_or(log_index{0}) >= flush_->until;
}

std::optional<wire::Change> shard_splitter::next_change(const shard_assignment& assigned,
                                                        const wire::Epoch& record, time_point now) {
  auto change = due_split_change(assigned, record);
  const auto has_flushed = flush_ && (flush_->has_ended || now - flush_->began >= flush_wait_max);
  if (!change || (change->kind() == wire::Change::SEAL && !has_flushed)) {
    schedule_.postpone();
    return std::nullopt;
  }
  if (const std::pair due{change->kind(), change->plan()}; std::exchange(scheduled_, due) != due)
    schedule_.restart();
  if (!schedule_.is_turn(assigned, record, now))
    return std::nullopt;
  schedule_.proposed(now);
  return change;
}

}  // namespace quorate
