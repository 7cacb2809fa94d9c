// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/checks/shard_checks.hpp"

#include "runtime/state/store_keys.hpp"
#include "tests/harness/checks/checks.hpp"

#include <algorithm>
#include <utility>

namespace quorate::testing {

namespace {

/// The longest real time that a node's clock can take to measure the validity of its rules.
duration rules_validity(const scenario& plan) {
  auto on_clock = plan.shards.rules_valid_for;
  for (const auto& f : plan.faults)
    if (f.kind == fault_kind::clock_back)
      on_clock += std::chrono::milliseconds(f.amount);
  return duration{
      static_cast<std::int64_t>(static_cast<double>(on_clock.count()) / (1 - plan.clock_drift / 100))};
}

std::string row_summary(const shards::Shard& row) {
  auto out = "g" + std::to_string(row.group()) + " " + row.keyspace() + "/" + std::to_string(row.shard()) +
             " version " + std::to_string(row.version()) + " plan " + std::to_string(row.plan()) +
             " stable " + std::to_string(row.stable_plan()) + " " + row.protocol() +
             (row.dropping() ? " dropping" : "") + (row.ended() ? " ended" : "");
  if (row.split_step() != 0 || row.parent() != 0)
    out += " of " + std::to_string(row.shards()) + " stable epoch " + std::to_string(row.stable_epoch()) +
           " split step " + std::to_string(row.split_step()) + (row.prepared() ? " prepared" : "") +
           (row.pruning() ? " pruning" : "") + " parent g" + std::to_string(row.parent()) + " first child g" +
           std::to_string(row.first_child());
  out += " target";
  for (const auto& node : row.target())
    out += " " + quorate::text(node_id{node.id()});
  out += " holders";
  for (const auto& node : row.holders())
    out += " " + quorate::text(node_id{node.id()});
  return out;
}

}  // namespace

class shard_checks::machine_events : public check {
public:
  explicit machine_events(shard_checks& all) : check(all.around_.result), all_(all) {}
  [[nodiscard]] std::string_view name() const override { return "machines"; }
  void executed(node_id node, log_index index, std::span<const command_view> commands) override {
    all_.executed(node, index, commands);
  }

private:
  shard_checks& all_;
};

shard_checks::shard_checks(sim_context& around, std::function<workload&(std::string_view)> work_of,
                           check* recorder)
    : around_(around), work_of_(std::move(work_of)), recorder_(recorder), rules_(around.plan.users > 0),
      revocations_(around.without.contains("revocation") ? ignored_ : around.result,
                   rules_validity(around.plan)) {
  of_machines_.add(std::make_unique<machine_events>(*this));
}

void shard_checks::fail(std::string_view check, const std::string& why) {
  if (!around_.without.contains(check))
    around_.result.fail(check, why);
}

void shard_checks::advanced(group_id group, log_index index, const store_view& state) {
  if (const auto found = shards_.find(group); found != shards_.end()) {
    found->second.placement->advanced(index, state);
    follow_seal(found->second, state);
  }
  if (group != group_id{0} || index <= cluster_index_)
    return;
  cluster_index_ = index;
  static_cast<void>(cluster_record_.ParseFromString(state.get(store_keys::epoch).value_or("")));
  revocations_.changed(rules_.of(state), around_.events.now());
  if (shard_map::version_in(state) == map_->version())
    return;
  auto loaded = shard_map::load(state);
  if (const auto* failed = std::get_if<failure>(&loaded))
    fail("placement", failed->message);
  else
    follow_map(std::make_shared<const shard_map>(std::get<shard_map>(std::move(loaded))));
}

void shard_checks::follow_map(shared_map map) {
  const auto before = std::exchange(map_, std::move(map));
  if (splits_)
    follow_splits(*before);
  const auto now = around_.events.now();
  for (auto& [group, one] : shards_) {
    const auto row = map_->find(group);
    if (one.removed && row)
      fail("placement", "the ID of g" + std::to_string(group.value) + " is used again");
    if (one.removed || (row && row->version() == one.row->version()))
      continue;
    if ((!row || row->dropping()) && !one.dropping_since)
      one.dropping_since = now;
    const auto replaced = map_->was_replaced(group);
    if (replaced)
      one.placement->replaced();
    else
      one.placement->placed(row);
    if (!row) {
      one.removed = now;
      ++around_.rare[replaced              ? "shards: a shard is restored"
                     : is_parent(*one.row) ? "split: a parent is removed"
                                           : "shards: a shard is dropped"];
      continue;
    }
    if (row->stable_plan() > one.row->stable_plan()) {
      ++around_.rare["shards: a plan is finished"];
      around_.rare["shards: a run finishes at least one plan"] = 1;
    }
    if (row->plan() != one.row->plan() && !is_stable(*one.row))
      ++around_.rare["shards: a plan is overtaken"];
    one.row = row;
  }
  for (const auto& [name, keyspace] : map_->keyspaces())
    for (const auto& row : keyspace.shards) {
      if (!shards_.contains(group_id{row->group()}) && (row->parent() == 0 || row->upload() != 0))
        add_shard(row, row->first());
      if (around_.log.tracing() && row->version() == map_->version())
        around_.log.line(now, "map", row_summary(*row));
    }
  for (const auto& row : map_->parents())
    if (around_.log.tracing() && row->version() == map_->version())
      around_.log.line(now, "map", row_summary(*row));
}

std::string shard_checks::describe_map() const {
  auto out = "map " + std::to_string(map_->version()) + "\n";
  for (const auto& [name, keyspace] : map_->keyspaces())
    out += "  " + keyspace.settings.ShortDebugString() + "\n";
  for (const auto* rows : {&map_->rows(), &map_->parents()})
    for (const auto& row : *rows)
      out += "  " + row_summary(*row) + "\n";
  return out;
}

void shard_checks::add_shard(const shard_row& row, const wire::Epoch& first, const shard* parent) {
  auto& one = shards_[group_id{row->group()}];
  auto& result = around_.result;
  one.row = row;
  one.created = around_.events.now();
  one.work = &work_of_(row->keyspace());
  const auto members = static_cast<std::size_t>(first.members_size());
  checked_group group{members, around_.plan.sessions, false};
  if (row->upload() != 0 || parent != nullptr)
    group.restored = &first;
  if (row->upload() != 0)
    one.restored = backups_.at(row->upload() - 1);
  add_group_checks(one.checks, result, group, around_.without);
  if (auto protocols = protocol_checks_by_epoch(result, first); !around_.without.contains(protocols->name()))
    one.checks.add(std::move(protocols));
  one.placement =
      std::make_unique<placement_check>(around_.without.contains("placement") ? ignored_ : result, row);
  one.responses = one.work->make_check(result);
  if (around_.without.contains(one.responses->name()))
    one.responses.reset();
  if (parent != nullptr)
    inherit(one, *parent);
  for (const auto& [number, op] : undecided_)
    show(one, op);
}

void shard_checks::erases(node_id node, group_id group, bool set_aside) {
  if (const auto found = shards_.find(group); found != shards_.end()) {
    if (found->second.sealed && !set_aside)
      check_parent_may_go(node, found->second);
    // No request needs the votes of a succeeded parent.
    if (!found->second.succeeded)
      found->second.placement->erases(node, set_aside);
    else if (!found->second.removed)
      ++around_.rare["split: a node erases its parent early"];
  }
}

std::uint64_t shard_checks::backed_up(group_id group, log_index next) {
  const auto& source = shards_.at(group);
  auto& commands = backups_.emplace_back(source.restored);
  commands.insert(source.inherited.begin(), source.inherited.end());
  for (const auto& [digest, index] : source.executed)
    if (index < next)
      commands.insert(digest);
  return backups_.size();
}

bool shard_checks::all_created() const {
  return std::ranges::all_of(around_.plan.keyspaces, [&](const keyspace_spec& wanted) {
    return std::ranges::any_of(shards_,
                               [&](const auto& one) { return one.second.row->keyspace() == wanted.name; });
  });
}

}  // namespace quorate::testing
