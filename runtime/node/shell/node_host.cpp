// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shell/node_host.hpp"

#include "actors/shell/io_bound.hpp"
#include "actors/shell/journal_actor.hpp"
#include "balancers/balancer.hpp"
#include "runtime/base/files/process_limits.hpp"
#include "runtime/edges/edge.hpp"
#include "runtime/framework/pools/instances/pool_host.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/membership.hpp"
#include "runtime/node/guarded_admission.hpp"
#include "runtime/node/shell/keyspace_streams.hpp"
#include "runtime/node/shell/node_runner.hpp"
#include "runtime/node/shell/peer_intake.hpp"
#include "runtime/node/shell/pooled_threads.hpp"
#include "runtime/node/shell/user_query_pool.hpp"
#include "runtime/placement/planner.hpp"
#include "runtime/placement/reconciler.hpp"
#include "runtime/ports/native/client_service.hpp"
#include "runtime/replica/feed.hpp"
#include "runtime/replica/reader.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/routing/router.hpp"

#include <caf/init_global_meta_objects.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <condition_variable>
#include <iterator>
#include <mutex>
#include <thread>
#include <utility>

namespace quorate {

namespace {

using gateway_actor =
    caf::typed_actor<caf::result<void>(origin, client_replies), caf::result<void>(origin, feed_parts)>;

/// The host's own request. No external client's number gets there, and the other edges' ids are the program's.
constexpr token host_asks = request_token(external_clients, (std::uint64_t{1} << 56) - 1);

struct gateway_state {
  static inline const char* name = "gateway";

  using feed_sink = std::function<void(std::vector<feed_part>)>;
  gateway_state(gateway_actor::pointer, reply_router to, feed_sink feeds_to)
      : replies(std::move(to)), feeds(std::move(feeds_to)) {}
  gateway_actor::behavior_type make_behavior() {
    return {[this](const origin&, client_replies& msg) { replies.deliver(std::move(msg.list)); },
            [this](const origin&, feed_parts& msg) {
              if (feeds)
                feeds(std::move(msg.list));
            }};
  }

  reply_router replies;
  feed_sink feeds;
};

gateway_actor spawn_gateway(caf::actor_system& system, caf::execution_unit* loop, reply_router replies,
                            gateway_state::feed_sink feeds) {
  using impl = gateway_actor::stateful_impl<gateway_state>;
  return loop != nullptr ? system.spawn<io_bound<impl>>(loop, std::move(replies), std::move(feeds))
                         : system.spawn<impl>(std::move(replies), std::move(feeds));
}

std::shared_ptr<peer_intake> limit_intake(const shell_environment& environment, node_host_setup& setup,
                                          journal_actor_setup& writer) {
  if (disk_backed::of(*setup.node.state) == nullptr || !setup.published || !setup.threads)
    return nullptr;
  auto intake = std::make_shared<peer_intake>(environment, *setup.node.state);
  intake->measure(setup.node.measured);
  writer.committing = std::bind_front(&peer_intake::committing, intake);
  setup.node.intake = std::bind_front(&peer_intake::of, intake);
  setup.published = [intake, publish = setup.published](const role_address& at, const auto& handle) {
    publish(at, intake->guard(at, handle));
  };
  return intake;
}

}  // namespace

/// How many replicas have stepped aside.
struct node_host::aside_count {
  std::mutex mutex;
  std::condition_variable changed;
  std::size_t replicas = 0;
};

node_host::node_host(caf::actor_system& system, node_host_setup setup)
    : environment_(std::make_shared<shell_environment>()), board_(std::make_shared<status_board>()),
      actors_(std::make_shared<live_actors>()), streams_(std::make_shared<keyspace_streams>()),
      vital_(setup.fatal), system_(system), threads_(setup.threads), replies_(setup.replies),
      has_shards_(setup.shards != nullptr), aside_(std::make_shared<aside_count>()),
      program_(setup.node.program) {
  own_ = {cluster_hash(setup.node.cluster),
          group_id{0},
          epoch_id{0},
          setup.node.self,
          setup.node.disk,
          setup.node.boot,
          role_kind::gateway};
  environment_->links = setup.links;
  environment_->log = setup.log;
  environment_->trace = setup.trace;
  environment_->measure = setup.measure;
  environment_->mark = setup.mark;
  environment_->wall_clock = setup.wall_clock;
  environment_->verify = setup.verify;
  environment_->fatal = setup.fatal;
  environment_->seed = setup.seed;
  environment_->kept = std::move(setup.kept);
  environment_->loop = setup.loop;
  if (setup.threads) {
    environment_->detached = {role_kind::reader, role_kind::sync, role_kind::feed, role_kind::timekeeper};
    environment_->alarms = setup.alarms ? setup.alarms : std::make_shared<alarm_thread>();
    create_pools();
    setup.node.offload_of = [this](group_id group) { return offload_of(group); };
    // A view of a store in memory makes its next write copy all rows.
    if (setup.loop != nullptr && disk_backed::of(*setup.node.state) != nullptr)
      spread_work(setup.node);
  }
  attach_pools(setup);
  journal_actor_setup writer{setup.target, setup.fatal, setup.threads};
  writer.unit = journal_pool_.get();
  intake_ = limit_intake(*environment_, setup, writer);
  environment_->journal = spawn_journal(system, std::move(writer));
  environment_->rows = spawn_row_reader(system, {setup.target, setup.fatal, setup.threads});
  for (const auto& [name, actor] :
       {std::pair{"journal", caf::actor_cast<caf::strong_actor_ptr>(environment_->journal)},
        std::pair{"journal reader", caf::actor_cast<caf::strong_actor_ptr>(environment_->rows)}}) {
    actors_->add(actor);
    vital_.watch(actor, name);
  }

  node_runner_parts parts{.self = own_,
                          .environment = environment_,
                          .board = board_,
                          .shard_board = shard_board_,
                          .actors = actors_,
                          .vital = vital_,
                          .stores = setup.shards,
                          .disk_work = disk_pool_.get(),
                          .published = setup.published,
                          .withdrawn = setup.withdrawn,
                          .members_changed = setup.members_changed,
                          .restart = setup.restart,
                          .traced = setup.traced,
                          .intake = intake_};
  // Gateway, clients' service and node first: the roles that `node` starts talk to them.
  client_service_setup service{setup.node.cluster,
                               own_,
                               environment_->links,
                               [log = environment_->log](severity level, const std::string& line) {
                                 log(level, "client_service", line);
                               },
                               setup.rules,
                               setup.client_commands,
                               setup.node.machine,
                               with_guarded_admission(setup.node.make_machine, setup.node.machine, program_),
                               setup.access};
  service.identity = setup.identity;
  service.has_pool_roles = pools_ != nullptr;
  service.shards = [board = shard_board_] { return board->view(); };
  const auto clients = spawn_client_service(system, setup.loop, std::move(service));
  setup.replies.add(external_clients, [clients, aside = aside_](std::vector<client_reply> list) {
    if (const auto done = std::erase_if(list, [](const client_reply& r) { return r.id == host_asks; })) {
      const std::lock_guard lock{aside->mutex};
      aside->replicas += done;
      aside->changed.notify_all();
    }
    if (!list.empty())
      caf::anon_send(clients, client_replies{std::move(list)});
  });
  const auto feeds = [clients, streams = streams_,
                      edges = std::move(setup.feeds)](std::vector<feed_part> parts) {
    streams->note_ends(parts);
    const auto theirs = std::stable_partition(
        parts.begin(), parts.end(), [](const feed_part& p) { return edge_of(p.id) != external_clients; });
    if (theirs != parts.end()) {
      feed_parts out;
      out.list.assign(std::make_move_iterator(theirs), std::make_move_iterator(parts.end()));
      parts.erase(theirs, parts.end());
      caf::anon_send(clients, std::move(out));
    }
    if (edges && !parts.empty())
      edges(std::move(parts));
  };
  auto replies = spawn_gateway(system, setup.loop, std::move(setup.replies), feeds);
  parts.keep(lasting_role(role_kind::gateway), caf::actor_cast<caf::strong_actor_ptr>(replies));
  parts.keep(lasting_role(role_kind::client_service), caf::actor_cast<caf::strong_actor_ptr>(clients));
  node_ = caf::actor_cast<caf::strong_actor_ptr>(spawn_node(system, std::move(setup.node), std::move(parts)));
  vital_.watch(node_, "node");
  environment_->links->own().add(lasting_role(role_kind::node), node_);
}

node_host::~node_host() {
  stop();
}

void node_host::create_pools() {
  journal_pool_ = std::make_unique<worker_pool>(system_, "journal", 1);
  journal_pool_->post([] {});  // starts its thread
  const auto query_threads = std::clamp(own_limits().cpus / 2, 2U, 16U);
  query_pool_ = std::make_unique<worker_pool>(system_, "shard.query", query_threads);
  disk_pool_ = std::make_unique<worker_pool>(system_, "shard.disk", 2);
  for (const auto kind : environment_->detached)
    environment_->pools[kind] = kind == role_kind::sync ? disk_pool_.get() : query_pool_.get();
  long_query_pool_ = std::make_unique<worker_pool>(system_, "query.long", query_threads);
  user_query_pool_ = std::make_unique<user_query_pool>(
      [this](std::function<void()> body) { return system_.launch_thread("query.user", std::move(body)); },
      user_query_limits{.quick_max = query_threads});
}

void node_host::spread_work(node_setup& node) {
  const auto cpus = own_limits().cpus;
  // Each group has at most one batch here, so there is a thread for it even if all others are slow.
  constexpr std::size_t groups_max = 2 * limits::replicas_of_node_max;
  execution_pool_ = std::make_unique<user_query_pool>(
      [this](std::function<void()> body) { return system_.launch_thread("executor", std::move(body)); },
      user_query_limits{.threads_max = groups_max,
                        .threads_per_type_max = 1,
                        .quick_max = cpus,
                        .slow_after = std::chrono::milliseconds{10}});
  // This starts the first thread. A failure to start another one later only delays a batch.
  static_cast<void>(execution_pool_->post({}, [] {}));
  node.execution_of = [this](group_id group) {
    const auto shard = environment_->shards.find(group);
    return pooled_execution(*execution_pool_, group,
                            shard != environment_->shards.end() ? shard->second.kept : nullptr,
                            [this, group](log_index index) {
                              if (const auto handle = local_role<replica>(*environment_->links, group))
                                caf::anon_send(handle, own_, batch_executed{index});
                            });
  };
  node.readers = pooled_reads(*query_pool_, std::clamp(cpus, 1U, 8U));
}

reader_offload node_host::offload_of(group_id group) const {
  // The readers have ended before the pool stops, and the pool stops before this object is destroyed.
  return [this, group](long_query_task task) {
    const auto type = task.user_type;
    const auto run = [this, group, task = std::move(task)](duration waited) {
      auto notice = task(waited);
      if (const auto handle = local_role<reader>(*environment_->links, group); handle && notice)
        caf::anon_send(handle, own_, std::move(*notice));
    };
    auto work = [run, queued = std::chrono::steady_clock::now()] {
      run(std::chrono::steady_clock::now() - queued);
    };
    if (!type)
      long_query_pool_->post(std::move(work));
    else if (!user_query_pool_->post(*type, std::move(work)))
      run(duration::max());
  };
}

void node_host::step_aside(std::chrono::milliseconds within) {
  std::size_t asked = 0;
  for (const auto& [address, handle] : environment_->links->own().handles())
    if (address.role == role_kind::replica) {
      caf::anon_send(caf::actor_cast<actor_of<replica>>(handle), own_, node_stops{host_asks});
      ++asked;
    }
  std::unique_lock lock{aside_->mutex};
  aside_->changed.wait_for(lock, within, [&] { return aside_->replicas >= asked; });
}

void node_host::repair_programs(const program_request& request) {
  if (request.what == program_request::kind::resume && program_.crashes)
    program_.crashes->forget_queries();
  for (const auto& [address, handle] : environment_->links->own().handles())
    if (address.role == role_kind::replica)
      caf::anon_send(caf::actor_cast<actor_of<replica>>(handle), own_, request);
}

void node_host::stop() {
  vital_.stop();
  if (pools_)
    pools_->close();
  // The node's actor first. Under a deterministic scheduler it may get to start its roles only after this: it
  // finds that it is too late.
  if (const auto node = std::exchange(node_, nullptr)) {
    caf::anon_send_exit(caf::actor_cast<caf::actor>(node), caf::exit_reason::user_shutdown);
    if (threads_) {
      caf::scoped_actor self{system_};
      self->wait_for(caf::actor_cast<caf::actor>(node));
    }
  }
  const auto all = actors_->close();
  environment_->links->own().reset();
  if (environment_->alarms)
    environment_->alarms->stop();
  for (const auto& actor : all)
    caf::anon_send_exit(caf::actor_cast<caf::actor>(actor), caf::exit_reason::user_shutdown);
  if (!threads_)
    return;
  // Afterwards nobody touches journal and store any more.
  caf::scoped_actor self{system_};
  for (const auto& actor : all)
    self->wait_for(caf::actor_cast<caf::actor>(actor));
  if (execution_pool_)
    execution_pool_->stop();
  query_pool_->stop();
  disk_pool_->stop();
  journal_pool_->stop();
  long_query_pool_->stop();
  user_query_pool_->stop();
}

status node_host::change_policy(balancers::chosen_policy chosen) {
  const auto handle = local_role<balancer>(*environment_->links);
  if (!handle)
    return failure{errc::not_founded, "This node does not belong to a cluster yet."};
  caf::anon_send(handle, own_, policy_change{std::move(chosen)});
  return std::nullopt;
}

void node_host::tell_figures(wire::Figures now) {
  if (const auto handle = local_role<membership>(*environment_->links))
    caf::anon_send(handle, own_, own_figures{std::move(now)});
}

void node_host::tell_traced(traced_batch what) {
  if (const auto handle = local_role<membership>(*environment_->links))
    caf::anon_send(handle, own_, traced_batches{{std::move(what)}});
}

void node_host::tell_room(disk_level level) {
  // Before there is a cluster nobody needs to know; it is told again.
  tell_room(disk_room{level});
}

bool node_host::tell_room(const disk_room& room) {
  const auto handle = local_role<membership>(*environment_->links);
  if (handle)
    caf::anon_send(handle, own_, room);
  return static_cast<bool>(handle);
}

bool node_host::tell_measured(const disk_measured& measured) {
  if (intake_)
    intake_->measure(measured);
  const auto handle = local_role<reconciler>(*environment_->links);
  if (handle)
    caf::anon_send(handle, own_, measured);
  return static_cast<bool>(handle);
}

void node_host::save(std::vector<journal_op> rows, bool sync) {
  caf::anon_send(environment_->journal, journal_write{std::move(rows), sync, 0, nullptr});
}

client_reply node_host::without_shard_roles(token request) const {
  if (!has_shards_)
    return {request, errc::no_such_keyspace, payload{"this cluster cannot hold keyspaces"}};
  return {request, errc::not_founded, payload{"this node has no cluster yet"}};
}

void node_host::subscribe(feed_subscribe request) {
  const auto& all = *environment_->links;
  client_reply refusal{request.id, errc::not_founded, payload{"this node has no cluster yet"}};
  if (request.shards.keyspace.empty()) {
    if (const auto handle = local_role<feed>(all))
      return caf::anon_send(handle, own_, std::move(request));
  } else if (const auto handle = local_role<router>(all)) {
    streams_->add(request.id);
    return caf::anon_send(handle, own_, keyspace_subscribe{std::move(request)});
  } else {
    refusal = without_shard_roles(refusal.id);
  }
  if (const auto gateway = local_actor<gateway_actor>(all, role_kind::gateway))
    caf::anon_send(gateway, own_, feed_parts{{{refusal.id, {}, refusal.code, refusal.body}}});
}

void node_host::give_credit(feed_credit credit) {
  if (!streams_->takes(credit)) {
    if (const auto handle = local_role<feed>(*environment_->links))
      caf::anon_send(handle, own_, credit);
  } else if (const auto handle = local_role<router>(*environment_->links)) {
    caf::anon_send(handle, own_, keyspace_credit{credit});
  }
}

void node_host::administer(keyspace_admin request) {
  if (const auto handle = local_role<planner>(*environment_->links))
    caf::anon_send(handle, own_, std::move(request));
  else
    replies_.deliver({without_shard_roles(request.id)});
}

void node_host::change(std::vector<change_request> requests) {
  if (const auto handle = local_role<replica>(*environment_->links)) {
    caf::anon_send(handle, own_, change_requests{std::move(requests)});
    return;
  }
  client_replies refused;
  for (const auto& r : requests)
    refused.list.push_back({r.id, errc::not_founded, payload{"this node has no cluster yet"}});
  replies_.deliver(std::move(refused.list));
}

void node_host::submit(std::vector<client_request> requests) {
  const auto pool_calls = std::erase_if(requests, [this](const client_request& request) {
    if (request.for_pool)
      submit_to_pools(request);
    return request.for_pool;
  });
  if (pool_calls > 0 && requests.empty())
    return;
  const auto in_group_0 = [](const client_request& r) { return r.shards.keyspace.empty(); };
  if (std::ranges::all_of(requests, in_group_0))
    return submit_to_edge(std::move(requests));
  if (std::ranges::none_of(requests, in_group_0))
    return submit_to_router(std::move(requests));
  std::vector<client_request> for_edge;
  std::vector<client_request> for_router;
  for (auto& request : requests)
    (in_group_0(request) ? for_edge : for_router).push_back(std::move(request));
  submit_to_edge(std::move(for_edge));
  submit_to_router(std::move(for_router));
}

void node_host::submit_to_router(std::vector<client_request> requests) {
  if (const auto handle = local_role<router>(*environment_->links))
    return caf::anon_send(handle, own_, keyspace_requests{std::move(requests)});
  std::vector<client_reply> refused;
  refused.reserve(requests.size());
  for (const auto& request : requests)
    refused.push_back(without_shard_roles(request.id));
  replies_.deliver(std::move(refused));
}

void node_host::submit_to_edge(std::vector<client_request> requests) {
  if (const auto handle = local_role<edge>(*environment_->links)) {
    caf::anon_send(handle, own_, client_requests{std::move(requests)});
    return;
  }
  if (const auto handle = local_actor<node_actor>(*environment_->links, role_kind::node)) {
    caf::anon_send(handle, own_, client_requests{std::move(requests)});
    return;
  }
  client_replies refused;
  for (const auto& r : requests)
    refused.list.push_back({r.id, errc::shutting_down, payload{"this node is stopping"}});
  replies_.deliver(std::move(refused.list));
}

}  // namespace quorate
