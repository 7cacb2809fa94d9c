// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/cluster.hpp"

#include "actors/ensure.hpp"
#include "actors/hash.hpp"
#include "actors/limits.hpp"
#include "actors/rows.hpp"
#include "actors/wording.hpp"
#include "protocols/registry.hpp"
#include "runtime/access/rules.hpp"
#include "runtime/client/in_process_backend.hpp"
#include "runtime/embed/local_cluster.hpp"
#include "runtime/framework/host/actor_meter.hpp"
#include "runtime/framework/workflows/workflow_definition.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/node/setup/pools_of_spec.hpp"
#include "runtime/shards/shard_limits.hpp"

#include <algorithm>
#include <stdexcept>

namespace quorate {

namespace {

void check_cluster(const cluster_options& options, const std::vector<replicated_actor>& actors) {
  if (options.nodes < 1 || options.nodes > static_cast<int>(limits::members_max))
    throw std::invalid_argument{"cluster_options::nodes is " + std::to_string(options.nodes) +
                                "; it must be from 1 to " + std::to_string(limits::members_max)};
  const auto* ordering = find_protocol(options.protocol);
  if (ordering == nullptr)
    throw std::invalid_argument{"cluster_options::protocol is " + quorate::quoted(options.protocol) +
                                "; it must be one of " + listed(names_of(all_protocols()))};
  if (const auto wrong = ordering->check_options(options.protocol_options))
    throw std::invalid_argument{wrong->message};
  if (options.shards < 1 || options.shards > limits::replicas_of_node_max)
    throw std::invalid_argument{"cluster_options::shards is " + std::to_string(options.shards) +
                                "; it must be from 1 to " + std::to_string(limits::replicas_of_node_max)};
  if (const auto& keyspace = options.handles.keyspace; !keyspace.empty() && !is_access_name(keyspace))
    throw std::invalid_argument{"handle_options::keyspace is " + quorate::quoted(keyspace) +
                                "; use 1 to 32 characters from a-z, 0-9, - and _"};
  if (const auto failed = check_actors(actors))
    throw std::invalid_argument{failed->message};
}

shared_pools checked_pools(const cluster_program& program) {
  auto pools = std::make_shared<const std::vector<pool_definition>>(program.pools);
  const auto interfaces = interfaces_of(pools);
  if (const auto failed = check_pools(interfaces, program.actors))
    throw std::invalid_argument{failed->message};
  for (std::size_t node = 1; node <= limits::members_max; ++node)
    if (const auto roles = pools_of_spec({}, "n" + std::to_string(node), interfaces);
        std::holds_alternative<failure>(roles))
      throw std::invalid_argument{std::get<failure>(roles).message};
  return pools;
}

/// All programs are in one executable here, so their classes stand for their builds.
std::uint64_t program_id_of(const std::vector<replicated_actor>& actors, std::uint64_t release) {
  auto id = release;
  for (const auto& actor : actors) {
    id = hash_bytes(id + actor.version, actor.name);
    for (const auto& handler : actor.handlers)
      id = hash_bytes(hash_bytes(id, handler.name), handler.run.target_type().name());
    if (actor.workflow)
      id = hash_bytes(id, actor.workflow->run.target_type().name());
  }
  return id | 1U;
}

/// Its handlers log to stderr.
machine_factory logging_machine(std::vector<replicated_actor> actors) {
  auto meters = std::make_shared<actor_meters>(actors);
  meters->outlet->connect([](const handler_notes& notes) {
    for (const auto& line : notes.lines)
      std::fprintf(stderr, "quorate: %s\n", line.c_str());
  });
  return actor_machine(std::move(actors), {}, std::move(meters));
}

}  // namespace

cluster::cluster(caf::actor_system& system, const cluster_options& options,
                 std::vector<replicated_actor> actors)
    : cluster(local_options{}, system, options, std::move(actors)) {}

cluster::cluster(const local_options& internals, caf::actor_system& system, const cluster_options& options,
                 std::vector<replicated_actor> actors)
    : cluster(cluster_program{std::move(actors)}, &internals, system, options) {}

cluster::cluster(cluster_program program, const local_options* internals, caf::actor_system& system,
                 const cluster_options& options)
    : cluster_access(system), size_(options.nodes), first_size_(options.nodes),
      has_pools_(!program.pools.empty()) {
  auto& actors = program.actors;
  auto settings = internals != nullptr ? *internals : local_options{};
  settings.pools = has_pools_ ? checked_pools(program) : nullptr;
  settings.pool_keyspace = options.handles.keyspace;
  check(options.handles);
  check_cluster(options, actors);
  auto spec = local_spec(std::string{actor_machine_name}, static_cast<std::size_t>(size_));
  spec.protocol = options.protocol;
  spec.balancer = options.balancer;
  spec.sync = options.sync;
  spec.protocol_options = options.protocol_options;
  spec.balancer_options = options.balancer_options;
  spec.sync_options = options.sync_options;
  keyspaces_ = {options.handles.keyspace};
  for (const auto& actor : actors)
    keyspaces_.insert(actor.keyspace.value_or(""));
  keyspaces_.erase("");
  for (const auto& keyspace : keyspaces_)
    spec.keyspaces.push_back({keyspace, options.shards,
                              std::min(keyspace_defaults::replicas, static_cast<std::uint32_t>(size_)),
                              spec.machine});
  // Never 0, which would ask for a random seed.
  const auto seed = prng{settings.seed}.next() | 1U;
  backend_ = std::make_shared<in_process_backend>(
      system, in_process_backend::options{.cluster = spec.name,
                                          .nodes = spec.nodes.size(),
                                          .limits = {.deadline = options.handles.timeout},
                                          .seed = seed,
                                          .more_awaited_keyspaces = keyspaces_});
  connect(backend_, options.handles, seed);
  settings.program = program_id_of(actors, 0);
  settings.make_machine = logging_machine(std::move(actors));
  nodes_ = std::make_unique<local_cluster>(system, spec, std::move(settings));
  for (const auto node : nodes_->nodes())
    backend_->attach(node.value - 1, nodes_->client_service_of(node));
}

cluster::~cluster() {
  disconnect();
}

node_id cluster::id_of(int node) const {
  if (node < 1 || node > size_)
    throw std::out_of_range{"the cluster has no node " + std::to_string(node) + "; its nodes are 1 to " +
                            std::to_string(size_)};
  return node_id{static_cast<std::uint32_t>(node)};
}

void cluster::crash(int node) {
  nodes_->crash(id_of(node));
}

void cluster::restart(int node) {
  const auto id = id_of(node);
  if (finish_crashes_)
    finish_crashes_();
  nodes_->restart(id);
  if (node <= first_size_)
    backend_->attach(id.value - 1, nodes_->client_service_of(id));
}

void cluster::set_program(int node, std::vector<replicated_actor> actors) {
  set_program(node, std::move(actors), 0);
}

void cluster::set_program(int node, std::vector<replicated_actor> actors, std::uint64_t release) {
  if (const auto failed = check_actors(actors))
    throw std::invalid_argument{failed->message};
  const auto id = program_id_of(actors, release);
  nodes_->set_program(id_of(node), logging_machine(std::move(actors)), id);
}

void cluster::stop_cleanly(int node) {
  if (!nodes_->host_of(id_of(node)))
    return;
  crash(node);
  nodes_->mark_stopped_cleanly(id_of(node));
}

void cluster::set_pools(int node, const cluster_program& program) {
  has_pools_ = has_pools_ || !program.pools.empty();
  if (has_pools_)
    nodes_->set_pools(id_of(node), checked_pools(program));
}

int cluster::add_node() {
  const auto name = "n" + std::to_string(size_ + 1);
  if (size_ == static_cast<int>(limits::members_max))
    throw std::runtime_error{"a cluster may have " + std::to_string(limits::members_max) + " nodes"};
  const auto is_founded = [this] {
    return std::ranges::any_of(nodes_->nodes(), [this](node_id one) {
      const auto figures = nodes_->figures(one);
      return figures.founded && figures.replica.member;
    });
  };
  const auto outcome = std::make_shared<std::optional<client_reply>>();
  if (drive_(is_founded))
    nodes_->add(name, [outcome](client_reply reply) { *outcome = std::move(reply); });
  const auto is_answered = drive_([&] {
    // A test cluster may have to restart the new node meanwhile.
    size_ = static_cast<int>(nodes_->nodes().size());
    return outcome->has_value();
  });
  if (!is_answered || (*outcome)->code != errc::ok)
    throw std::runtime_error{name + " was not added: " +
                             (is_answered ? std::string{(*outcome)->body.view()} : "no majority answers")};
  ENSURE(nodes_->find(name) == id_of(size_), "the nodes are not numbered in the order of their addition");
  return size_;
}

void cluster::partition(const std::vector<int>& nodes) {
  std::vector<node_id> ids;
  ids.reserve(nodes.size());
  for (const auto node : nodes)
    ids.push_back(id_of(node));
  nodes_->partition(ids);
}

void cluster::heal() {
  nodes_->partition({});
}

}  // namespace quorate
