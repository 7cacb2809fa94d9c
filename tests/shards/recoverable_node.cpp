// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/recoverable_node.hpp"

#include "runtime/members/founding.hpp"
#include "runtime/placement/saved_assignments.hpp"
#include "runtime/replica/forced_start.hpp"
#include "runtime/replica/shard_division.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate::testing {

namespace {

/// The same for all messages within a node, which keeps them in order.
constexpr duration within_node = std::chrono::microseconds{10};

}  // namespace

recoverable_node::recoverable_node(node_setup setup, surroundings& around)
    : setup_(std::move(setup)), around_(around) {
  setup_.disk = disk_id{around.random.next() | 1};
  setup_.saved = &journal_;
  setup_.state = &open_store(group_id{0});
  setup_.shard_host = this;
}

member recoverable_node::seat() const {
  member own{setup_.self, setup_.name, setup_.disk, {}, setup_.http};
  own.purpose = setup_.purpose;
  return own;
}

wire::Hello recoverable_node::bootstrap() const {
  return founding::saved_in(*journal_.view(lasting_role(role_kind::founding))).value();
}

wire::Epoch recoverable_node::record() const {
  wire::Epoch record;
  ENSURE(record.ParseFromString(setup_.state->get(store_keys::epoch).value_or("")),
         "the record cannot be read");
  return record;
}

shard_map recoverable_node::map() const {
  return std::get<shard_map>(shard_map::load(*setup_.state));
}

void recoverable_node::start() {
  if (alive())
    return;
  setup_.boot = setup_.boot.next();
  assembly_ = whole_node()(setup_, *this);
  assembly_->start();
}

void recoverable_node::crash() {
  roles_.clear();
  assembly_.reset();
  board_ = {};
  for (auto& [group, state] : stores_)
    state.crash();
}

void recoverable_node::force(std::uint64_t lineage) {
  const auto cluster = bootstrap();
  replica_setup parts;
  for (const auto& m : cluster.founding().members())
    parts.members.push_back(member_of(m));
  parts.self = id();
  parts.protocol = cluster.founding().protocol();
  parts.level = founding_level(cluster.founding());
  parts.machine = setup_.make_machine();
  parts.state = setup_.state;
  replica stopped{std::move(parts)};
  stopped.recover(*journal_.view(lasting_role(role_kind::replica)));
  commit(rows_by_force(epoch_by_force(stopped, seat()), cluster, lineage));
}

void recoverable_node::join(const wire::Hello& welcome) {
  if (!is_later_history(welcome.founding(), bootstrap().founding())) {
    setup_.self = node_id{welcome.admitted()};
    return commit({founding::saved_as(welcome)});
  }
  if (node_id{welcome.admitted()} != id())
    broken("return", "it is admitted under another ID");
  commit(rows_for_return(welcome));
  commit(rows_without_plans(*journal_.view(lasting_role(role_kind::reconciler))));
  stores_.erase(group_id{0});
  setup_.state = &open_store(group_id{0});
  votes_erased_[group_id{0}].insert(epoch_id{0});
}

void recoverable_node::commit(std::vector<journal_op> ops) {
  const auto failed = journal_.commit(std::move(ops), true);
  ENSURE(!failed, "a journal in memory fails");
}

void recoverable_node::later(duration wait, std::function<void()> what) {
  around_.events.after(wait, [this, boot = setup_.boot, what = std::move(what)] {
    if (alive() && boot == setup_.boot)
      what();
  });
}

void recoverable_node::later(duration wait, const sim_role& role, std::function<void(sim_role&)> what) {
  later(wait, [this, at = role.identity().at, serial = role.serial(), what = std::move(what)] {
    if (auto* found = find(at); found != nullptr && found->serial() == serial)
      what(*found);
  });
}

sim_role* recoverable_node::find(const role_address& at) const {
  const auto found = roles_.find(at);
  return found == roles_.end() ? nullptr : found->second.get();
}

void recoverable_node::receive(const origin& from, const role_address& to, const box& message) {
  if (!alive())
    return;
  if (to.role != role_kind::node) {
    if (auto* role = find(to); role != nullptr && (from.disk == setup_.disk || role->counts(from)))
      role->take(from, message);
  } else if (const auto* given = message.get<handover>()) {
    receive(from, lasting_role(role_kind::replica, from.group), box::of(submission{given->commands}));
  } else if (from.group != group_id{0}) {
    assembly_->on_shard(from.group, message);
  } else {
    if (const auto* start = message.get<start_shard>())
      clone(*start);
    assembly_->on(from.node, message);
  }
}

void recoverable_node::clone(const start_shard& start) {
  const auto& row = *start.row;
  if (!start.from_parent || stores_.contains(group_id{row.group()}))
    return;
  const auto& parent = stores_.at(group_id{row.parent()});
  const auto made = state_of_child(setup_.shards.machines.at(row.machine()), parent, row);
  if (const auto* failed = std::get_if<failure>(&made))
    return broken("split", failed->message);
  store_batch copy;
  parent.scan("", "", [&](std::string_view key, std::string_view value) {
    copy.put(std::string{key}, std::string{value});
    return true;
  });
  const auto& first = std::get<child_state>(made);
  auto& state = open_store(group_id{row.group()});
  const auto failed = state.write(copy, first.next) || state.write(first.changes, first.next);
  ENSURE(!failed, "a store in memory does not take a clone");
  state.start_flush();
}

std::string recoverable_node::describe_replicas() const {
  std::string out;
  for (const auto& [group, state] : stores_) {
    wire::Epoch record;
    if (group != group_id{0} && record.ParseFromString(state.get(store_keys::epoch).value_or("")))
      out += "  g" + std::to_string(group.value) + " epoch " + std::to_string(record.number()) + " plan " +
             std::to_string(record.plan()) + " split {" + record.split().ShortDebugString() + "}\n";
  }
  return out;
}

void recoverable_node::from_client(const box& message) {
  if (auto* role = find(lasting_role(message.to())))
    role->take(role->identity().self, message);
}

void recoverable_node::run(std::unique_ptr<any_role> role, const role_identity& identity) {
  const auto& at = identity.at;
  if (lives_in_epoch(at.role)) {
    voted_[at.group].insert(at.epoch);
    if (votes_erased_[at.group].contains(at.epoch))
      broken("votes", "it runs the " + text(at) + ", whose votes it has erased");
  }
  if (at.role == role_kind::reconciler && around_.reconciler_defect)
    role = std::make_unique<faulty_role>(std::move(role), around_.reconciler_defect());
  const std::vector kinds(role->kinds().begin(), role->kinds().end());
  const auto running =
      std::make_shared<sim_role>(std::move(role), identity, setup_.boot, ++serials_, *this, around_.random);
  for (const auto kind : kinds)
    roles_[address_of(kind, at)] = running;
  running->start();
}

void recoverable_node::adopt(const role_identity& identity) {
  if (auto* role = find(identity.at))
    role->adopt(identity);
}

void recoverable_node::retire(group_id group, epoch_id below) {
  std::erase_if(roles_, [&](const auto& one) {
    return lives_in_epoch(one.first.role) && one.first.group == group && one.first.epoch < below;
  });
  for (const auto role : {role_kind::proposer, role_kind::acceptor, role_kind::learner})
    commit({{key_prefix_of({group, epoch_id{0}, role}), key_prefix_of({group, below, role}), std::nullopt,
             true}});
}

store& recoverable_node::open_store(group_id group) {
  auto& state = stores_[group];
  state.flush_at_once(true);
  return state;
}

void recoverable_node::erase_group(group_id group, bool) {
  later(within_node, [this, group] {
    std::erase_if(roles_, [&](const auto& one) { return one.first.group == group; });
    commit(erasure_of_group(group));
    stores_.erase(group);
    votes_erased_[group].merge(voted_[group]);
    from_client(box::of(shard_erased{group}));
  });
}

void recoverable_node::write(sim_role& by, std::vector<journal_op> ops, bool sync, std::uint64_t ticket) {
  commit(std::move(ops));
  if (sync)
    later(std::chrono::microseconds{200}, by, [ticket](sim_role& role) { role.durable(ticket); });
}

void recoverable_node::send(sim_role& by, send_effect&& effect) {
  const auto& from = by.identity();
  const auto to = address_of(effect.message.to(), from.at, effect.at);
  if (const auto* peers = effect.message.get<connectivity>())
    board_.peers = *peers;
  if (const auto* figures = effect.message.get<replica_stats>();
      figures != nullptr && from.at.group == group_id{0}) {
    board_.founded = true;
    board_.replica = *figures;
  }
  for (const auto node : effect.to) {
    if (node != id())
      around_.transmit(from.self, node, to, effect.message);
    else if (to.role != role_kind::gateway)
      later(within_node,
            [this, from = from.self, to, message = effect.message] { receive(from, to, message); });
    else if (const auto* replies = effect.message.get<client_replies>())
      std::ranges::for_each(replies->list, around_.replied);
  }
}

void recoverable_node::set_timer(sim_role& by, timer_tag tag, duration after, std::uint64_t generation) {
  later(after, by, [tag, generation](sim_role& role) { role.fire(tag, generation); });
}

void recoverable_node::read(sim_role& by, read_effect&& effect) {
  journal_rows found;
  found.id = effect.id;
  journal_.view(by.identity().at)->scan(effect.from, effect.to, [&](journal_row&& row) {
    found.rows.push_back(std::move(row));
    return true;
  });
  later(within_node, by, [found = std::move(found)](sim_role& role) { role.rows(found); });
}

void recoverable_node::note(sim_role&, note_effect&& effect) {
  if (effect.level == severity::error)
    broken("note", effect.text);
}

void recoverable_node::broken(std::string_view check, const std::string& why) {
  around_.fail(check, setup_.name + ": " + why);
}

}  // namespace quorate::testing
