// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/shard_convergence.hpp"

#include "actors/machine_wrapper.hpp"
#include "runtime/shards/parent_retention.hpp"
#include "runtime/state/machine_view.hpp"

#include <algorithm>

namespace quorate::testing {

namespace {

constexpr duration convergence_poll = 50ms;

std::string shard_label(const shards::Shard& row) {
  return "g" + std::to_string(row.group()) + " (shard " + std::to_string(row.shard()) + " of " +
         row.keyspace() + ")";
}

template <class Members>
std::set<std::uint32_t> id_set(const Members& members) {
  std::set<std::uint32_t> ids;
  for (const auto& m : members)
    ids.insert(m.id());
  return ids;
}

bool has_foreign_rows(const shard_checks::shard& child, const store_view& state) {
  machine_wrapper machine{child.work->make_machine()()};
  machine.set_shard(child.row->keyspace(), child.row->shard());
  machine.run_in_shard(child.row->shards());
  return machine.needs_pruning(machine_view{state});
}

/// The position of the newest row of the machine's events.
std::optional<std::uint64_t> last_event(const state_machine& machine, const store_view& state) {
  std::optional<std::uint64_t> last;
  for (const auto& rows : machine.events())
    machine_view{state}.scan(rows.prefix, end_of_prefix(rows.prefix),
                             [&](std::string_view key, std::string_view) {
                               last = byte_reader{key.substr(rows.prefix.size())}.big<std::uint64_t>();
                               return true;
                             });
  return last;
}

}  // namespace

void shard_convergence::fail(std::string_view check, const std::string& why) {
  if (!why.empty() && !around_.without.contains(check))
    around_.result.fail(check, why);
}

std::string shard_convergence::await(const std::function<std::string()>& problem) {
  const auto deadline = around_.events.now() + around_.plan.converge_within;
  auto left = problem();
  while (!left.empty() && !around_.result.failed() && around_.events.now() < deadline) {
    run_for_(convergence_poll);
    left = problem();
  }
  return left;
}

std::vector<std::size_t> shard_convergence::live_nodes() const {
  std::vector<std::size_t> live;
  for (std::size_t i = 0; i < cluster_.size(); ++i)
    if (const auto& n = cluster_.node(i);
        n.alive() && find_disk(around_.shards->cluster_record(), n.disk().id()))
      live.push_back(i);
  return live;
}

std::vector<const sim_node*> shard_convergence::live_members(const shard_checks::shard& shard) const {
  std::vector<const sim_node*> members;
  for (std::size_t i = 0; i < cluster_.size() && !shard.removed; ++i)
    if (const auto& n = cluster_.node(i); n.alive() && find_disk(shard.placement->record(), n.disk().id()))
      members.push_back(&n);
  return members;
}

std::vector<node_outcome> shard_convergence::replicas(group_id group) const {
  std::vector<node_outcome> stores;
  for (const auto* n : live_members(around_.shards->shards().at(group)))
    if (const auto held = n->disk().shards().find(group); held != n->disk().shards().end())
      stores.push_back({n->id(), false, &held->second});
  return stores;
}

// --- placement -----------------------------------------------------------------------------------

void shard_convergence::await_placement() {
  fail("moves", await([this] { return misplaced(); }));
}

std::string shard_convergence::misplaced() const {
  if (auto task = cluster_.unfinished_task(); !task.empty())
    return task;
  if (!around_.shards->all_created())
    return "a keyspace of the spec was never created";
  for (const auto& [group, shard] : around_.shards->shards())
    if (auto why = shard.removed ? std::string{} : unfinished(group, shard); !why.empty())
      return shard_label(*shard.row) + " " + why;
  for (const auto& [name, keyspace] : around_.shards->map()->keyspaces())
    if (keyspace.settings.split_to() != 0)
      return "the split of " + name + " is still pending";
  for (const auto i : live_nodes())
    if (auto why = wrong_on_disk(cluster_.node(i)); !why.empty())
      return quorate::text(cluster_.node(i).id()) + " " + why;
  return {};
}

bool shard_convergence::is_kept_for_dead_node(const shards::Shard& parent) const {
  const auto live = live_nodes();
  return std::ranges::any_of(parent.holders(), [&](const wire::Member& holder) {
    const node_id node{holder.id()};
    return is_in_record(around_.shards->cluster_record(), node) &&
           std::ranges::none_of(live, [&](std::size_t i) { return cluster_.node(i).id() == node; }) &&
           lacks_descendant(parent, node, *around_.shards->map(), [](group_id) { return epoch_id{}; });
  });
}

std::string shard_convergence::unfinished(group_id group, const shard_checks::shard& shard) const {
  const auto& row = *shard.row;
  const auto& record = shard.placement->record();
  if (row.dropping())
    return record.ended() ? "has ended, but its row remains" : "is being dropped, but has not ended";
  if (shard.succeeded && is_kept_for_dead_node(row))
    return {};
  if (is_parent(row))
    return shard.succeeded ? "is succeeded, but its row remains"
           : shard.sealed  ? "is sealed, but not succeeded"
                           : "is a parent, but not sealed";
  if (row.split_step() != 0 || record.split().prepared())
    return "is still to split, or prepared for that";
  if (row.pruning())
    return "has not reported the end of its pruning";
  if (record.plan() != row.plan())
    return "is at plan " + std::to_string(record.plan()) + " instead of " + std::to_string(row.plan());
  if (!is_stable(row))
    return "has finished its plan, but the map does not show it";
  if (row.upload() != 0)
    return "is still being restored";
  if (id_set(record.members()) != id_set(row.target()) || id_set(row.holders()) != id_set(row.target()) ||
      record.protocol() != row.protocol())
    return "is stable, but its members, holders or protocol differ from the plan";
  std::set<std::optional<log_index>> indices;
  for (const auto* n : live_members(shard)) {
    const auto held = n->disk().shards().find(group);
    if (held == n->disk().shards().end() || n->oldest_epoch(group) != epoch_id{record.number()})
      return "does not run just the newest epoch on " + quorate::text(n->id());
    if (shard.parent != nullptr && has_foreign_rows(shard, held->second))
      return "still has foreign rows on " + quorate::text(n->id());
    indices.insert(held->second.index());
  }
  return indices.size() > 1 ? "has members at different indices" : "";
}

std::string shard_convergence::wrong_on_disk(const sim_node& n) const {
  if (!n.knows_keyspaces())
    return "has not learned the shard map";
  const auto must_go = [&](group_id group) {
    const auto row = around_.shards->map()->find(group);
    return group != group_id{0} && (!row || !is_holder(*row, n.id()));
  };
  for (const auto& [group, state] : n.disk().shards())
    if (must_go(group))
      return "still has the store of g" + std::to_string(group.value);
  std::string why;
  static_cast<void>(n.disk().journal().scan("", "", [&](journal_row&& row) {
    if (const auto group = group_of_key(row.key); must_go(group))
      why = "still has journal rows of g" + std::to_string(group.value);
    return why.empty();
  }));
  return why;
}

// --- service -------------------------------------------------------------------------------------

void shard_convergence::probe() {
  for (const auto read : {false, true})
    for (const auto& keyspace : around_.plan.keyspaces)
      for (std::uint32_t shard = 0; shard < load_.shards_of(keyspace); ++shard)
        if (around_.shards->map()->find(keyspace.name) != nullptr)
          probe_shard(keyspace, shard, read);
  for (const auto& one : cluster_.subscribers())
    one->keep_stream();
  fail("feed", await([this] { return stream_behind(); }));
}

void shard_convergence::probe_shard(const keyspace_spec& keyspace, std::uint32_t shard, bool read) {
  // A sleeping shard notices a dead member or leader only when it wakes.
  const auto timeout = around_.plan.answer_within + 2s;
  auto nodes = live_nodes();
  // The first write in an evicted session has an unknown outcome, and the first barrier after a node's death may take longer
  // than a scenario's short `rules_valid_for`. So each node gets a second try.
  for (const auto last_try : {false, true}) {
    std::erase_if(nodes, [&](std::size_t i) {
      auto call = load_.probe(keyspace, shard, read, prng_, cluster_.operations().list().size());
      if (call && !cluster_.client_of(i).probe(*call, timeout))
        fail("termination", quorate::text(cluster_.node(i).id()) + " takes no keyspace requests at the end");
      return !call;
    });
    const auto busy = [&](std::size_t i) { return !cluster_.client_of(i).idle(); };
    for (const auto deadline = around_.events.now() + 2 * timeout;
         !around_.result.failed() && std::ranges::any_of(nodes, busy) && around_.events.now() < deadline;)
      run_for_(2ms);
    if (around_.result.failed())
      return;
    std::erase_if(nodes, [&](std::size_t i) {
      const auto& op = cluster_.operations()[cluster_.client_of(i).last_probe()];
      const auto evicted = !read && op.code == errc::unknown_outcome;
      const auto rules_expired = around_.plan.users > 0 && op.code == errc::no_quorum;
      const auto again =
          !last_try && (evicted || rules_expired) && op.returned && *op.returned - op.invoked < timeout / 2;
      if (op.code != errc::ok && !again)
        fail("termination", "operation " + std::to_string(op.number) + " on " + quorate::text(op.at) +
                                " for shard " + std::to_string(shard) + " of " + keyspace.name +
                                " failed with " + std::string{to_string(op.code)} +
                                " after the faults were over: " + op.result);
      return !again;
    });
  }
}

std::string shard_convergence::stream_behind() const {
  for (const auto& one : cluster_.subscribers()) {
    const auto found = around_.shards->shards().find(one->group());
    if (found == around_.shards->shards().end())
      continue;
    const auto machine = found->second.work->make_machine()();
    for (const auto& replica : replicas(found->first))
      if (const auto last = last_event(*machine, *replica.state); last > one->position())
        return "a stream of " + shard_label(*found->second.row) + " never delivers the row at " +
               std::to_string(last.value_or(0));
  }
  return {};
}

void shard_convergence::await_idle_machines() {
  fail("idle", await([this] { return work_left(); }));
}

std::string shard_convergence::work_left() const {
  const auto calendar = simulated_calendar_start + around_.events.now();
  const auto left_in = [&](const workload& work, const std::vector<node_outcome>& stores) -> std::string {
    for (const auto& one : stores)
      if (auto left = one.wiped ? "" : work.work_left(machine_view{*one.state}, calendar); !left.empty())
        return " on " + quorate::text(one.node) + " still has " + left;
    return {};
  };
  // A parent that is kept for an absent member has left its work to its children.
  for (const auto& [group, shard] : around_.shards->shards())
    if (auto left = shard.row->first_child() != 0 ? "" : left_in(*shard.work, replicas(group)); !left.empty())
      return shard_label(*shard.row) + left;
  const auto left = left_in(load_.of_group_0(), cluster_.outcome().nodes);
  return left.empty() ? left : "group 0" + left;
}

// --- sleep ---------------------------------------------------------------------------------------

std::string shard_convergence::awake(bool allow_clocks) {
  std::string found;
  for (const auto& [group, shard] : around_.shards->shards()) {
    const auto machine = shard.work->make_machine()();
    for (const auto* n : live_members(shard)) {
      const auto held = n->disk().shards().find(group);
      if (shard.succeeded && held == n->disk().shards().end())
        continue;
      const auto waits =
          held != n->disk().shards().end() &&
          std::ranges::any_of(machine->clocks(machine_view{held->second}), &machine_clock::awaited);
      const auto where = shard_label(*shard.row) + " on " + quorate::text(n->id());
      if (n->asleep(group) && waits)
        fail("sleep", where + " sleeps while its machine waits for the clock");
      if (!n->asleep(group) && !(waits && allow_clocks))
        found = where + " stays awake without work";
    }
  }
  return found;
}

void shard_convergence::await_sleep() {
  if (around_.without.contains("sleep"))
    return await_placement();
  // A replica that the probes have woken needs a moment to tell its node.
  run_for_(convergence_poll);
  auto silent_since = around_.events.now();
  auto messages = cluster_.shard_messages();
  const auto left = await([&] {
    auto why = awake(false);
    if (std::exchange(messages, cluster_.shard_messages()) != cluster_.shard_messages() || !why.empty())
      silent_since = around_.events.now();
    if (why.empty() && around_.events.now() - silent_since < around_.plan.shards.idle_for)
      why = "sleeping shards keep sending messages";
    // The planner may have begun another move.
    return why.empty() ? misplaced() : why;
  });
  if (left.empty())
    return;
  fail("moves", misplaced());
  // A machine may wait for its clock for ever.
  const auto restless = awake(true);
  fail("sleep", !restless.empty() || !awake(false).empty() ? restless : left);
}

}  // namespace quorate::testing
