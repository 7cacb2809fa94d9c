// SPDX-License-Identifier: BSD-3-Clause
// What a simulated node does with its disk.
#include "tests/harness/sim/sim_node.hpp"

#include "actors/bytes.hpp"
#include "runtime/replica/log_rows.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::testing {

void sim_node::watch_store(group_id group, watched_store& state) {
  auto& hosted = groups_[group];
  hosted.state = &state;
  hosted.stands = state.index();
  if (around_.plan.read_per_kib > duration{0})
    state.meter_reads(read_bytes_);
  state.watch([this, group](log_index index, std::optional<std::uint64_t> changes, std::uint64_t sum) {
    auto& own = groups_.at(group);
    const role_start where{id(), disk_->id(), setup_.boot, role_kind::replica, {}, group};
    if (std::exchange(own.stands, index) == index && changes) {
      tell(group, &check::forced, where, index, sum);
      return;
    }
    ++(changes ? around_.count.applied : around_.count.snapshots);
    tell(group, &check::stored, where, index, changes);
    tell(group, &check::stands, where, index, sum);
    if (around_.shards != nullptr)
      around_.shards->advanced(group, index, *own.state);
    if (group == group_id{0})
      furthest_ = std::max(furthest_, index);
    if (!changes)
      tell_durable();
  });
}

duration sim_node::read_time(std::uint64_t bytes) const {
  return around_.plan.read_per_kib * static_cast<std::int64_t>(bytes) / 1024;
}

duration sim_node::blocked_for(const role_address& role) const {
  return role.role == role_kind::sync ? std::max(reads_end_ - around_.events.now(), duration{0})
                                      : duration{0};
}

void sim_node::charge_reads(const role_address& role) {
  if (role.role == role_kind::sync && *read_bytes_ > 0)
    reads_end_ = std::max(reads_end_, around_.events.now()) + read_time(std::exchange(*read_bytes_, 0));
}

void sim_node::mind_flush(group_id group) {
  auto& hosted = groups_.at(group);
  if (!hosted.state->flush_wanted() || std::exchange(hosted.flushing, true))
    return;
  after_disk(short_while(100, 50'000), [this, group] {
    const auto found = groups_.find(group);
    if (found == groups_.end() || !std::exchange(found->second.flushing, false))
      return;  // it was erased meanwhile
    found->second.state->flush();
    tell_durable();
  });
}

void sim_node::mind_log(group_id group, const std::vector<journal_op>& ops) {
  for (const auto& op : ops) {
    const auto key = std::string_view{op.key}.substr(key_prefix_bytes);
    if (!op.erase && key.starts_with(log_rows::prefix)) {
      byte_reader in{key.substr(log_rows::prefix.size())};
      groups_.at(group).logged.emplace_back(disk_->written() + 1, log_index{in.big<std::uint64_t>()}.next());
    }
  }
}

void sim_node::tell_durable() {
  for (auto& [group, hosted] : groups_) {
    auto& logged = hosted.logged;
    auto reached = hosted.state->flushed().value_or(log_index{0});
    for (; !logged.empty() && logged.front().first <= disk_->durable(); logged.pop_front())
      reached = std::max(reached, logged.front().second);
    if (reached <= hosted.durable)
      continue;
    hosted.durable = reached;
    tell(group, &check::durable, id(), reached);
  }
}

void sim_node::check_backlog(const std::vector<journal_op>& ops) {
  // A batch is saved as a vote and in the log, and the node's own proposals come on top.
  const auto bytes_max = 3 * around_.plan.backlog_bytes_max;
  if (disk_hung_ == 0 || bytes_max == 0)
    return;
  for (const auto& op : ops)
    hung_bytes_ += op.key.size() + op.value.size() + (op.batch ? op.batch->body.size() : 0);
  if (hung_bytes_ > bytes_max)
    broken("queues",
           quorate::text(id()) + " holds " + std::to_string(hung_bytes_) + " bytes for its hung disk");
}

std::optional<std::uint64_t> sim_node::try_to_write(std::vector<journal_op> ops) {
  check_backlog(ops);
  if (disk_broken_ || disk_full_ > 0)
    return around_.mutants.deaf_to_disk ? std::optional{disk_->written()} : std::nullopt;
  if (!around_.mutants.torn_writes)
    return disk_->write(std::move(ops));
  std::optional<std::uint64_t> last;
  for (auto& op : ops) {
    std::vector<journal_op> one;
    one.push_back(std::move(op));
    last = disk_->write(std::move(one));
  }
  return last;
}

std::optional<std::uint64_t> sim_node::write_or_die(std::vector<journal_op> ops) {
  const auto number = try_to_write(std::move(ops));
  if (!number) {
    // It must never answer from what it could not save.
    dying_ = true;
    around_.log.line(around_.events.now(), quorate::text(id()), "its disk fails");
    around_.events.after(duration{0}, [this, life = life_] {
      if (life == life_)
        crash();
    });
  }
  return number;
}

void sim_node::write(sim_role& by, std::vector<journal_op> ops, bool sync, std::uint64_t ticket) {
  if (dying_)
    return;
  ++around_.count.writes;
  const auto& space = by.identity().at;
  if (space.role == role_kind::replica) {
    if (around_.shards != nullptr && !sync)
      return hold_lazy(space.group, std::move(ops));
    const auto held = std::exchange(groups_.at(space.group).lazy, {});
    ops.insert(ops.begin(), held.begin(), held.end());
    mind_log(space.group, ops);
  } else if (space.role == role_kind::reconciler) {
    record_assignments(ops);
  }
  if (const auto number = write_or_die(std::move(ops)); number && sync)
    await_sync({*number, space, by.serial(), ticket});
}

/// As in a process, another role's sync does not make a replica's lazy saves durable. So a crash can take group 0 back to
/// before a map on which the reconciler has acted.
void sim_node::hold_lazy(group_id group, std::vector<journal_op> ops) {
  auto& held = groups_.at(group).lazy;
  if (held.empty())
    later(short_while(1'000, 20'000), [this, group] { write_lazy(group); });
  std::ranges::move(ops, std::back_inserter(held));
}

void sim_node::write_lazy(group_id group) {
  const auto hosted = groups_.find(group);
  if (dying_ || hosted == groups_.end() || hosted->second.lazy.empty())
    return;
  auto ops = std::exchange(hosted->second.lazy, {});
  mind_log(group, ops);
  static_cast<void>(write_or_die(std::move(ops)));
}

void sim_node::await_sync(waiting w) {
  if (around_.mutants.acknowledge_early)
    later(duration{0}, [this, w] { acknowledge(w); });
  else
    unsynced_.push_back(std::move(w));
  if (!syncing_)
    start_sync();
}

void sim_node::release_disk() {
  if (--disk_hung_ > 0)
    return;
  hung_bytes_ = 0;
  for (auto& what : std::exchange(hung_operations_, {}))
    later(duration{0}, std::move(what));
}

void sim_node::start_sync() {
  sync_began_ = around_.events.now();
  syncing_ = true;
  if (backlog_)
    backlog_->commit_begins(true);
  ++around_.count.syncs;
  const auto& plan = around_.plan;
  const auto took = short_while(static_cast<std::uint64_t>(plan.sync_min.count() / 1000),
                                static_cast<std::uint64_t>(plan.sync_max.count() / 1000));
  after_disk(took + sync_extra_, [this, upto = disk_->written()] {
    syncing_ = false;
    disk_->end_sync(upto);
    tell_durable();
    std::vector<waiting> done;
    const auto beyond = around_.mutants.acknowledge_one_more ? 1 : 0;
    while (!unsynced_.empty() && unsynced_.front().written <= upto + beyond) {
      done.push_back(unsynced_.front());
      unsynced_.erase(unsynced_.begin());
    }
    if (backlog_)
      backlog_->commit_ends(unsynced_.empty());
    for (const auto& w : done)
      acknowledge(w);
    if (disk_->written() > upto && (!unsynced_.empty() || around_.mutants.acknowledge_early))
      start_sync();
  });
}

void sim_node::acknowledge(const waiting& w) {
  if (w.then)
    w.then();
  else if (auto* role = find(w.role, w.serial))
    role->durable(w.ticket);
}

void sim_node::read(sim_role& by, read_effect&& effect) {
  const auto space = by.identity().at;
  if (space.role == role_kind::replica)
    write_lazy(space.group);
  after_disk(short_while(10, 1000), [this, space, serial = by.serial(), effect = std::move(effect)] {
    if (find(space, serial) == nullptr || dying_)
      return;
    journal_rows found;
    found.id = effect.id;
    std::size_t bytes = 0;
    disk_->journal().view(space)->scan(effect.from, effect.to, [&](journal_row&& row) {
      const auto size = row.key.size() + row.value.size() + (row.batch ? row.batch->body.size() : 0);
      if (!found.rows.empty() && bytes + size > effect.bytes_max) {
        found.complete = false;
        return false;
      }
      bytes += size;
      found.rows.push_back(std::move(row));
      return true;
    });
    // What was read may be out of date when the role gets it.
    const auto reading = space.role == role_kind::replica ? read_time(bytes) : duration{0};
    later(local_wait() + reading, [this, space, serial, found = std::move(found)]() mutable {
      if (auto* role = find(space, serial); role != nullptr && !dying_)
        role->rows(std::move(found));
    });
  });
}

}  // namespace quorate::testing
