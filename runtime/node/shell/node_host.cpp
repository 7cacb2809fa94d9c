// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shell/node_host.hpp"

#include "actors/shell/actor_exceptions.hpp"
#include "actors/shell/io_bound.hpp"
#include "actors/shell/role_spawner.hpp"
#include "balancers/balancer.hpp"
#include "runtime/edges/edge.hpp"
#include "runtime/edges/shell/client_service.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/membership.hpp"
#include "runtime/replica/feed.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/storage/journal_actor.hpp"

#include <caf/init_global_meta_objects.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <iterator>
#include <mutex>
#include <set>
#include <utility>

namespace quorate {

namespace {

using node_actor =
    caf::typed_actor<caf::result<void>(origin, founded), caf::result<void>(origin, not_founded),
                     caf::result<void>(origin, connectivity), caf::result<void>(origin, replica_stats),
                     caf::result<void>(origin, client_requests), caf::result<void>(origin, balancer_stats),
                     caf::result<void>(origin, sync_stats), caf::result<void>(origin, handover),
                     caf::result<void>(origin, epoch_began), caf::result<void>(origin, epochs_retired),
                     caf::result<void>(origin, record_changed)>;
using gateway_actor =
    caf::typed_actor<caf::result<void>(origin, client_replies), caf::result<void>(origin, feed_parts)>;

/// The messages that the actor of every role accepts.
using any_role_actor = caf::typed_actor<caf::result<void>(start_role), caf::result<void>(role_identity)>;

/// Returns the local actor of this kind, or null if it does not run. \pre it implements `Handle`
template <class Handle>
Handle local_actor(const links& all, role_kind kind) {
  return caf::actor_cast<Handle>(all.own().find(lasting_role(kind)));
}

template <class Role>
actor_of<Role> local_role(const links& all) {
  return local_actor<actor_of<Role>>(all, Role::kind);
}

/// What the node's actor, its runner and its owner share.
struct shared_parts {
  std::shared_ptr<shell_environment> environment;
  std::shared_ptr<status_board> board;
  std::shared_ptr<std::vector<caf::strong_actor_ptr>> actors;
  std::shared_ptr<std::mutex> mutex;
  std::shared_ptr<bool> stopped;  ///< guarded by `mutex`
  std::function<void(const role_address&, const caf::strong_actor_ptr&)> published;
  std::function<void(const role_address&)> withdrawn;
  std::function<void(const wire::Epoch&)> members_changed;
  std::function<void()> restart;
  std::function<void(const std::vector<traced_batch>&)> traced;
  vital_parts vital;

  /// False where the owner has stopped already: then the actor is asked to end.
  bool keep(const role_address& address, const caf::strong_actor_ptr& handle) {
    {
      std::lock_guard lock{*mutex};
      if (*stopped) {
        caf::anon_send_exit(caf::actor_cast<caf::actor>(handle), caf::exit_reason::user_shutdown);
        return false;
      }
      actors->push_back(handle);
    }
    vital.watch(handle, text(address));
    environment->links->own().add(address, handle);
    return true;
  }
  /// One more address of an actor that is kept.
  void also_found_at(const role_address& address, const caf::strong_actor_ptr& handle) const {
    environment->links->own().add(address, handle);
  }
};

/// The node's actor: owns the `node` that assembles the roles, and runs them.
struct node_state : role_runner {
  static inline const char* name = "node";

  node_state(node_actor::pointer self, node_setup setup, shared_parts parts)
      : self_(self), parts_(std::move(parts)), node_(std::move(setup), *this) {}

  node_actor::behavior_type make_behavior() {
    ignore_unexpected_messages(self_);  // other nodes have its handle
    end_with_exceptions(self_, parts_.environment->fatal, "node");
    // Not only by whoever spawned this actor: where the cluster is founded already, founding says so at once,
    // perhaps before that thread gets to it.
    const auto address = lasting_role(role_kind::node);
    const auto own = caf::actor_cast<caf::strong_actor_ptr>(self_);
    parts_.environment->links->own().add(address, own);
    // Balancers of other nodes hand commands over to this one.
    if (parts_.published)
      parts_.published(address, own);
    node_.start();
    launch();
    return {
        [this](const origin&, const founded& msg) {
          node_.on(msg);
          launch();
          if (!node_.has_group())
            return;
          tell_members(node_.record());
          parts_.board->set([&](auto& board) {
            board.founded = true;
            board.members = node_.members();
            board.protocol = msg.protocol;
          });
        },
        [this](const origin&, const epoch_began& msg) {
          node_.on(msg);
          launch();
          tell_members(msg.record);
          parts_.board->set([&](auto& board) {
            board.members = members_of(msg.record);
            board.protocol = msg.record.protocol();
          });
        },
        [this](const origin&, const epochs_retired& msg) { node_.on(msg); },
        [this](const origin&, const record_changed& msg) {
          node_.on(msg);
          tell_members(msg.record);
        },
        [this](const origin&, const not_founded& msg) {
          parts_.board->set([&](auto& board) {
            board.reason = msg.reason;
            board.fenced = msg.fenced;
          });
        },
        [this](const origin&, const connectivity& msg) {
          if (!msg.traced.empty() && parts_.traced)
            parts_.traced(msg.traced);
          parts_.board->set([&](auto& board) {
            board.peers = msg;
            board.peers_at = std::chrono::steady_clock::now();
          });
        },
        [this](const origin&, const replica_stats& msg) {
          parts_.board->set([&](auto& board) { board.replica = msg; });
        },
        // Only those that came before the edge could be found; it runs by now.
        [this](const origin& from, const client_requests& msg) { pass_on<edge>(from, msg); },
        [this](const origin&, const balancer_stats& msg) {
          parts_.board->set([&](auto& board) { board.balancer = msg; });
        },
        [this](const origin&, const sync_stats& msg) {
          parts_.board->set([&](auto& board) { board.sync = msg; });
        },
        // The replica judges whether the sender counts, and answers it.
        [this](const origin& from, handover& msg) {
          const auto bytes = wire_size(msg);
          if (!pass_on<replica>(from, submission{std::move(msg.commands)}))
            if (auto* link = parts_.environment->links->find(from.node))
              link->received(bytes);
        },
    };
  }

  void adopt(const role_identity& identity) override {
    if (const auto role = local_actor<any_role_actor>(*parts_.environment->links, identity.at.role))
      self_->send(role, identity);
  }

  /// The owner, who finds them, and the clients of other processes, who follow them.
  void tell_members(const wire::Epoch& record) {
    if (parts_.members_changed)
      parts_.members_changed(record);
    client_members places;
    places.epoch = record.number();
    for (const auto& m : record.members())
      if (!m.address().empty())
        places.addresses.push_back(m.address());
    if (const auto service =
            local_actor<client_service_actor>(*parts_.environment->links, role_kind::client_service))
      caf::anon_send(service, std::move(places));
  }
  void restart() override {
    if (parts_.restart)
      parts_.restart();
  }

  void retire(group_id group, epoch_id below) override {
    const auto all = parts_.environment->links->own().handles();
    std::set<caf::strong_actor_ptr> ended;
    for (const auto& [address, handle] : all)
      if (lives_in_epoch(address.role) && address.group == group && address.epoch < below) {
        parts_.environment->links->own().remove(address);
        // One may serve several kinds.
        if (ended.insert(handle).second)
          parts_.vital.release(handle);
        if (parts_.withdrawn)
          parts_.withdrawn(address);
      }
    for (const auto& handle : ended)
      caf::anon_send_exit(caf::actor_cast<caf::actor>(handle), caf::exit_reason::user_shutdown);
    std::vector<journal_op> ops;
    for (const auto role : {role_kind::proposer, role_kind::acceptor, role_kind::learner})
      ops.push_back({key_prefix_of({group, epoch_id{0}, role}), key_prefix_of({group, below, role}),
                     std::nullopt, true});
    caf::anon_send(parts_.environment->journal, journal_write{std::move(ops), false, 0, nullptr});
  }

  void run(std::unique_ptr<any_role> role, const role_identity& identity) override {
    const auto* spawner = role->spawner();
    const std::vector<role_kind> also(role->kinds().begin() + 1, role->kinds().end());
    const auto handle = spawner->spawn(std::move(role), self_->system(), parts_.environment, identity);
    if (!parts_.keep(identity.at, handle))
      return;
    spawned_.emplace_back(identity.at, handle);
    for (const auto kind : also) {
      const auto address = address_of(kind, identity.at);
      parts_.also_found_at(address, handle);
      spawned_.emplace_back(address, handle);
    }
  }

  /// Starts what was spawned, once all of it can be found: a message to a neighbour that is not there yet
  /// would be lost, and nobody sends again within a node.
  void launch() {
    for (const auto& [address, handle] : spawned_) {
      self_->send(caf::actor_cast<any_role_actor>(handle), start_role{});
      if (parts_.published)
        parts_.published(address, handle);
    }
    spawned_.clear();
  }

private:
  /// \returns whether there is such a role
  template <class Role, class Message>
  bool pass_on(const origin& from, Message&& message) {
    const auto role = local_role<Role>(*parts_.environment->links);
    if (role)
      self_->send(role, from, std::forward<Message>(message));
    return static_cast<bool>(role);
  }

  node_actor::pointer self_;
  shared_parts parts_;
  std::vector<std::pair<role_address, caf::strong_actor_ptr>> spawned_;
  node node_;
};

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

}  // namespace

node_host::node_host(caf::actor_system& system, node_host_setup setup)
    : environment_(std::make_shared<shell_environment>()), board_(std::make_shared<status_board>()),
      actors_(std::make_shared<std::vector<caf::strong_actor_ptr>>()), mutex_(std::make_shared<std::mutex>()),
      stopped_(std::make_shared<bool>(false)), vital_(setup.fatal), system_(system), threads_(setup.threads),
      replies_(setup.replies) {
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
  environment_->verify = setup.verify;
  environment_->fatal = setup.fatal;
  environment_->seed = setup.seed;
  environment_->kept = std::move(setup.kept);
  environment_->loop = setup.loop;
  if (setup.threads) {
    environment_->detached = {role_kind::reader, role_kind::sync, role_kind::feed, role_kind::timekeeper};
    environment_->alarms = setup.alarms ? setup.alarms : std::make_shared<alarm_thread>();
  }
  environment_->journal = spawn_journal(system, {setup.target, setup.fatal, setup.threads});
  environment_->rows = spawn_row_reader(system, {setup.target, setup.fatal, setup.threads});
  actors_->push_back(caf::actor_cast<caf::strong_actor_ptr>(environment_->journal));
  actors_->push_back(caf::actor_cast<caf::strong_actor_ptr>(environment_->rows));

  vital_.watch(actors_->at(0), "journal");
  vital_.watch(actors_->at(1), "journal reader");

  shared_parts parts{environment_,  board_,          actors_,         mutex_,
                     stopped_,      setup.published, setup.withdrawn, setup.members_changed,
                     setup.restart, setup.traced,    vital_};
  // Gateway, clients' service and node first: the roles that `node` starts talk to them.
  client_service_setup service{setup.node.cluster,
                               own_,
                               environment_->links,
                               [log = environment_->log](severity level, const std::string& line) {
                                 log(level, "client_service", line);
                               },
                               setup.rules,
                               setup.client_commands,
                               setup.restricted,
                               setup.node.machine,
                               setup.node.make_machine,
                               setup.access};
  const auto clients = spawn_client_service(system, setup.loop, std::move(service));
  const auto aside = std::make_shared<std::promise<void>>();
  aside_ = aside->get_future().share();
  setup.replies.add(external_clients, [clients, aside, told = false](std::vector<client_reply> list) mutable {
    if (std::erase_if(list, [](const client_reply& r) { return r.id == host_asks; }) > 0 &&
        !std::exchange(told, true))
      aside->set_value();
    if (!list.empty())
      caf::anon_send(clients, client_replies{std::move(list)});
  });
  const auto feeds = [clients, edges = std::move(setup.feeds)](std::vector<feed_part> parts) {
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
  auto node = system.spawn<node_actor::stateful_impl<node_state>>(std::move(setup.node), parts);
  node_ = caf::actor_cast<caf::strong_actor_ptr>(node);
  vital_.watch(node_, "node");
  environment_->links->own().add(lasting_role(role_kind::node), node_);
}

node_host::~node_host() {
  stop();
}

void node_host::step_aside(std::chrono::milliseconds within) {
  const auto handle = local_role<replica>(*environment_->links);
  if (!handle)
    return;
  caf::anon_send(handle, own_, node_stops{host_asks});
  aside_.wait_for(within);
}

void node_host::stop() {
  vital_.stop();
  // The node's actor first. Under a deterministic scheduler it may get to start its roles only after this: it
  // finds that it is too late.
  if (const auto node = std::exchange(node_, nullptr)) {
    caf::anon_send_exit(caf::actor_cast<caf::actor>(node), caf::exit_reason::user_shutdown);
    if (threads_) {
      caf::scoped_actor self{system_};
      self->wait_for(caf::actor_cast<caf::actor>(node));
    }
  }
  std::vector<caf::strong_actor_ptr> all;
  {
    std::lock_guard lock{*mutex_};
    all.swap(*actors_);
    *stopped_ = true;
  }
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
  if (const auto handle = local_role<membership>(*environment_->links))
    caf::anon_send(handle, own_, disk_room{level});
}

void node_host::save(std::vector<journal_op> rows, bool sync) {
  caf::anon_send(environment_->journal, journal_write{std::move(rows), sync, 0, nullptr});
}

void node_host::subscribe(feed_subscribe request) {
  if (const auto handle = local_role<feed>(*environment_->links)) {
    caf::anon_send(handle, own_, std::move(request));
    return;
  }
  if (const auto gateway = local_actor<gateway_actor>(*environment_->links, role_kind::gateway))
    caf::anon_send(
        gateway, own_,
        feed_parts{{{request.id, {}, errc::not_founded, payload{"this node has no cluster yet"}}}});
}

void node_host::give_credit(feed_credit credit) {
  if (const auto handle = local_role<feed>(*environment_->links))
    caf::anon_send(handle, own_, credit);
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
