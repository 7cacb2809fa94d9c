// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/large_cluster.hpp"

#include "balancers/registry.hpp"
#include "runtime/members/membership.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/harness/core/watched_machine.hpp"
#include "tests/harness/sim/keyspace_operator.hpp"
#include "tests/shards/quiet_scenario.hpp"

#include <algorithm>

namespace quorate::testing {

namespace {

constexpr duration large_cluster_connect_time = 10ms;
constexpr token large_cluster_admin{std::uint64_t{1} << 40};

}  // namespace

large_cluster::large_cluster(std::uint32_t size, const protocol& ordering)
    : plan_(quiet_scenario(1, size - members, size / 3, {})), work_(workload_of(plan_.machine)),
      load_(plan_, *work_, {}), around_{plan_, mutants_, events_, log_, result_, checks_, count_, {}, 32},
      shards_(
          around_, [this](std::string_view keyspace) -> workload& { return load_.of(keyspace); }, nullptr),
      traffic_(size) {
  around_.shards = &shards_;
  node_setup setup;
  setup.cluster = "simulated";
  for (std::uint32_t id = 1; id <= members; ++id)
    setup.nodes.push_back({node_id{id}, "n" + std::to_string(id), disk_id{}});
  setup.ordering = &ordering;
  setup.find_protocol = [&ordering](std::string_view name) {
    return name == ordering.name ? &ordering : nullptr;
  };
  setup.machine = work_->machine();
  setup.make_machine = work_->make_machine();
  setup.catching_up = sync::find_strategy(plan_.sync);
  setup.balancing = std::get<balancers::chosen_policy>(choose_balancer(plan_.balancer, {}));
  setup.timings.replace_after = 1s;
  for (std::uint32_t id = 1; id <= size; ++id)
    add_node(setup, node_id{id});
  record_ = record_of_all(ordering).SerializeAsString();
}

void large_cluster::add_node(node_setup setup, node_id id) {
  setup.self = id;
  setup.name = "n" + std::to_string(id.value);
  if (id.value > members)
    setup.purpose = observer_purpose::permanent;
  setup.shards.machines[plan_.machine] =
      [this, id, make = load_.of("k").make_machine()]() -> std::unique_ptr<state_machine> {
    return std::make_unique<watched_machine>(make(), id, shards_.of_machines(), result_, false);
  };
  const auto assemble = [this](const node_setup& parts, role_runner& runner) {
    store_batch first;
    first.put(std::string{store_keys::epoch}, record_);
    if (const auto failed = parts.state->write(first, log_index{0}))
      result_.fail("setup", failed->message);
    return whole_node()(parts, runner);
  };
  auto* target =
      nodes_
          .emplace_back(std::make_unique<sim_node>(std::move(setup), assemble, around_, *this, prng_.next()))
          .get();
  clients_.push_back(std::make_unique<client>(
      id, around_, operations_, *work_, [target](const box& message) { return target->from_client(message); },
      [] { return duration{}; }, prng_.next(), [](const std::string&) { return principal{}; }));
}

wire::Epoch large_cluster::record_of_all(const protocol& ordering) const {
  auto record = founding_epoch({}, std::string{ordering.name}, {});
  record.set_level(level_newest);
  record.set_next_node(size() + 1);
  for (const auto& one : nodes_) {
    member described{one->id(), "n" + std::to_string(one->id().value), one->disk().id()};
    described.level = level_newest;
    described.zone = described.name;
    described.machines = {plan_.machine};
    described.holds_shards = true;
    if (one->id().value <= members) {
      *record.add_members() = to_wire(described);
      continue;
    }
    auto& observer = *record.add_observers();
    *observer.mutable_node() = to_wire(described);
    observer.set_purpose(wire::Observer::PERMANENT);
  }
  return record;
}

void large_cluster::start() {
  // The non-voting nodes start together, so that their sessions are opened in few batches.
  for (const auto& one : nodes_)
    events_.after((one->id().value <= members ? 0s : 1s) + std::chrono::microseconds(prng_.below(10'000)),
                  [target = one.get()] { target->start(); });
  run_for(2s);
  keyspace_admin create;
  create.id = large_cluster_admin;
  create.keyspace = requested_keyspace(plan_.keyspaces.front(), plan_);
  create.timeout = 10s;
  if (!nodes_.front()->from_client(box::of(std::move(create))))
    result_.fail("setup", "n1 has no planner");
}

void large_cluster::run_for(duration span) {
  const auto until = events_.now() + span;
  events_.at(until, [] {});
  while (!result_.failed() && !events_.empty() && events_.next() <= until)
    events_.step();
}

bool large_cluster::run_until(const std::function<bool()>& reached) {
  const auto deadline = events_.now() + 30s;
  while (!result_.failed() && !reached() && events_.now() < deadline)
    run_for(50ms);
  return !result_.failed() && reached();
}

std::uint64_t large_cluster::request(node_id at, request_kind kind, std::string key, std::string body) {
  client_call call{kind, std::move(key), std::move(body)};
  call.shards.keyspace = "k";
  auto& sender = *clients_[at.value - 1];
  if (!sender.probe(std::move(call), 3s))
    result_.fail("setup", quorate::text(at) + " takes no requests");
  return sender.last_probe();
}

bool large_cluster::is_idle() const {
  const auto sleeps = [this](const shard_row& row) {
    return is_stable(*row) && std::ranges::all_of(row->holders(), [&](const wire::Member& holder) {
             const auto& one = *nodes_[holder.id() - 1];
             return !one.alive() || one.asleep(group_id{row->group()});
           });
  };
  return map().find("k") != nullptr && std::ranges::all_of(map().rows(), sleeps);
}

void large_cluster::transmit(const origin& from, node_id to, const role_address& role, const box& message) {
  const auto bytes = message.wire_size();
  for (const auto& [own, other] : {std::pair{from.node, to}, std::pair{to, from.node}}) {
    auto& counted = traffic_[own.value - 1];
    ++counted.messages;
    counted.bytes += bytes;
    counted.peers.insert(other);
    if (message.get<wire::Heartbeat>() != nullptr)
      counted.heartbeat_bytes_max = std::max(counted.heartbeat_bytes_max, bytes);
  }
  const std::pair ends{std::min(from.node, to), std::max(from.node, to)};
  const auto connected =
      connected_at_.try_emplace(ends, events_.now() + large_cluster_connect_time).first->second;
  events_.at(std::max(connected, events_.now()) + std::chrono::microseconds(prng_.between(50, 500)),
             [this, from, to, role, message] { nodes_[to.value - 1]->receive(from, role, message); });
}

void large_cluster::to_client(node_id at, const box& message) {
  const auto* replies = message.get<client_replies>();
  if (replies == nullptr)
    return;
  for (const auto& reply : replies->list)
    if (reply.id != large_cluster_admin)
      clients_[at.value - 1]->on(client_replies{{reply}});
    else if (reply.code != errc::ok)
      result_.fail("setup", "the keyspace was not created: " + std::string{reply.body.view()});
}

}  // namespace quorate::testing
