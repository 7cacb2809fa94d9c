// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/cluster_page.hpp"

#include "actors/members.hpp"
#include "actors/wording.hpp"
#include "runtime/observe/hexadecimal.hpp"
#include "runtime/observe/round_trip_matrix.hpp"
#include "runtime/observe/shard_pages.hpp"
#include "runtime/observe/snapshot_figures.hpp"
#include "runtime/shards/capacity_status.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>

namespace quorate {

namespace {

void add_round_trips(nlohmann::ordered_json& entry, node_id node, node_id self,
                     const status_board::contents& board) {
  const auto row = round_trips_of(node, self, board);
  if (!row)
    return;
  const auto in_ms = [](duration time) {
    return static_cast<double>(std::chrono::ceil<std::chrono::microseconds>(time).count()) / 1'000;
  };
  auto round_trips = nlohmann::ordered_json::object();
  for (const auto& [other, time] : row->to)
    round_trips[name_of(other, board.members)] = in_ms(time);
  entry["round_trips_ms"] = std::move(round_trips);
  if (row->quorum)
    entry["quorum_round_trip_ms"] = in_ms(*row->quorum);
}

void add_lag(nlohmann::ordered_json& entry, const lag_status& status) {
  entry["lag_ms"] = status.lag / std::chrono::milliseconds{1};
  entry["pace"] = to_string(status.pace);
}

void add_draining(nlohmann::ordered_json& entry, node_id node, const page_facts& facts) {
  if (facts.shards.view && facts.shards.view->map->is_draining(node))
    entry["draining"] = true;
}

nlohmann::ordered_json member_entry(const member& m, const page_facts& facts,
                                    const status_board::contents& board, std::uint64_t all_taken) {
  nlohmann::ordered_json entry;
  entry["name"] = m.name;
  entry["disk"] = hexadecimal(m.disk.value);
  // Members publish their addresses in the epoch record after they start.
  if (const auto* record = board.replica.epoch.get())
    for (const auto& published : record->members())
      if (published.id() == m.id.value) {
        entry["http"] = published.http();
        if (!published.etcd().empty())
          entry["etcd"] = published.etcd();
        entry["zone"] = published.zone();
        entry["holds_shards"] = published.holds_shards();
      }
  if (const auto found = board.balancer.of.find(m.id); found != board.balancer.of.end()) {
    const auto& a = found->second;
    auto& commands = entry["commands"];
    commands["share"] = all_taken > 0 ? static_cast<double>(a.taken) / static_cast<double>(all_taken) : 0.0;
    commands["taken"] = a.taken;
    commands["outstanding"] = a.outstanding;
    commands["latency_ms"] = std::chrono::duration<double, std::milli>(a.latency).count();
    commands["failed"] = a.failed;
    commands["failing"] = a.failures;
    commands["pickable"] = a.pickable;
  }
  add_draining(entry, m.id, facts);
  add_round_trips(entry, m.id, facts.self, board);
  if (m.id == facts.self) {
    entry["self"] = true;
    entry["reachable"] = true;
    entry["applied"] = board.replica.next;
    add_lag(entry, board.replica.lag);
    entry["room"] = to_string(board.peers.disk);
    return entry;
  }
  const auto peer = board.peers.peers.find(m.id);
  entry["reachable"] = peer != board.peers.peers.end() && peer->second.reachable;
  if (peer != board.peers.peers.end() && !peer->second.reachable) {
    entry["heard_by"] = nlohmann::ordered_json::array();
    for (const auto other : peer->second.heard_by)
      for (const auto& known : board.members)
        if (known.id == other)
          entry["heard_by"].push_back(known.name);
  }
  entry["connected"] =
      std::find(facts.connected.begin(), facts.connected.end(), m.id) != facts.connected.end();
  if (peer != board.peers.peers.end()) {
    entry["silent_ms"] = std::chrono::duration_cast<std::chrono::milliseconds>(peer->second.silence).count();
    entry["phi"] = std::min(peer->second.phi, 1000.0);
    entry["room"] = to_string(peer->second.disk);
  }
  const auto applied = board.replica.others.find(m.id);
  entry["applied"] = applied == board.replica.others.end() ? 0 : applied->second;
  if (board.replica.lag_of_others.contains(m.id))
    add_lag(entry, board.replica.lag_of_others.at(m.id));
  entry["quarantined"] = board.replica.not_served_by.contains(m.id);
  if (const auto link = facts.links.find(m.id); link != facts.links.end()) {
    entry["bytes_in_flight"] = link->second.in_flight;
    entry["messages_dropped"] = link->second.dropped;
  }
  return entry;
}

nlohmann::ordered_json observer_entry(const wire::Observer& observer, const page_facts& facts,
                                      const status_board::contents& board) {
  const auto& node = observer.node();
  nlohmann::ordered_json entry{
      {"name", node.name()},
      {"disk", hexadecimal(node.disk())},
      {"http", node.http()},
      {"zone", node.zone()},
      {"holds_shards", node.holds_shards()},
      {"purpose",
       std::array{"joining", "permanent", "standby"}[static_cast<std::size_t>(observer.purpose()) % 3]}};
  if (!node.etcd().empty())
    entry["etcd"] = node.etcd();
  add_draining(entry, node_id{node.id()}, facts);
  if (const auto peer = board.peers.peers.find(node_id{node.id()}); peer != board.peers.peers.end()) {
    entry["reachable"] = peer->second.reachable;
    entry["silent_ms"] = std::chrono::floor<std::chrono::milliseconds>(peer->second.silence).count();
    entry["room"] = to_string(peer->second.disk);
  }
  if (const auto& view = facts.shards.view)
    if (const auto known = view->health.find(node_id{node.id()}); known != view->health.end())
      entry["reachable"] = known->second.reachable;
  return entry;
}

nlohmann::ordered_json history_entry(const history_facts& history) {
  nlohmann::ordered_json entry{{"id", hexadecimal(history.id)},
                               {"bootstrap", hexadecimal(history.bootstrap)},
                               {"begun_ms", history.begun_ms},
                               {"automatic", history.is_automatic},
                               {"index", history.index}};
  if (history.keys)
    entry["keys"] = *history.keys;
  for (const auto& [node, id] : history.others)
    entry["others"].push_back({{"node", node}, {"id", hexadecimal(id)}});
  if (!history.set_aside.empty())
    entry["set_aside"] = history.set_aside;
  return entry;
}

void add_journal_damage(nlohmann::ordered_json& storage, const page_facts& facts) {
  const auto found = facts.damage ? facts.damage->get() : damage_board::contents{};
  if (!found.journal_damage.empty())
    storage["journal_damage"] = found.journal_damage;
  if (!found.journal_obstacle.empty())
    storage["journal_obstacle"] = found.journal_obstacle;
  if (found.journal_repairs > 0)
    storage["journal_repairs"] = found.journal_repairs;
}

void add_recovery_status(nlohmann::ordered_json& page, const page_facts& facts,
                         const replica_stats& replica) {
  if (facts.history)
    page["history"] = history_entry(*facts.history);
  if (facts.recovered_index)
    page["recovered_index"] = *facts.recovered_index;
  if (!replica.new_disks.empty())
    page["new_disks"] = replica.new_disks;
  if (!facts.scale_down_blocked.empty())
    page["scale_down_blocked"] = facts.scale_down_blocked;
  if (!replica.invited.empty())
    page["invited"] = replica.invited;
  if (const auto& next = facts.next_level; next.level != 0 && next.wait_s)
    page["next_level"] = {{"level", next.level}, {"in_s", *next.wait_s}};
  else if (next.level != 0)
    page["next_level"] = {{"level", next.level}, {"held_by", next.obstacle}};
  if (replica.backup_ms == 0)
    return;
  const auto system_ms = static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() /
                                                    std::chrono::milliseconds{1});
  const auto now_ms = facts.calendar_ms != 0 ? facts.calendar_ms : system_ms;
  // The time is from another node's clock, which may be ahead.
  page["backup"] = {{"saved_ms", replica.backup_ms},
                    {"age_s", (now_ms - std::min(now_ms, replica.backup_ms)) / 1'000},
                    {"bytes", replica.backup_bytes}};
}

std::string members_in(const wire::Epoch& record) {
  std::vector<std::string> names;
  for (const auto& m : record.members())
    names.push_back(m.name() + (m.http().empty() ? "" : " (" + m.http() + ")"));
  return listed(names);
}

std::string remedy_if_replaced(const wire::Epoch& record, node_id self) {
  const auto own = std::ranges::find(record.former(), self.value, &wire::Member::id);
  if (own == record.former().end() ||
      std::ranges::count(record.members(), own->name(), &wire::Member::name) == 0)
    return {};
  return ". That " + own->name() +
         " has another disk. To take its place, stop it and restart this node: with "
         "cluster.replace_empty as it is, and otherwise on an empty directory, followed by quorate member "
         "replace";
}

void add_changes(nlohmann::ordered_json& page, const replica_stats& replica) {
  page["changes"] = replica.changes;
  for (const auto& [node, step] : replica.change_steps)
    page["change_steps"].push_back({{"node", node}, {"step", step}});
}

}  // namespace

bool is_joining(const wire::Epoch& record, node_id node) {
  return node.value >= record.next_node() || std::ranges::any_of(record.observers(), [&](const auto& one) {
           return one.node().id() == node.value && one.purpose() == wire::Observer::JOINING;
         });
}

std::string cluster_page(const page_facts& facts, const status_board::contents& board) {
  nlohmann::ordered_json page;
  page["name"] = facts.cluster;
  page["node"] = facts.name;
  page["mode"] = facts.mode;
  page["disk"] = hexadecimal(facts.disk.value);
  page["boot"] = facts.boot.value;
  page["founded"] = board.founded;
  if (!board.founded) {
    page["reason"] = board.reason;
    page["restoring"] = board.restoring;
  }
  page["empty"] = facts.empty && !board.founded;
  page["fenced"] = board.fenced;
  if (facts.is_loading)
    page["loading"] = true;
  if (!board.loading_peer.empty())
    page["loading_peer"] = board.loading_peer;
  if (facts.has_wrong_clock)
    page["wrong_clock"] = {{"offset_s", facts.clock_offset / std::chrono::seconds{1}},
                           {"corrected", facts.has_agreed_clock}};
  page["lineage"] = hexadecimal(facts.lineage);
  add_recovery_status(page, facts, board.replica);
  page["protocol"] = board.founded ? board.protocol : facts.protocol;
  const auto* record = board.replica.epoch.get();
  page["epoch"] = record == nullptr ? 0 : record->number();
  page["balancer"] = board.balancer.policy.empty() ? facts.balancer : board.balancer.policy;
  page["balancer_options"] = nlohmann::ordered_json::object();
  for (const auto& [name, value] : board.balancer.options)
    page["balancer_options"][name] = value;
  page["sync"] = facts.sync;
  auto& moved = page["catching_up"];
  moved["from"] = "";
  if (board.sync.source != node_id{})
    moved["from"] = name_of(board.sync.source, board.members);
  moved["received_bytes"] = board.sync.received_bytes;
  moved["sent_bytes"] = board.sync.sent_bytes;
  moved["wrong_parts"] = board.sync.wrong_parts;
  moved["serves"] = board.sync.served;
  add_snapshot_json(moved, board.sync.snapshot);
  page["machine"] = facts.machine;
  page["majority"] = board.founded && board.peers.majority;
  std::uint64_t all_taken = 0;
  for (const auto& [node, a] : board.balancer.of)
    all_taken += a.taken;
  page["members"] = nlohmann::ordered_json::array();
  for (const auto& m : board.members)
    page["members"].push_back(member_entry(m, facts, board, all_taken));
  page["peers"] = nlohmann::ordered_json::array();
  if (!facts.peer_address.empty())
    page["peers"].push_back(facts.peer_address);
  for (const auto& m : board.members)
    if (m.id != facts.self && !m.address.empty())
      page["peers"].push_back(m.address);
  if (record != nullptr) {
    page["level"] = record->level();
    page["observers"] = nlohmann::ordered_json::array();
    for (const auto& o : record->observers())
      page["observers"].push_back(observer_entry(o, facts, board));
    add_changes(page, board.replica);
    page["member"] = board.replica.member;
    if (!board.replica.member)
      page["safe_to_stop"] = board.replica.closed >= record->number() && !is_joining(*record, facts.self);
  }
  if (board.fenced && facts.shards.view)
    for (const auto& [id, node] : nodes_in(*facts.shards.view->record))
      page["last_known"].push_back({{"name", node->name()}, {"http", node->http()}});
  page["shards"] = local_shards_json(facts.shards);
  for (const auto& [group, failed] : facts.shards.store_failures)
    page["shard_failures"].push_back(
        {{"keyspace", failed.keyspace}, {"shard", failed.shard}, {"why", failed.why}});
  if (!facts.shards.replicas.empty())
    page["safe_to_stop"] = false;
  if (const auto& view = facts.shards.view) {
    const capacity_status capacity{*view};
    const auto room = capacity.room_of(facts.self);
    auto& entry = page["shard_capacity"];
    entry["replicas_max"] = *room.replicas_max;
    if (room.free_bytes)
      entry["free_bytes"] = *room.free_bytes;
    if (const auto why = capacity.why_node_is_limited(facts.self); !why.empty()) {
      entry["why"] = why;
      entry["lacks_open_files"] = capacity.lacks_open_files(facts.self);
    }
  }
  auto& log = page["log"];
  log["applied"] = board.replica.next;
  log["durable"] = board.replica.durable;
  log["first"] = board.replica.log_first;
  log["state_hash"] = hexadecimal(board.replica.state_hash);
  log["sessions"] = board.replica.sessions;
  log["thrown"] = board.replica.thrown;
  log["stalled_s"] = board.replica.stalled_for.count();
  add_lag(log, board.replica.lag);
  log["queue_delay_ms"] = board.replica.lag.queue_delay / std::chrono::milliseconds{1};
  log["divergences"] = board.replica.divergences;
  log["quarantined"] = !board.replica.quarantine.empty();
  auto& disk = page["storage"];
  disk["journal_batches"] = facts.journal_batches;
  disk["journal_bytes"] = facts.journal_bytes;
  disk["state_bytes"] = facts.state_bytes;
  disk["free_bytes"] = facts.room.free;
  disk["reserve_bytes"] = facts.room.reserve;
  if (facts.replicas_set_aside > 0)
    disk["replicas_set_aside"] = facts.replicas_set_aside;
  add_journal_damage(disk, facts);
  disk["takes_writes"] = board.peers.takes_writes;
  auto& clients = page["clients"];
  clients["connections"] = facts.http.connections;
  clients["in_flight"] = facts.http.in_flight;
  clients["requests"] = facts.http.requests;
  clients["refused"] = facts.http.refused;
  clients["waiting_commands"] = board.replica.waiting;
  return page.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

health_state health_of(const status_board::contents& board, node_id self) {
  if (board.fenced)
    return {false, board.reason, errc::not_founded};
  if (!board.founded)
    return {false, "this node has not joined a cluster yet: " + board.reason, errc::not_founded};
  if (!board.replica.quarantine.empty())
    return {false, board.replica.quarantine, errc::state_differs};
  if (const auto* record = board.replica.epoch.get();
      record != nullptr && !board.replica.member &&
      std::ranges::none_of(record->observers(), [&](const auto& o) { return o.node().id() == self.value; }))
    return {false,
            "this node is no longer a member; members are " + members_in(*record) +
                remedy_if_replaced(*record, self),
            errc::moved};
  if (board.peers.majority && !board.peers.takes_writes) {
    std::string full;
    for (const auto& m : board.members)
      if (const auto p = board.peers.peers.find(m.id);
          (p == board.peers.peers.end() ? board.peers.disk : p->second.disk) >= disk_level::full)
        full += (full.empty() ? "" : ", ") + m.name;
    return {false, "writes are rejected: free disk space is below the reserve on too many members: " + full,
            errc::disk_full};
  }
  if (board.peers.majority)
    return {true, {}};
  std::string silent;
  for (const auto& m : board.members)
    if (const auto p = board.peers.peers.find(m.id); p != board.peers.peers.end() && !p->second.reachable)
      silent += (silent.empty() ? "" : ", ") + m.name;
  return {false, "this node cannot reach a majority of the members; unreachable: " + silent, errc::no_quorum,
          board.peers.awaits_members || board.peers.peers.empty()};
}

}  // namespace quorate
