// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/reconciler.hpp"

#include "actors/bytes.hpp"
#include "actors/fatal_storage_error.hpp"
#include "protocols/quorum.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/placement/due_reports.hpp"
#include "runtime/placement/parent_replica.hpp"
#include "runtime/placement/saved_assignments.hpp"
#include "runtime/shards/parent_retention.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr timer_tag report_again{1};
constexpr timer_tag parents_due{2};
constexpr duration report_interval = std::chrono::milliseconds{500};

constexpr std::string_view map_floor_key = "v";

std::string assignment_key(group_id group) {
  std::string key{assignment_prefix};
  put_big(key, group.value);
  return key;
}

std::string replica_label(const shards::Shard& row) {
  return "shard " + std::to_string(row.shard()) + " of keyspace " + row.keyspace();
}

bool has_sealed(const std::optional<shard_progress>& progress) {
  return progress && progress->first_child != group_id{0};
}

bool is_sealed_for(const std::optional<shard_progress>& parent, const shards::Shard& child) {
  return has_sealed(parent) && parent->first_child.value + child.shard() % 2 == child.group();
}

}  // namespace

void reconciler::recover(const journal_view& saved) {
  if (const auto row = saved.get(map_floor_key); row && !floor_.ParseFromString(*row))
    fatal_storage_error("the version of the shard map cannot be read");
  saved.scan(assignment_prefix, assignments_end, [&](journal_row&& row) {
    byte_reader key{std::string_view{row.key}.substr(assignment_prefix.size())};
    auto& held = holdings_[group_id{key.big<std::uint32_t>()}];
    if (!key.ok() || !held.saved.ParseFromString(row.value))
      fatal_storage_error("a shard assignment cannot be read");
    if (held.saved.phase() == shards::Assignment::RUNNING)
      held.row = std::make_shared<const shards::Shard>(held.saved.row());
    held.saved.clear_row();
    return true;
  });
}

void reconciler::start(out& o) {
  for (const auto& [group, held] : holdings_)
    if (held.saved.phase() == shards::Assignment::ERASING)
      o.send(setup_.self, erase_shard{group, held.saved.set_aside()});
  launch_replicas(o);
  update_peers(o);
  publish_replicas(o);
}

void reconciler::on(node_id, const cluster_changed& msg, out& o) {
  // A higher level may allow claims.
  const auto changed =
      msg.map != cluster_.map || (cluster_.record && msg.record->level() != cluster_.record->level());
  cluster_ = msg;
  publish_view(o);
  if (changed)
    follow_map(o);
}

void reconciler::on(node_id, const health_changed& msg, out& o) {
  health_ = msg;
  publish_view(o);
  update_replicas(o);
}

void reconciler::on(node_id, const shard_progress& msg, out& o) {
  const auto group = o.sender().group;
  const auto held = holdings_.find(group);
  if (held == holdings_.end() || !held->second.launched)
    return;
  auto& progress = held->second.progress;
  if (progress)
    progress->load = msg.load;
  // Each busy shard reports its load once a second.
  if (progress == msg)
    return publish_replicas(o);
  progress = msg;
  // From now on a boot starts it whatever has become of its parent, which may have crashed back before the seal.
  if (held->second.saved.from_parent()) {
    held->second.saved.clear_from_parent();
    save(group, held->second, o);
  }
  update_replicas(o);
  report(group, o);
}

void reconciler::on(node_id, const shard_erased& msg, out& o) {
  const auto held = holdings_.find(msg.group);
  if (held == holdings_.end() || held->second.saved.phase() != shards::Assignment::ERASING)
    return;
  held->second.saved.set_phase(shards::Assignment::ERASED);
  save(msg.group, held->second, o);
  // The map may have given the shard back meanwhile, or removed it.
  follow_map(o);
}

void reconciler::on(node_id, const disk_measured& msg, out& o) {
  setup_.disk = msg;
  update_replicas(o);
}

void reconciler::on(timer_tag tag, out& o) {
  if (tag == parents_due)
    return update_replicas(o);
  reporting_ = false;
  report(std::nullopt, o);
}

// --- assignments ---------------------------------------------------------------------------------

bool reconciler::map_is_current() const {
  const auto& map = cluster_.map;
  return map && (map->history() != floor_.history() || map->version() >= floor_.version());
}

void reconciler::follow_map(out& o) {
  if (!map_is_current())
    return;
  const auto& map = *cluster_.map;
  for (const auto& row : map.held_by(setup_.self))
    hold(row, o);
  for (auto one = holdings_.begin(); one != holdings_.end();) {
    auto& [group, held] = *one;
    if (held.row)
      release(group, held, o);
    held.erased_early = held.erased_early && map.find(group);
    // No map at or above the floor has this group, so its tombstone is not needed.
    if (held.saved.phase() == shards::Assignment::ERASED && map.was_removed(group)) {
      save_floor(o);
      o.erase(assignment_key(group), assignment_key(group) + '\0');
      one = holdings_.erase(one);
    } else {
      ++one;
    }
  }
  // A waiting child may depend on a parent that the loop has released after it.
  for (auto& [group, held] : holdings_)
    if (held.row && !held.launched)
      release(group, held, o);
  update_replicas(o);
  update_peers(o);
  // While the timer runs it repeats the reports. Each accepted one changes the map, and must not cause another round.
  if (!reporting_)
    report(std::nullopt, o);
}

void reconciler::hold(const shard_row& row, out& o) {
  const group_id group{row->group()};
  const auto runs = [&](group_id id) {
    const auto known = holdings_.find(id);
    return known != holdings_.end() && known->second.row;
  };
  const auto is_new_child =
      !holdings_.contains(group) && row->parent() != 0 && is_member(row->first(), setup_.self);
  // A lost row may list a node that has voted and then erased its replica. That leaves a tombstone, which a new child lacks.
  if (row->lost() && !runs(group) && !(is_new_child && runs(group_id{row->parent()})))
    return;
  auto& held = holdings_[group];
  held.erased_early = held.saved.phase() != shards::Assignment::RUNNING && is_parent(*row) && row->ended();
  if (held.saved.phase() == shards::Assignment::ERASING || held.erased_early)
    return;
  if (held.row && held.saved.history() == cluster_.map->history() && held.row->version() >= row->version())
    return;
  if (is_new_child)
    held.saved.set_from_parent(true);
  if (!held.row) {
    o.note(severity::debug, "starting a replica of " + replica_label(*row));
    held.saved.set_retired_below(std::max(held.saved.retired_below(), row->votes_from()));
  }
  held.row = row;
  held.saved.set_phase(shards::Assignment::RUNNING);
  held.saved.set_history(cluster_.map->history());
  save_floor(o);
  save(group, held, o);
}

void reconciler::release(group_id group, holding& held, out& o) {
  const auto& map = *cluster_.map;
  const auto row = map.find(group);
  // A row of another history says nothing about who holds this group's data, until the shard has been taken back.
  const auto foreign = held.saved.history() != map.history();
  const auto left =
      row && !row->lost() && (!foreign || row->votes_from() > 0) && !is_holder(*row, setup_.self);
  if (!left && !map.was_removed(group) && !is_abandoned(held))
    return;
  // The children of a sealed parent have its data.
  const auto may_be_only_copy = !left && !has_sealed(held.progress) &&
                                (foreign || held.row->lost() || has_replaced_descendant(*held.row, map));
  erase_replica(group, held, map.was_replaced(group) || may_be_only_copy, row ? row->stable_epoch() : 0, o);
}

void reconciler::erase_replica(group_id group, holding& held, bool set_aside, std::uint64_t retired_below,
                               out& o) {
  o.note(severity::info, (set_aside ? "setting aside the replica of " : "erasing the replica of ") +
                             replica_label(*held.row));
  auto tombstone = held.saved;
  tombstone.set_phase(shards::Assignment::ERASING);
  tombstone.set_set_aside(set_aside);
  tombstone.clear_from_parent();
  tombstone.set_retired_below(std::max(tombstone.retired_below(), retired_below));
  held = {std::move(tombstone), nullptr, std::nullopt, std::nullopt};
  save_floor(o);
  save(group, held, o);
  o.send(setup_.self, erase_shard{group, set_aside});
}

void reconciler::save(group_id group, const holding& held, out& o) {
  auto whole = held.saved;
  if (held.row)
    *whole.mutable_row() = *held.row;
  o.save(assignment_key(group), whole.SerializeAsString());
}

void reconciler::save_floor(out& o) {
  const auto& map = *cluster_.map;
  if (floor_.history() == map.history() && floor_.version() == map.version())
    return;
  floor_.set_history(map.history());
  floor_.set_version(map.version());
  o.save(std::string{map_floor_key}, floor_.SerializeAsString());
}

// --- splits --------------------------------------------------------------------------------------

const reconciler::holding* reconciler::source_of(const holding& child) const {
  if (!child.saved.from_parent())
    return nullptr;
  const auto parent = holdings_.find(group_id{child.row->parent()});
  return parent != holdings_.end() && parent->second.row ? &parent->second : nullptr;
}

bool reconciler::is_abandoned(const holding& child) const {
  if (child.launched || cluster_.map->find(group_id{child.row->group()}))
    return false;
  const auto* parent = source_of(child);
  return parent == nullptr || (has_sealed(parent->progress) && !is_sealed_for(parent->progress, *child.row));
}

bool reconciler::awaits_seal(const holding& child) const {
  const auto* parent = source_of(child);
  return parent != nullptr && !is_sealed_for(parent->progress, *child.row) &&
         !(cluster_.record &&
           must_copy_child(*child.row, *parent->row, setup_.self, *cluster_.record, health_));
}

void reconciler::launch_replicas(out& o) {
  for (auto& [group, held] : holdings_) {
    if (!held.row || held.launched || awaits_seal(held))
      continue;
    held.launched = true;
    decide_pause(held);
    run_replica(held, o);
  }
}

bool reconciler::is_superseded(const holding& held) const {
  if (!held.row || !is_parent(*held.row) || held.row->lost() || !map_is_current() ||
      held.saved.history() != cluster_.map->history() || (held.launched && !held.progress))
    return false;
  const auto executed_epoch = [&](group_id group) {
    const auto known = holdings_.find(group);
    return known != holdings_.end() && known->second.progress ? known->second.progress->epoch : epoch_id{};
  };
  return cluster_.map->is_succeeded(*held.row) &&
         !lacks_descendant(*held.row, setup_.self, *cluster_.map, executed_epoch);
}

void reconciler::erase_superseded_parents(out& o) {
  auto next = time_point::max();
  for (auto& [group, held] : holdings_) {
    if (!is_superseded(held)) {
      held.superseded_since.reset();
      continue;
    }
    held.superseded_since = held.superseded_since.value_or(o.now());
    if (setup_.disk.level < disk_level::low || (held.progress && held.progress->serves_backup))
      continue;
    // Above the reserve it first answers repeated requests, as in any split.
    if (const auto due = *held.superseded_since + setup_.keep_parents_for;
        setup_.disk.level < disk_level::full && o.now() < due) {
      next = std::min(next, due);
      continue;
    }
    const auto set_aside = !has_sealed(held.progress) && has_replaced_descendant(*held.row, *cluster_.map);
    // Its last epoch never closes, so this node must not vote in it again.
    erase_replica(group, held, set_aside, held.row->stable_epoch() + 1, o);
    held.erased_early = true;
  }
  if (next != time_point::max())
    o.set_timer(parents_due, next - o.now());
}

bool reconciler::has_room_to_split(const holding& held) const {
  return has_room_for_split(held.progress->members, group_id{held.row->group()}, health_.nodes,
                            health_.reports);
}

bool reconciler::is_ready_to_seal(const holding& held) const {
  if (!held.progress || !is_parent(*held.row) || held.row->dropping() || held.row->lost() ||
      !is_stable(*held.row) || held.pause.paused())
    return false;
  const auto& progress = *held.progress;
  if (!progress.member || !progress.prepared || progress.ended || progress.plan != held.row->plan() ||
      progress.state == replica_state::quarantined || progress.state == replica_state::stopped ||
      !has_room_to_split(held))
    return false;
  const auto unreachable = unreachable_holders(*held.row);
  const auto reachable =
      std::ranges::count_if(progress.members, [&](node_id node) { return !unreachable.contains(node); });
  return majority{progress.members.size()}.reached(static_cast<std::size_t>(reachable));
}

bool reconciler::is_being_cloned(const holding& held) const {
  if (!has_sealed(held.progress))
    return false;
  const auto is_starting = [&](std::uint32_t group) {
    const auto child = holdings_.find(group_id{group});
    return child != holdings_.end() && child->second.launched && !child->second.progress;
  };
  return is_starting(held.progress->first_child.value) || is_starting(held.progress->first_child.value + 1);
}

void reconciler::grant_seals() {
  std::vector<holding*> waiting;
  std::size_t taken = 0;
  for (auto& [group, held] : holdings_) {
    const auto is_ready = is_ready_to_seal(held);
    held.may_seal = held.may_seal && is_ready;
    // Another member may have proposed the seal, and the clone costs the same then.
    if (held.may_seal || is_being_cloned(held))
      ++taken;
    else if (is_ready)
      waiting.push_back(&held);
  }
  // In the order of the groups, so that the members of a parent mostly give it a turn at the same time.
  for (auto* held : waiting)
    held->may_seal = taken++ < seals_max;
}

// --- disk space ----------------------------------------------------------------------------------

bool reconciler::decide_pause(holding& held) const {
  return held.pause.update(
      {setup_.self, *held.row, held.progress ? &*held.progress : nullptr, health_, setup_.disk});
}

void reconciler::run_replica(const holding& held, out& o) const {
  const auto* parent = source_of(held);
  o.send(setup_.self, start_shard{held.row, epoch_id{held.saved.retired_below()}, held.pause.paused(),
                                  parent != nullptr && is_sealed_for(parent->progress, *held.row)});
}

void reconciler::update_pauses(out& o) {
  std::set<group_id> paused;
  for (auto& [group, held] : holdings_) {
    if (held.launched && decide_pause(held)) {
      if (held.pause.paused())
        o.note(severity::warning, "pausing the replica of " + replica_label(*held.row) +
                                      ": the disk is below its reserve (cluster.limits.disk-reserve)");
      else
        o.note(severity::info, "resuming the replica of " + replica_label(*held.row));
      run_replica(held, o);
    }
    if (held.pause.paused() || held.erased_early)
      paused.insert(paused.end(), group);
  }
  if (paused == paused_)
    return;
  paused_ = std::move(paused);
  publish_view(o);
}

// --- what the other roles are told ---------------------------------------------------------------

std::set<node_id> reconciler::unreachable_holders(const shards::Shard& row) const {
  std::set<node_id> nodes;
  for (const auto& holder : row.holders())
    if (const auto health = health_.nodes.find(node_id{holder.id()});
        health != health_.nodes.end() && health->first != setup_.self &&
        (!health->second.reachable || is_stopped(health_.reports, health->first, group_id{row.group()})))
      nodes.insert(health->first);
  return nodes;
}

std::size_t reconciler::grant_copies() {
  std::vector<holding*> repairs;
  std::vector<holding*> moves;
  std::size_t granted = 0;
  for (auto& [group, held] : holdings_) {
    if (!held.progress || !held.progress->copying || held.pause.paused()) {
      held.may_copy = false;
      continue;
    }
    const auto unreachable = unreachable_holders(*held.row);
    // A replica without a source would only keep the others waiting.
    if (unreachable.size() + 1 >= static_cast<std::size_t>(held.row->holders_size()))
      held.may_copy = false;
    else if (held.may_copy)
      ++granted;
    else
      (unreachable.empty() ? moves : repairs).push_back(&held);
  }
  for (const auto* waiting : {&repairs, &moves})
    for (auto* held : *waiting)
      if (granted < copies_max) {
        held->may_copy = true;
        ++granted;
      }
  return granted;
}

void reconciler::update_replicas(out& o) {
  erase_superseded_parents(o);
  launch_replicas(o);
  update_pauses(o);
  grant_seals();
  const auto share = setup_.move_bytes / std::max<std::size_t>(grant_copies(), 1);
  for (auto& [group, held] : holdings_) {
    if (!held.progress)
      continue;
    shard_assignment now{held.row,
                         unreachable_holders(*held.row),
                         held.may_copy ? share : 0,
                         held.pause.paused(),
                         held.may_seal,
                         !held.progress->pruning || has_room_to_split(held)};
    if (held.told == now)
      continue;
    held.told = now;
    o.send(aim{group}, setup_.self, std::move(now));
  }
  publish_replicas(o);
}

void reconciler::publish_replicas(out& o) {
  own_replicas now;
  for (const auto& [group, held] : holdings_) {
    // The parent's other replicas must not wait for this one.
    if (held.erased_early)
      now.replicas[group].state = replica_state::stopped;
    if (!held.row)
      continue;
    auto& report = now.replicas[group];
    if (!held.progress) {
      // A replica that is opening for too long counts as stopped, but a child may wait for any time.
      if (held.launched)
        now.opening.insert(group);
      continue;
    }
    report = {held.progress->state, held.progress->epoch, {}, held.progress->load};
    report.serves_backup = held.progress->serves_backup;
    report.lacks_seal = is_parent(*held.row) && !has_sealed(held.progress);
    if (const auto size = setup_.disk.store_bytes.find(group); size != setup_.disk.store_bytes.end())
      report.load.bytes = size->second;
    if (held.pause.paused()) {
      report.state = replica_state::stopped;
      report.load.writes_per_second = 0;
    }
    if (report.epoch.value > held.row->stable_epoch())
      report.members = held.progress->members;
  }
  if (now == published_)
    return;
  published_ = now;
  o.send_now(setup_.self, std::move(now));  // it only informs beliefs
}

void reconciler::update_peers(out& o) {
  std::set<node_id> peers;
  for (const auto& [group, held] : holdings_)
    if (held.row)
      for (const auto& holder : held.row->holders())
        peers.emplace(holder.id());
  peers.erase(setup_.self);
  if (peers == peers_)
    return;
  peers_ = peers;
  o.send_now(setup_.self, shard_peers{std::move(peers)});  // heartbeats reveal nothing
}

void reconciler::publish_view(out& o) const {
  if (!cluster_.map)
    return;
  const auto view = std::make_shared<const shard_view>(
      shard_view{cluster_.map, cluster_.record, cluster_.rules, health_.nodes, health_.majority,
                 cluster_.moved, health_.reports, paused_});
  // send_now: group 0 has executed all of this, so a majority has it on disk.
  o.send_now(setup_.self, node_view{view});
  o.send_now(setup_.self, service_view{view});
  o.send_now(setup_.self, router_view{view});
  o.send_now(setup_.self, planner_view{view});
  o.send_now(setup_.self, coordinator_view{view});
}

// --- reports -------------------------------------------------------------------------------------

std::optional<shards::Report> reconciler::claim_of(const holding& held) const {
  if (!held.progress || !map_is_current())
    return std::nullopt;
  const auto is_foreign = held.saved.history() != cluster_.map->history();
  return due_claim(*held.row, *held.progress, is_foreign, cluster_);
}

std::optional<shards::Report> reconciler::report_of(const holding& held) const {
  if (auto claim = claim_of(held))
    return claim;
  if (!held.progress || !cluster_.map || held.saved.history() != cluster_.map->history())
    return std::nullopt;
  return due_report(*held.row, *held.progress, *cluster_.map);
}

void reconciler::report(std::optional<group_id> only, out& o) {
  shard_reports due;
  for (const auto& [group, held] : holdings_)
    if (only.value_or(group) == group)
      if (auto one = report_of(held))
        *due.reports.add_list() = std::move(*one);
  if (due.reports.list().empty())
    return;
  o.send_now(setup_.self, std::move(due));  // the shard's majority has all of it on disk
  if (!std::exchange(reporting_, true))
    o.set_timer(report_again, report_interval);
}

void reconciler::verify() const {
  const auto who = [&] { return "reconciler " + text(setup_.self) + ": "; };
  std::size_t copies = 0;
  for (const auto& entry : holdings_) {
    const auto& held = entry.second;
    ENSURE((held.row != nullptr) == (held.saved.phase() == shards::Assignment::RUNNING),
           who() + "a running replica has no row, or a tombstone has one");
    ENSURE(held.launched ? held.row != nullptr : !held.progress && !held.may_copy && !held.may_seal,
           who() + "an erased replica or a waiting child is in use");
    ENSURE(!held.row || held.launched || source_of(held) != nullptr,
           who() + "a replica waits without a parent");
    ENSURE(!held.row || is_holder(*held.row, setup_.self), who() + "an assignment is for other nodes");
    ENSURE(!held.row || held.saved.history() != floor_.history() || held.row->version() <= floor_.version(),
           who() + "an assignment is newer than the saved version of the map");
    ENSURE(!held.pause.paused() || held.row, who() + "an erased replica is paused");
    copies += held.may_copy ? 1 : 0;
  }
  ENSURE(copies <= copies_max, who() + "too many replicas copy at once");
}

}  // namespace quorate
