// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/report_exchange.hpp"

#include "runtime/members/reports.pb.h"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

bool needs_attention(const replica_report& replica) {
  return !replica.members.empty() || replica.state == replica_state::catching_up ||
         replica.state >= replica_state::quarantined;
}

void encode_replica(group_id group, const replica_report& replica, bool with_load, wire::ReplicaReport& out) {
  out.set_group(group.value);
  out.set_state(static_cast<std::uint32_t>(replica.state));
  out.set_epoch(replica.epoch.value);
  for (const auto node : replica.members)
    out.add_members(node.value);
  if (!with_load)
    return;
  out.set_bytes(replica.load.bytes);
  if (replica.load.keys)
    out.set_keys(*replica.load.keys);
  out.set_writes_per_second(replica.load.writes_per_second);
  out.set_busy_percent(replica.load.busy_percent);
  out.set_serves_backup(replica.serves_backup);
  out.set_lacks_seal(replica.lacks_seal);
}

void encode_whole_report(node_id node, const node_report& report, wire::NodeReports& all) {
  auto& out = *all.add_nodes();
  out.set_node(node.value);
  for (const auto& [group, replica] : report.replicas)
    encode_replica(group, replica, true, *out.add_replicas());
  if (report.room.free_bytes)
    out.set_free_bytes(*report.room.free_bytes);
  if (report.room.replicas_max)
    out.set_replicas_max(*report.room.replicas_max);
  if (report.room.excess_bytes)
    out.set_excess_bytes(*report.room.excess_bytes);
  out.set_cores(report.room.cores);
  out.set_lacks_hard_links(report.room.lacks_hard_links);
}

/// Adds at most `left` replicas, and returns how many.
std::size_t encode_partial_report(node_id node, const node_report& report, std::size_t left,
                                  wire::NodeReports& all) {
  wire::NodeReport out;
  out.set_node(node.value);
  out.set_partial(true);
  std::size_t added = 0;
  for (const auto& [group, replica] : report.replicas)
    if (added < left && needs_attention(replica)) {
      encode_replica(group, replica, false, *out.add_replicas());
      ++added;
    }
  // Any node may place a new keyspace.
  if (report.room.replicas_max && *report.room.replicas_max < limits::replicas_of_node_max)
    out.set_replicas_max(*report.room.replicas_max);
  if (added > 0 || out.has_replicas_max())
    *all.add_nodes() = std::move(out);
  return added;
}

node_report decode_report(const wire::NodeReport& in) {
  node_report out;
  out.partial = in.partial();
  if (in.has_free_bytes())
    out.room.free_bytes = in.free_bytes();
  if (in.has_replicas_max())
    out.room.replicas_max = in.replicas_max();
  if (in.has_excess_bytes())
    out.room.excess_bytes = in.excess_bytes();
  out.room.cores = in.cores();
  out.room.lacks_hard_links = in.lacks_hard_links();
  for (const auto& one : in.replicas()) {
    auto& replica = out.replicas[group_id{one.group()}];
    // A state of a later version must neither count as serving nor allow a restore.
    replica.state = one.state() <= static_cast<std::uint32_t>(replica_state::stopped)
                        ? static_cast<replica_state>(one.state())
                        : replica_state::catching_up;
    replica.epoch = epoch_id{one.epoch()};
    for (const auto id : one.members())
      replica.members.emplace_back(id);
    replica.load = {one.bytes(), one.has_keys() ? std::optional{one.keys()} : std::nullopt,
                    one.writes_per_second(), one.busy_percent()};
    replica.serves_backup = one.serves_backup();
    replica.lacks_seal = one.lacks_seal();
  }
  return out;
}

/// Whether the reports differ at most in their figures.
bool have_same_states(const node_report& a, const node_report& b) {
  return a.partial == b.partial && a.room.replicas_max == b.room.replicas_max &&
         a.room.excess_bytes.has_value() == b.room.excess_bytes.has_value() &&
         std::ranges::equal(a.replicas, b.replicas, [](const auto& x, const auto& y) {
           return x.first == y.first && x.second.state == y.second.state &&
                  x.second.epoch == y.second.epoch && x.second.members == y.second.members;
         });
}

}  // namespace

bool report_exchange::pending_change::take(time_point now) {
  if (!states && !(figures && now - taken_at >= figures_every))
    return false;
  *this = {false, false, now};
  return true;
}

void report_exchange::changed(bool states) {
  for (auto* consumer : {&for_peers_, &for_views_})
    (states ? consumer->states : consumer->figures) = true;
}

void report_exchange::replace_own(node_report report) {
  if (report == *own_)
    return;
  changed(!have_same_states(report, *own_));
  own_ = std::make_shared<const node_report>(std::move(report));
}

void report_exchange::set_own(const own_replicas& own, time_point now) {
  std::erase_if(opening_since_, [&](const auto& one) { return !own.opening.contains(one.first); });
  node_report report{own.replicas, own_->room};
  for (const auto group : own.opening)
    if (now - opening_since_.try_emplace(group, now).first->second >= opening_max)
      report.replicas[group].state = replica_state::stopped;
  replace_own(std::move(report));
}

void report_exchange::set_room(const node_room& room) {
  replace_own({own_->replicas, room});
}

void report_exchange::heard(node_id from, const wire::Heartbeat& msg) {
  auto& known = peers_[from];
  if (msg.boot() != known.boot) {
    known = {msg.boot(), 0, 0, 0, {}};
    // Until its report arrives, its replicas count as starting.
    if (msg.reports_version() != 0)
      known.reports[from] = std::make_shared<const node_report>();
    changed(true);
  }
  if (std::ranges::find(msg.reports_wanted(), self_.value) != msg.reports_wanted().end())
    known.sent = 0;
  known.announced = std::max(known.announced, msg.reports_version());
  wire::NodeReports all;
  if (msg.reports_version() <= known.received || msg.reports().empty() || !all.ParseFromString(msg.reports()))
    return;
  reports_by_node reports;
  for (const auto& one : all.nodes())
    reports[node_id{one.node()}] = std::make_shared<const node_report>(decode_report(one));
  changed(!std::ranges::equal(reports, known.reports, [](const auto& a, const auto& b) {
    return a.first == b.first && have_same_states(*a.second, *b.second);
  }));
  known.reports = std::move(reports);
  known.received = msg.reports_version();
}

const node_report* report_exchange::direct_report(node_id node) const {
  const auto known = peers_.find(node);
  if (known == peers_.end())
    return nullptr;
  const auto report = known->second.reports.find(node);
  return report == known->second.reports.end() ? nullptr : report->second.get();
}

void report_exchange::prepare(std::span<const member> relayed, bool large, time_point now) {
  if (!opening_since_.empty()) {
    own_replicas own{own_->replicas, {}};
    for (const auto& [group, since] : opening_since_)
      own.opening.insert(group);
    set_own(own, now);
  }
  if (!for_peers_.take(now))
    return;
  std::size_t replicas = 0;
  for (const auto& node : relayed)
    if (const auto* report = direct_report(node.id))
      replicas += report->replicas.size();
  wire::NodeReports all;
  encode_whole_report(self_, *own_, all);
  auto left = relayed_max;
  for (const auto& node : relayed) {
    const auto* report = direct_report(node.id);
    if (report == nullptr)
      continue;
    if (large || replicas > relayed_max)
      left -= encode_partial_report(node.id, *report, left, all);
    else
      encode_whole_report(node.id, *report, all);
  }
  if (auto encoded = all.SerializeAsString(); encoded != encoded_) {
    encoded_ = std::move(encoded);
    ++version_;
  }
}

void report_exchange::add_to(wire::Heartbeat& msg, std::span<const node_id> receivers) {
  msg.set_reports_version(version_);
  for (const auto node : receivers) {
    // A peer that has not been heard yet asks for the reports, and one that sends none cannot read them.
    const auto known = peers_.find(node);
    if (known == peers_.end() || known->second.announced == 0)
      continue;
    if (std::exchange(known->second.sent, version_) != version_ && msg.reports().empty())
      msg.set_reports(encoded_);
    if (known->second.received < known->second.announced)
      msg.add_reports_wanted(node.value);
  }
}

std::optional<reports_by_node> report_exchange::take_news(const health_by_node& health, bool health_changed,
                                                          time_point now) {
  for_views_.states = for_views_.states || health_changed;
  if (!for_views_.take(now))
    return std::nullopt;
  reports_by_node all{{self_, own_}};
  for (const auto& [node, known] : peers_)
    if (const auto own = known.reports.find(node); own != known.reports.end())
      all.insert(*own);
  // What an unreachable member has passed on is no longer kept current.
  for (const auto& [node, known] : peers_)
    if (const auto state = health.find(node); state != health.end() && state->second.reachable)
      all.insert(known.reports.begin(), known.reports.end());
  return all;
}

}  // namespace quorate
