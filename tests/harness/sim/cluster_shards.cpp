// SPDX-License-Identifier: BSD-3-Clause
// The setup and the faults of a simulated cluster with keyspaces.
#include "tests/harness/sim/cluster.hpp"

#include "runtime/state/store_keys.hpp"

#include <algorithm>

namespace quorate::testing {

void cluster::set_up_shards(node_setup& setup, node_id place, const options& how) {
  const auto& plan = around_.plan;
  shard_settings shards;
  shards.sleep_after = plan.shards.sleep_after;
  shards.rules_valid_for = plan.shards.rules_valid_for;
  shards.give_up_after = plan.shards.give_up_after;
  shards.move_bytes = plan.shards.move_bytes;
  shards.keep_parents_for = plan.shards.keep_parents_for;
  if (plan.shards.zones > 0)
    shards.zone = "z" + std::to_string(place.value % plan.shards.zones);
  shards.holds_shards = place.value + plan.shards.routers <= plan.members + plan.spares + plan.observers;
  for (const auto& keyspace : plan.keyspaces) {
    shards.keyspaces.push_back(requested_keyspace(keyspace, plan));
    shards.machines[keyspace.machine] =
        machines_at(place, load_->of(keyspace.name), around_.shards->of_machines(), how);
  }
  setup.shards = std::move(shards);
}

void cluster::begin_shards() {
  const auto& plan = around_.plan;
  operator_.emplace(around_, keyspace_operator::connections{
                                 [this](keyspace_admin request) { return ask_planner(std::move(request)); },
                                 [this](const change_request& request) { return ask_any(request); },
                                 [this](node_id place) { shut_down(place); }});
  for (auto& one : clients_)
    one->use(*load_);
  for (auto& one : subscribers_) {
    const auto& keyspace = plan.keyspaces[prng_.below(plan.keyspaces.size())];
    // Subscribers can read only the built-in machines' rows.
    if (keyspace.machine == "key_value" || keyspace.machine == "append_log")
      one->follow(keyspace, static_cast<std::uint32_t>(prng_.below(keyspace.shards)),
                  [this](node_id place) { return recognize(place, "admin"); });
  }
  for (const auto& f : plan.faults)
    for (const auto place : f.nodes)
      if (f.kind == fault_kind::join && late_.insert(place).second)
        node_of(place).switch_off();
}

bool cluster::ask_planner(keyspace_admin request) {
  const node_id place{static_cast<std::uint32_t>(prng_.between(1, nodes_.size()))};
  if (around_.plan.users > 0)
    request.who = recognize(place, "admin");
  return node_of(place).knows_keyspaces() && node_of(place).from_client(box::of(std::move(request)));
}

void cluster::request(std::size_t i, client_request wanted, std::function<void(const client_reply&)> done) {
  const token id{(std::uint64_t{1} << 44) | ++wishes_};
  requests_[id] = [given = std::exchange(wanted.id, id), done = std::move(done)](const client_reply& reply) {
    done({given, reply.code, reply.body});
  };
  const auto routed = !wanted.shards.keyspace.empty();
  if (!nodes_[i]->from_client(routed ? box::of(keyspace_requests{{wanted}})
                                     : box::of(client_requests{{wanted}})))
    requests_.erase(id);
}

void cluster::restore_until_healed(const keyspace_backup& backup, node_id place) {
  auto& n = node_of(place);
  for (const auto& command : backup.upload_lost_shards(n)) {
    client_request request;
    request.id = token{(std::uint64_t{1} << 40) | ++wishes_};
    request.body = payload{command.SerializeAsString()};
    request.timeout = 1s;
    request.about_keyspaces = true;
    if (around_.plan.users > 0)
      request.who = recognize(place, "admin");
    // The map shows the outcome, so the response is not needed.
    static_cast<void>(n.from_client(box::of(client_requests{{std::move(request)}})));
  }
  during(100ms, [this, backup, place] { restore_until_healed(backup, place); });
}

void cluster::join(node_id place) {
  if (late_.erase(place) == 0)
    return;
  auto& n = node_of(place);
  n.switch_on();
  if (n.can_start())
    n.start();
}

void cluster::shut_down(node_id place) {
  auto& n = node_of(place);
  late_.erase(place);
  n.switch_off();
  // For the checks it is as if its disk were gone: nothing that it had begun will be finished.
  around_.checks.tell(&check::wiped, n.id(), disk_id{});
  around_.shards->tell_shards(&check::wiped, n.id(), disk_id{});
}

bool cluster::shards_may_lose(node_id place) const {
  constexpr std::uint64_t replicas_min = 3;
  const auto& plan = around_.plan;
  const auto too_few = [&](const keyspace_spec& k) {
    return requested_keyspace(k, plan).replicas() < replicas_min;
  };
  const auto weakens = [&](const fault& f) {
    return (f.kind == fault_kind::set_replicas && f.amount < replicas_min) ||
           (f.kind == fault_kind::remove_node && f.nodes.front() != place);
  };
  return !node_lost_ && around_.shards->all_created() && std::ranges::none_of(plan.keyspaces, too_few) &&
         std::ranges::none_of(plan.faults, weakens);
}

bool cluster::strike_shards(const fault& f) {
  const auto place = f.nodes.front();
  switch (f.kind) {
  case fault_kind::join:
    std::ranges::for_each(f.nodes, [this](node_id one) { join(one); });
    return true;
  case fault_kind::kill:
    if (may_wipe(node_of(place)) && shards_may_lose(place)) {
      node_lost_ = true;
      ++around_.rare["shards: a node is killed"];
      shut_down(place);
    } else if (!around_.shards->all_created()) {
      during(100ms, [this, &f] { static_cast<void>(strike_shards(f)); });
    }
    return true;
  case fault_kind::upgrade: {
    duration wait{};
    for (const auto one : f.nodes) {
      around_.events.after(wait, [this, &n = node_of(one), down = f.lasts / 4] {
        n.upgrade();
        n.crash();
        restart_after(n, down);
      });
      wait += f.lasts;
    }
    around_.events.after(wait, [this, &f] { operator_->begin(f); });
    return true;
  }
  case fault_kind::restore_keyspace:
    during(f.lasts, [this, place, backup = keyspace_backup{around_, f.keyspace, nodes_}] {
      restore_until_healed(backup, place);
    });
    return true;
  case fault_kind::remove_node:
  case fault_kind::set_replicas:
  case fault_kind::set_shard_protocol:
  case fault_kind::drop_keyspace:
  case fault_kind::split_keyspace:
  case fault_kind::cancel_split:
    operator_->begin(f);
    return true;
  default:
    return false;
  }
}

std::string cluster::describe_replicas() const {
  std::string out;
  for (const auto& n : nodes_) {
    out += quorate::text(n->id()) + (n->alive() ? "" : " is down and") + " has map " +
           std::to_string(shard_map::version_in(n->disk().state()).value_or(0)) + "\n";
    for (const auto& [group, state] : n->disk().shards()) {
      wire::Epoch record;
      static_cast<void>(record.ParseFromString(state.get(store_keys::epoch).value_or("")));
      const auto oldest = n->oldest_epoch(group);
      out += "  g" + std::to_string(group.value) + " index " +
             std::to_string(state.index().value_or(log_index{0}).value) + " epoch " +
             std::to_string(record.number()) + " from " + std::to_string(record.start()) + " plan " +
             std::to_string(record.plan()) + (record.ended() ? " ended" : "") + " split {" +
             record.split().ShortDebugString() + "} " +
             (oldest ? "votes from epoch " + std::to_string(oldest->value) : "no protocol roles") +
             (n->asleep(group) ? ", asleep\n" : "\n");
    }
  }
  return out;
}

void cluster::replicas_change(node_id node) {
  if (healed_ || !prng_.chance(around_.plan.shards.crashes_in_moves))
    return;
  auto& n = node_of(*place_of(node));
  around_.events.after(std::chrono::microseconds(prng_.below(prng_.chance(50) ? 3'000 : 30'000)), [this, &n] {
    if (healed_ || !n.alive())
      return;
    n.crash();
    restart_after(n, std::chrono::milliseconds(prng_.between(1, 300)));
  });
}

}  // namespace quorate::testing
