// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/shard_mover.hpp"

#include "protocols/quorum.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/question_numbers.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr duration target_heard_within = std::chrono::seconds{2};  // replicas report at least once a second
/// An answer waits for the disk, so each further round lasts twice as long.
constexpr duration first_probe_lasts = std::chrono::milliseconds{250};
constexpr unsigned probe_doublings_max = 5;

wire::Change change_for_plan(const shards::Shard& row, const wire::Epoch& record,
                             const peer_progress& peers) {
  wire::Change change;
  change.set_kind(wire::Change::RECONFIGURE);
  change.set_plan(row.plan());
  // Who needed an assignment was judged by this record's members.
  change.set_expect(record.number());
  change.set_protocol(row.protocol());
  *change.mutable_options() = row.options();
  change.set_level(std::max(row.level(), record.level()));
  *change.mutable_nodes() = row.target();
  for (const auto& node : row.target()) {
    auto* seat = change.add_seats();
    seat->set_id(node.id());
    seat->set_durable(peers.durable_of(node_id{node.id()}).value);
  }
  return change;
}

}  // namespace

void shard_mover::heard(node_id from, const wire::Applied& msg) {
  auto& plan = assigned_[from];
  plan = std::max(plan, msg.assigned());
  if (round_ && msg.answer() == round_->id && !msg.quarantined())
    round_->answered.insert(from);
}

bool shard_mover::target_has_answered(const shards::Shard& row, const wire::Epoch& record, time_point now) {
  if (round_ && now >= round_->ends) {
    round_.reset();
    ++rounds_failed_;
  }
  std::vector<node_id> silent;
  for (const auto& one : row.target())
    if (const node_id node{one.id()}; node != self_ && !(round_ && round_->answered.contains(node)))
      silent.push_back(node);
  const auto size = static_cast<std::size_t>(row.target_size());
  if (majority{size}.reached(size - silent.size()) &&
      std::ranges::all_of(silent, [&](node_id node) { return is_member(record, node); })) {
    round_.reset();
    rounds_failed_ = 0;
    return true;
  }
  if (!round_) {
    const auto id = question_numbers::for_move(boot_, row.plan(), ++probes_);
    round_ = probe_round{id, now + first_probe_lasts * (1 << std::min(rounds_failed_, probe_doublings_max))};
    unsent_ = probe{id, std::move(silent)};
  }
  return false;
}

bool shard_mover::target_is_ready(const shard_assignment& assigned, const wire::Epoch& record, log_index next,
                                  const peer_progress& peers, time_point now) {
  const auto& row = *assigned.row;
  std::size_t responding = 0;
  auto joiners_ready = true;
  std::vector<node_id> target;
  for (const auto& one : row.target()) {
    const node_id node{one.id()};
    target.push_back(node);
    const auto heard = peers.heard_at(node);
    const auto responds =
        node == self_ || (heard && now - *heard < target_heard_within &&
                          !assigned.unreachable.contains(node) && !peers.quarantined().contains(node));
    responding += responds ? 1 : 0;
    if (is_member(record, node))
      continue;
    const auto durable = peers.durable_of(node);
    const auto ready = responds && assigned_[node] >= row.plan() &&
                       joiners_[node].caught_up(durable, next, now) && !peers.is_lagging(node);
    joiners_ready = joiners_ready && ready;
  }
  return joiners_ready && majority{target.size()}.reached(responding) && !peers.vote_at_risk(target, now);
}

std::optional<wire::Change> shard_mover::next_change(const shard_assignment& assigned,
                                                     const wire::Epoch& record, log_index next,
                                                     const peer_progress& peers, time_point now) {
  const auto& row = *assigned.row;
  if (plan_ != row.plan()) {
    plan_ = row.plan();
    joiners_.clear();
    schedule_.restart();
    round_.reset();
    rounds_failed_ = 0;
  }
  const auto due = row.dropping()
                       ? !record.ended()
                       : row.plan() > record.plan() && target_is_ready(assigned, record, next, peers, now);
  if (!due || is_sealed(record)) {
    schedule_.postpone();
    return std::nullopt;
  }
  if (!schedule_.is_turn(assigned, record, now))
    return std::nullopt;
  if (!row.dropping() && !target_has_answered(row, record, now))
    return std::nullopt;
  schedule_.proposed(now);
  if (!row.dropping())
    return change_for_plan(row, record, peers);
  wire::Change end;
  end.set_kind(wire::Change::END);
  return end;
}

}  // namespace quorate
