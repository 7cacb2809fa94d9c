// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/embed/local_cluster.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "runtime/embed/local_node.hpp"
#include "runtime/embed/local_prober.hpp"
#include "runtime/framework/pools/instances/pool_host.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/node/setup/node_of_spec.hpp"
#include "runtime/node/setup/pools_of_spec.hpp"

#include <caf/actor_system.hpp>

#include <algorithm>
#include <cstdio>

namespace quorate {

void initialize() {
  register_messages();
}

cluster_spec local_spec(std::string machine, std::size_t nodes) {
  cluster_spec spec;
  spec.name = "local";
  spec.machine = std::move(machine);
  for (std::uint32_t n = 1; n <= nodes; ++n)
    spec.nodes.push_back({"n" + std::to_string(n), {}, 0, {}, 0, node_id{n}});
  return spec;
}

namespace {

void print_warning(severity level, node_id node, std::string_view log_prefix, const std::string& line) {
  if (level >= severity::warning)
    std::fprintf(stderr, "%s %.*s: %s\n", text(node).c_str(), static_cast<int>(log_prefix.size()),
                 log_prefix.data(), line.c_str());
}

/// What one of the owner's own parts says wrong, before there are threads to fail on.
void check(const cluster_spec& spec, const local_options& options) {
  ENSURE(!spec.nodes.empty(), "the spec has no nodes: add some to cluster_spec::nodes, or use local_spec");
  ENSURE(spec.nodes.size() <= limits::members_max, "the spec has " + std::to_string(spec.nodes.size()) +
                                                       " nodes, and may have " +
                                                       std::to_string(limits::members_max));
  if (options.make_machine) {
    std::unique_ptr<state_machine> machine;
    std::string thrown;
    try {
      machine = options.make_machine();
    } catch (const std::exception& e) {
      thrown = e.what();
    }
    ENSURE(thrown.empty(), "local_options::make_machine has thrown: " + thrown);
    ENSURE(machine, "local_options::make_machine has made nothing");
    ENSURE(machine->name() == spec.machine, "the spec names the state machine \"" + spec.machine +
                                                "\", and local_options::make_machine makes \"" +
                                                std::string{machine->name()} + "\"");
  }
  for (const auto& keyspace : spec.keyspaces)
    ENSURE(keyspace.machine == spec.machine || find_machine(keyspace.machine) != nullptr ||
               std::ranges::count(options.machines, keyspace.machine, &machine_row::name) > 0,
           "the keyspace \"" + keyspace.name + "\" names the state machine \"" + keyspace.machine +
               "\": add it to local_options::machines");
  ENSURE(options.ordering == nullptr || options.ordering->name == spec.protocol,
         "the spec names the protocol \"" + spec.protocol + "\", and local_options::ordering is \"" +
             options.ordering->name + "\"");
}

}  // namespace

local_cluster::local_cluster(caf::actor_system& system, const cluster_spec& spec, local_options options)
    : system_(system), spec_(spec), options_(std::move(options)) {
  for (const auto& own : options_.machines) {
    ENSURE(own.make, "local_options::machines has no factory for \"" + std::string{own.name} + "\"");
    if (!options_.make_machine && own.name == spec_.machine)
      options_.make_machine = own.make;
  }
  options_.keyspaces =
      options_.keyspaces || !spec_.keyspaces.empty() || !options_.machines.empty() || options_.pools;
  for (const auto& keyspace : spec_.keyspaces)
    configured_keyspaces_.insert(keyspace.name);
  check(spec_, options_);
  if (!options_.logger)
    options_.logger = &print_warning;
  std::vector<node_id> ids;
  for (const auto& n : spec_.nodes)
    ids.push_back(n.id);
  for (const auto& n : spec_.nodes) {
    auto s = std::make_shared<site>();
    s->spec.id = n.id;
    s->spec.name = n.name;
    s->spec.zone = n.zone;
    s->spec.shards = n.shards;
    s->disk = disk_id{options_.seed * 1'000 + n.id.value};
    s->state->flush_at_once(true);
    s->links = std::make_shared<quorate::links>(n.id, ids, spec_.limits.link_bytes);
    sites_.emplace(n.id, std::move(s));
  }
  for (auto& [id, s] : sites_)
    start(*s);
}

local_cluster::~local_cluster() {
  for (const auto node : nodes())
    crash(node);
}

std::vector<std::shared_ptr<local_cluster::site>> local_cluster::all() const {
  const std::shared_lock lock{mutex_};
  std::vector<std::shared_ptr<site>> out;
  for (const auto& [id, s] : sites_)
    out.push_back(s);
  return out;
}

local_cluster::site& local_cluster::at(node_id node) const {
  const std::shared_lock lock{mutex_};
  const auto found = sites_.find(node);
  ENSURE(found != sites_.end(), "there is no node " + text(node) + " in this cluster");
  return *found->second;
}

void local_cluster::start(site& s) {
  s.boot = s.boot.next();
  node_host_setup h;
  h.node = node_of_spec(spec_, s.spec, s.disk, s.boot, s.program ? s.program : options_.make_machine,
                        options_.ordering);
  h.node.addresses.clear();  // nobody dials
  if (const auto& pools = s.pools ? s.pools : options_.pools) {
    auto roles = pools_of_spec(spec_, s.spec.name, interfaces_of(pools));
    ENSURE(std::holds_alternative<pool_setup>(roles), std::get<failure>(roles).message);
    h.pools = std::make_shared<pool_host>(pool_host_setup{
        pools, std::get<pool_setup>(std::move(roles)), s.spec.name, &system_, !options_.deterministic,
        options_.pool_keyspace,
        prng{options_.seed ^ (s.boot.value << 32U) ^ (std::uint64_t{s.spec.id.value} << 48U)}.next() | 1U});
  }
  if (options_.keyspaces || h.pools) {
    h.shards = s.shards;
    h.node.shards.may_follow_plan = options_.may_follow_plan;
    for (const auto& own : options_.machines)
      h.node.shards.machines[std::string{own.name}] = own.make;
    if (options_.ordering != nullptr && std::ranges::count(h.node.protocols, options_.ordering->name) == 0)
      h.node.protocols.push_back(options_.ordering->name);
  } else if (!s.program) {
    h.node.protocols.clear();  // all run the same program, so nodes need not describe themselves
  }
  if (options_.balancing.make)
    h.node.balancing = options_.balancing;
  h.node.program.id = s.program_id != 0 ? s.program_id : options_.program;
  if (h.node.program.id != 0) {
    if (!s.crash_memory)
      s.crash_memory.reset(new crash_notes::word[crash_notes::word_count]);
    h.node.program.crashes = std::make_shared<crash_notes>(s.crash_memory, h.node.program.id);
    h.node.program.probes = options_.has_probes ? make_local_prober(h.node) : nullptr;
  }
  h.node.timings = options_.timings;
  h.node.log = options_.log;
  h.node.state = s.state.get();
  h.node.saved = s.journal.get();
  h.links = s.links;
  h.target = s.journal;
  h.kept = {s.journal, s.state};
  h.seed = options_.seed;
  h.threads = !options_.deterministic;
  h.trace = options_.trace;
  h.verify = options_.verify;
  if (options_.wall_clock)
    h.wall_clock = std::bind_front(options_.wall_clock, s.spec.id);
  h.log = [logger = options_.logger, id = s.spec.id](severity level, std::string_view log_prefix,
                                                     const std::string& line) {
    logger(level, id, log_prefix, line);
  };
  h.fatal = [fatal = options_.fatal, id = s.spec.id](const std::string& message) {
    if (fatal)
      fatal(id, message);
    else
      ENSURE(false, text(id) + ": " + message);
  };
  // Actors may outlive their site for a message or two; a site never outlives the cluster.
  const std::weak_ptr<site> weak = s.weak_from_this();
  h.published = [this, weak](const role_address& address, const caf::strong_actor_ptr& handle) {
    if (const auto own = weak.lock())
      connect(*own, address, handle);
  };
  h.replies.add(edge_id{0}, [weak](std::vector<client_reply> replies) {
    if (const auto own = weak.lock())
      own->reply(std::move(replies));
  });
  h.withdrawn = [weak](const role_address& address) {
    if (const auto own = weak.lock()) {
      std::lock_guard lock{own->mutex};
      own->roles.erase(address);
    }
  };
  // The roles of the others that run already.
  for (const auto& other : all()) {
    std::lock_guard lock{other->mutex};
    for (const auto& [address, handle] : other->roles)
      if (s.reaches(*other))
        s.links->know(other->spec.id)
            .add(address,
                 options_.between ? options_.between(s.spec.id, other->spec.id, address, handle) : handle);
  }
  auto host = std::make_shared<node_host>(system_, std::move(h));
  std::lock_guard lock{s.mutex};
  s.host = std::move(host);
}

void local_cluster::connect(site& from, const role_address& role, const caf::strong_actor_ptr& handle) {
  {
    std::lock_guard lock{from.mutex};
    from.roles[role] = handle;
  }
  for (const auto& other : all())
    if (from.reaches(*other))
      other->links->know(from.spec.id)
          .add(role,
               options_.between ? options_.between(other->spec.id, from.spec.id, role, handle) : handle);
}

void local_cluster::submit(node_id node, client_request request, answer done) {
  std::shared_ptr<site> found;
  auto awaits_creation = false;
  {
    const std::shared_lock lock{mutex_};
    if (const auto i = sites_.find(node); i != sites_.end())
      found = i->second;
    awaits_creation = configured_keyspaces_.contains(request.shards.keyspace);
  }
  if (!found)
    done({request.id, errc::not_founded, payload{"there is no node " + text(node) + " in this cluster"}});
  else if (awaits_creation)
    found->submit_once_created(system_.clock(), request, std::move(done));
  else
    found->submit(std::move(request), std::move(done));
}

std::future<client_reply> local_cluster::write(node_id node, std::string key, std::string body,
                                               duration timeout) {
  auto promise = std::make_shared<std::promise<client_reply>>();
  submit(node, {token{}, request_kind::write, std::move(key), payload{std::move(body)}, timeout},
         [promise](client_reply reply) { promise->set_value(std::move(reply)); });
  return promise->get_future();
}

std::future<client_reply> local_cluster::read(node_id node, std::string query, duration timeout) {
  auto promise = std::make_shared<std::promise<client_reply>>();
  submit(node, {token{}, request_kind::read, {}, payload{std::move(query)}, timeout},
         [promise](client_reply reply) { promise->set_value(std::move(reply)); });
  return promise->get_future();
}

void local_cluster::crash(node_id node, std::size_t keep) {
  auto& s = at(node);
  std::shared_ptr<node_host> host;
  {
    std::lock_guard lock{s.mutex};
    host = std::exchange(s.host, nullptr);
  }
  if (!host)
    return;
  host->stop();
  for (const auto& other : all())
    if (other->spec.id != node)
      other->links->know(node).reset();
  std::map<token, answer> unanswered;
  {
    std::lock_guard lock{s.mutex};
    s.roles.clear();
    unanswered.swap(s.waiting);
  }
  s.keep = keep;
  for (auto& [id, done] : unanswered)
    done({id, errc::unknown_outcome, payload{"the node was stopped before it could respond"}});
}

void local_cluster::restart(node_id node) {
  auto& s = at(node);
  if (s.host)
    return;
  // Only now: an actor that was told to exit may still have saved what it had at hand.
  if (std::exchange(s.has_stopped_cleanly, false)) {
    s.keep = SIZE_MAX;
    s.state->flush();
    s.shards->flush();
  }
  s.journal->crash(std::min(s.keep, s.journal->unsynced()));
  s.state->crash();
  s.shards->crash();
  start(s);
}

void local_cluster::set_program(node_id node, machine_factory make_machine) {
  ENSURE(make_machine && make_machine()->name() == spec_.machine,
         "a node's program must have the state machine \"" + spec_.machine + "\"");
  at(node).program = make_machine;
  const std::unique_lock lock{mutex_};
  newest_program_ = std::move(make_machine);
}

void local_cluster::set_program(node_id node, machine_factory make_machine, std::uint64_t id) {
  set_program(node, std::move(make_machine));
  at(node).program_id = id;
  const std::unique_lock lock{mutex_};
  newest_program_id_ = id;
}

void local_cluster::mark_stopped_cleanly(node_id node) {
  at(node).has_stopped_cleanly = true;
}

void local_cluster::set_pools(node_id node, shared_pools pools) {
  at(node).pools = pools;
  const std::unique_lock lock{mutex_};
  newest_pools_ = std::move(pools);
}

std::shared_ptr<node_host> local_cluster::host_of(node_id node) const {
  return at(node).running_host();
}

void local_cluster::update_link(site& s, site& other) const {
  if (!s.reaches(other)) {
    other.links->know(s.spec.id).reset();
    s.links->know(other.spec.id).reset();
    return;
  }
  std::scoped_lock lock{s.mutex, other.mutex};
  for (const auto& [address, handle] : s.roles)
    other.links->know(s.spec.id).add(
        address, options_.between ? options_.between(other.spec.id, s.spec.id, address, handle) : handle);
  for (const auto& [address, handle] : other.roles)
    s.links->know(other.spec.id)
        .add(address,
             options_.between ? options_.between(s.spec.id, other.spec.id, address, handle) : handle);
}

void local_cluster::cut_off(node_id node, bool off) {
  auto& s = at(node);
  s.cut_off = off;
  for (const auto& other : all())
    if (other->spec.id != node)
      update_link(s, *other);
}

void local_cluster::partition(const std::vector<node_id>& side) {
  const auto sites = all();
  std::vector<bool> moved;
  moved.reserve(sites.size());
  for (const auto& s : sites) {
    const auto listed = std::ranges::find(side, s->spec.id) != side.end();
    moved.push_back(s->partitioned.exchange(listed) != listed);
  }
  for (std::size_t a = 0; a < sites.size(); ++a)
    for (std::size_t b = 0; b < a; ++b)
      if (moved[a] != moved[b])
        update_link(*sites[a], *sites[b]);
}

caf::strong_actor_ptr local_cluster::client_service_of(node_id node) const {
  return at(node).links->own().find(lasting_role(role_kind::client_service));
}

const store& local_cluster::state(node_id node) const {
  return *at(node).state;
}

std::shared_ptr<const store> local_cluster::shard_state(node_id node, group_id shard) const {
  return at(node).shards->find(shard);
}

status local_cluster::change_policy(node_id node, balancers::chosen_policy chosen) {
  auto& s = at(node);
  if (!s.host)
    return failure{errc::shutting_down, "this node is down"};
  return s.host->change_policy(std::move(chosen));
}

std::optional<node_id> local_cluster::find(const std::string& name) const {
  std::optional<node_id> out;
  for (const auto& s : all())
    if (s->spec.name == name)
      out = std::max(out.value_or(s->spec.id), s->spec.id);
  return out;
}

std::vector<node_id> local_cluster::nodes() const {
  std::vector<node_id> out;
  for (const auto& s : all())
    out.push_back(s->spec.id);
  return out;
}

status_board::contents local_cluster::figures(node_id node) const {
  const auto host = at(node).running_host();
  return host ? host->figures() : status_board::contents{};
}

shard_board::contents local_cluster::shard_figures(node_id node) const {
  const auto host = at(node).running_host();
  return host ? host->shard_figures() : shard_board::contents{};
}

}  // namespace quorate
