// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client_actor.hpp"

#include "actors/shell/actor_exceptions.hpp"
#include "actors/shell/io_bound.hpp"
#include "runtime/base/sockets/cluster_pin.hpp"
#include "runtime/client/client_keyspaces.hpp"
#include "runtime/client/client_pools.hpp"
#include "runtime/client/client_reads.hpp"
#include "runtime/messages/shell/client_messages.hpp"
#include "runtime/routing/shared_streams.hpp"

#include <caf/actor_clock.hpp>
#include <caf/actor_system.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <cstdio>
#include <cstdlib>
#include <random>
#include <utility>

namespace quorate {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds tick_every{10};
constexpr milliseconds hello_retry{100};
constexpr duration round_trip_max = std::chrono::seconds{1};
constexpr duration starts_within = std::chrono::seconds{1};
constexpr duration silent_within = std::chrono::seconds{5};  // a node binds its port before it reads its disk
constexpr std::size_t message_bytes_max = std::size_t{1} << 20;  // of several queries

struct client_actor {
  static inline const char* name = "client";

  client_actor(answerer_actor::pointer self, std::shared_ptr<client_inbox> inbox, client_actor_setup setup)
      : self_(self), inbox_(std::move(inbox)), setup_(std::move(setup)), number_(prng{~setup_.seed}.next()),
        core_(setup_.nodes, setup_.limits, setup_.seed), reads_(setup_.nodes, setup_.limits.retry_after),
        streams_(setup_.nodes, setup_.limits.retry_after),
        keyspaces_({number_, setup_.limits, setup_.seed, setup_.connections == nullptr && setup_.nodes == 1,
                    setup_.awaited_keyspace, setup_.more_awaited_keyspaces}),
        pools_({number_, setup_.nodes, setup_.connections == nullptr && setup_.nodes == 1}),
        why_(setup_.nodes), services_(setup_.nodes), attempts_(setup_.nodes) {}

  answerer_actor::behavior_type make_behavior() {
    // If only this actor ended, every later call would wait for ever.
    const auto end_program = [](const std::string& why) {
      static_cast<void>(std::fprintf(stderr, "%s\n", why.c_str()));
      std::abort();
    };
    if (setup_.connections != nullptr)
      end_with_exceptions(self_, end_program, "quorate: uncaught exception on a client's thread");
    self_->set_down_handler([this](caf::down_msg& msg) {
      for (std::size_t node = 0; node < services_.size(); ++node)
        if (services_[node] == msg.source) {
          services_[node] = nullptr;
          forget_connection(node);
        }
    });
    tick();
    return {
        [this](const client_welcome& msg) { welcome(msg); },
        [this](const client_refusal& msg) { refused(msg); },
        [this](const client_results& msg) {
          // Outcomes are valid whichever boot sent them. The node matters only for failure detection.
          for (std::size_t node = 0; node < services_.size(); ++node)
            if (services_[node] && services_[node] == self_->current_sender())
              core_.on(node, msg.list, now());
          take_fresh();
        },
        [this](const client_answers& msg) {
          for (std::size_t node = 0; node < services_.size(); ++node)
            if (services_[node] && services_[node] == self_->current_sender())
              for (const auto& one : msg.list)
                reads_.on(node, {one.id, one.code, one.body}, now());
          take_fresh();
        },
        [this](const client_dialled& msg) {
          if (!msg.handshake) {
            know_why(msg.attempt % client_nodes_max, msg.why, msg.may_come ? starts_within : silent_within);
            return;
          }
          why_[msg.attempt % client_nodes_max] = {};  // its response to the hello replaces earlier reasons
          attempts_[msg.attempt % client_nodes_max] = msg.attempt;
          send_hello(msg.handshake, msg.attempt);
        },
        [this](const client_wake&) { take_fresh(); },
        [this](const client_members& msg) { follow(msg); },
        [this](client_rows& msg) {
          for (std::size_t node = 0; node < services_.size(); ++node)
            if (services_[node] && services_[node] == self_->current_sender())
              for (auto& part : msg.list)
                streams_.on(node, std::move(part), now());
          take_fresh();
        },
        [this](const shard_replies& msg) {
          for (std::size_t node = 0; node < services_.size(); ++node)
            if (services_[node] && services_[node] == self_->current_sender())
              keyspaces_.on(node, msg, now());
          take_fresh();
        },
        [this](const pool_results& msg) {
          for (std::size_t node = 0; node < services_.size(); ++node)
            if (services_[node] && services_[node] == self_->current_sender())
              pools_.on(node, msg, now());
          take_fresh();
        },
        [this](const routes_reply& msg) {
          keyspaces_.on(msg, now());
          take_fresh();
        },
    };
  }

private:
  [[nodiscard]] time_point now() const {
    return std::chrono::duration_cast<time_point>(self_->clock().now().time_since_epoch());
  }

  template <class Message>
  void enqueue(const caf::strong_actor_ptr& to, Message&& message) {
    to->enqueue(self_->ctrl(), caf::make_message_id(), caf::make_message(std::forward<Message>(message)),
                self_->context());
  }

  void send_hello(const caf::strong_actor_ptr& to, std::uint64_t attempt) {
    hello_sent_[attempt % client_nodes_max] = now();
    enqueue(to, client_hello{.cluster = setup_.cluster,
                             .client = number_,
                             .attempt = attempt,
                             .answerer = caf::actor_cast<caf::strong_actor_ptr>(self_),
                             .principal = setup_.principal,
                             .version_max = client_versions.newest});
  }

  /// The attempt is repeated, because the node's configuration or users may change.
  void refused(const client_refusal& msg) {
    const auto node = msg.attempt % client_nodes_max;
    if (setup_.connections != nullptr) {
      know_why(node, setup_.connections->address_of(node) + " rejected the connection: " + msg.reason);
      return;
    }
    know_why(node, "the local node rejected the connection: " + msg.reason, starts_within);
    self_->run_delayed(hello_retry, [this, node, attempt = msg.attempt, service = self_->current_sender()] {
      if (service && attempts_[node] == attempt)
        send_hello(service, attempt);
    });
  }

  void set_connected(std::size_t node, bool connected) const {
    if (setup_.connections != nullptr)
      setup_.connections->set_connected(node, connected);
  }

  void welcome(const client_welcome& msg) {
    const auto node = msg.attempt % client_nodes_max;
    if (!msg.service || attempts_[node] != msg.attempt)
      return;
    if (setup_.connections != nullptr && msg.identity == client_welcome::no_identity) {
      // It may be about to bootstrap another cluster. The attempt is repeated.
      if (!pin_.identity().empty())
        return know_why(node, setup_.connections->address_of(node) + " has no cluster yet");
    } else if (setup_.connections != nullptr && !msg.identity.empty() &&
               !pin_.accept(setup_.connections->address_of(node), msg.identity)) {
      return avoid_foreign_node(node);
    }
    foreign_.erase(node);
    if (services_[node] != msg.service) {
      self_->monitor(caf::actor_cast<caf::actor>(msg.service));
      // A restarted node's welcome may overtake the news that its predecessor has exited.
      if (std::exchange(services_[node], nullptr))
        forget_connection(node);
    }
    // One node under two names, such as "localhost" and 127.0.0.1, is one node.
    for (std::size_t other = 0; setup_.connections != nullptr && other < services_.size(); ++other) {
      if (other == node || services_[other] != msg.service)
        continue;
      if (other < node) {
        setup_.connections->set_duplicate(node);
        return;
      }
      services_[other] = nullptr;
      setup_.connections->set_duplicate(other);
      forget_connection(other);
    }
    services_[node] = msg.service;
    reached_ = true;
    inbox_->never_reached = false;
    // A slower handshake has waited for something else than the network.
    if (const auto took = now() - hello_sent_[node]; setup_.connections != nullptr && took < round_trip_max) {
      core_.set_round_trip(node, took);
      reads_.set_round_trip(node, took);
      keyspaces_.set_round_trip(msg.node, took);
    }
    core_.connected(node, now());
    reads_.connected(node, now());
    streams_.connected(node, now());
    keyspaces_.connected(node, msg.node, now());
    pools_.connected(node);
    carry_out();
    set_connected(node, true);
  }

  void avoid_foreign_node(std::size_t node) {
    const auto why =
        setup_.connections->address_of(node) + " belongs to another cluster of this name, and is not used";
    if (foreign_.insert(node).second)
      setup_.warn(why);
    // A new cluster has taken the place of this one, so what a watch waits for is gone.
    if (2 * foreign_.size() > services_.size() &&
        std::ranges::none_of(services_, [](const auto& service) { return service != nullptr; })) {
      streams_.close(errc::compacted);
      keyspaces_.fail_all(errc::no_quorum, why);
      carry_out();
    }
  }

  void forget_connection(std::size_t node) {
    core_.lost(node, now());
    reads_.lost(node, now());
    streams_.lost(node, now());
    keyspaces_.lost(node, now());
    pools_.lost(node);
    carry_out();
    set_connected(node, false);
  }

  void follow(const client_members& members) {
    if (setup_.connections == nullptr || members.epoch < epoch_)
      return;
    epoch_ = members.epoch;
    members_ = members.addresses;
    update_connections();
  }

  /// Connects to the members, and to the nodes that hold shards of the keyspaces in use.
  void update_connections() {
    auto addresses = members_;
    for (const auto& holder : keyspaces_.addresses())
      if (std::ranges::find(members_, holder) == members_.end())
        addresses.push_back(holder);
    const auto changes = setup_.connections->set_members(addresses);
    for (std::size_t i = 0; i < changes.added; ++i) {
      core_.add_node();
      reads_.add_node();
      streams_.add_node();
      pools_.add_node();
      why_.emplace_back();
      services_.emplace_back();
      attempts_.emplace_back();
    }
    for (const auto node : changes.removed)
      if (std::exchange(services_[node], nullptr))
        forget_connection(node);
    carry_out();
  }

  void know_why(std::size_t node, std::string why, duration holds_after = {}) {
    // A reason that keeps changing must not postpone the report for ever.
    auto& known = why_[node];
    if (known.why.empty() || (known.may_start && holds_after != starts_within))
      known.from = now() + holds_after;
    else
      known.from = std::min(known.from, now() + holds_after);
    known.may_start = holds_after == starts_within && (known.may_start || known.why.empty());
    known.why = std::move(why);
    give_up_if_hopeless();
  }

  /// The reasons of all nodes if none was ever reached and none may still be starting; otherwise empty.
  [[nodiscard]] std::string hopeless() const {
    std::string all;
    for (const auto& [why, from, may_start] : why_) {
      if (reached_ || why.empty() || now() < from)
        return {};
      all += (all.empty() ? "" : "; ") + why;
    }
    return all;
  }

  /// What is known of the nodes while none was ever reached; otherwise empty.
  [[nodiscard]] std::string why_never_connected() const {
    if (reached_ || setup_.connections == nullptr)
      return {};
    std::string all;
    for (std::size_t node = 0; node < why_.size(); ++node)
      all += (all.empty() ? "" : "; ") + (why_[node].why.empty() ? setup_.connections->address_of(node) +
                                                                       " has not completed a handshake; "
                                                                       "check the client's TLS settings"
                                                                 : why_[node].why);
    return all;
  }

  void give_up_if_hopeless() {
    const auto why = hopeless();
    inbox_->never_reached = !why.empty();
    if (!why.empty()) {
      core_.refuse_waiting(errc::no_quorum);
      reads_.close(errc::no_quorum, payload{why});
      keyspaces_.fail_all(errc::no_quorum, why);
      pools_.refuse_waiting({errc::no_quorum, why});
      carry_out();
    }
  }

  void tick() {
    core_.tick(now());
    reads_.tick(now());
    streams_.tick(now());
    shared_.tick(now());
    if (!reached_)
      give_up_if_hopeless();
    carry_out();
    self_->run_delayed(tick_every, [this] { tick(); });
  }

  void take_fresh() {
    carry_out();
    auto closed = false;
    for (;;) {
      // Both lists keep their memory.
      auto& list = taken_;
      list.clear();
      std::vector<client_inbox::stream_request> streams;
      decltype(inbox_->descriptions_wanted) wanted;
      std::vector<std::string> warnings;
      {
        const std::lock_guard lock{inbox_->mutex};
        list.swap(inbox_->requests);
        streams.swap(inbox_->stream_requests);
        wanted.swap(inbox_->descriptions_wanted);
        warnings.swap(inbox_->warnings);
        closed = inbox_->closed;
      }
      for (const auto& message : warnings)
        setup_.warn(message);
      // A callback may have submitted more.
      if (list.empty() && streams.empty() && wanted.empty())
        break;
      const auto at = now();
      for (const auto& s : streams)
        take(s, at);
      for (auto& [keyspace, done] : wanted)
        keyspaces_.describe(keyspace, std::move(done), at);
      for (auto& r : list) {
        const auto id = keep_callback(r);
        if (r.pool_timeout > duration{})
          pools_.submit(id, std::move(r.body), r.is_idempotent, at + r.pool_timeout, std::move(r.stop));
        else if (!r.shards.keyspace.empty())
          keyspaces_.submit(id, r, at);
        else if (r.is_query)
          reads_.submit(id, r.linearizable, std::move(r.body), at + setup_.limits.deadline, at);
        else
          core_.submit(id, std::move(r.routing_key), std::move(r.body), at, std::move(r.idempotency));
      }
      give_up_if_hopeless();
      carry_out();
    }
    if (closed) {
      core_.close();
      reads_.close(errc::shutting_down, {});
      streams_.close(errc::shutting_down);
      pools_.close();
      keyspaces_.fail_all(errc::shutting_down, default_error_message(errc::shutting_down));
      carry_out();
      self_->quit();
    }
  }

  void take(const client_inbox::stream_request& s, time_point at) {
    constexpr std::size_t unacknowledged_max = std::size_t{256} << 10;
    if (s.begins && s.begins->only_key.outline != nullptr)
      shared_.open({.id = s.owner,
                    .from = s.begins->from,
                    .credits = s.begins->paced ? unacknowledged_max : 0,
                    .service = s.begins->service,
                    .only_new = s.begins->only_new,
                    .resumed = s.begins->resumed,
                    .shards = s.shards,
                    .key = s.begins->only_key.key,
                    .only_key = s.begins->only_key});
    else if (s.begins || !shared_.credit({s.owner, s.acknowledged.value_or(0), !s.acknowledged}))
      pass_to_source(s, at);
  }

  /// Returns whether the sources have got new orders.
  bool carry_out_shared() {
    auto todo = shared_.take_effects();
    for (const auto& order : todo.orders) {
      if (const auto* begin = std::get_if<feed_subscribe>(&order)) {
        const client_streams::wish wanted{begin->service,     begin->from,  begin->only_new,
                                          begin->credits > 0, {begin->key}, begin->resumed};
        pass_to_source({.owner = begin->id, .begins = wanted, .shards = begin->shards}, now());
      } else {
        const auto& credit = std::get<feed_credit>(order);
        pass_to_source(
            {.owner = credit.id, .acknowledged = credit.stop ? std::nullopt : std::optional{credit.bytes}},
            now());
      }
    }
    deliver(todo.parts);
    return !todo.orders.empty();
  }

  void pass_to_source(const client_inbox::stream_request& s, time_point at) {
    if (s.begins && !s.shards.keyspace.empty()) {
      keyspaces_.follow(s.owner, *s.begins, s.shards, at);
    } else if (s.begins) {
      streams_.begin(s.owner, *s.begins, at);
    } else if (s.acknowledged) {
      streams_.acknowledge(s.owner, *s.acknowledged);
      keyspaces_.acknowledge(s.owner, *s.acknowledged);
    } else {
      streams_.stop(s.owner);
      keyspaces_.stop(s.owner);
    }
  }

  [[nodiscard]] token keep_callback(backend::request& r) {
    if (free_.empty()) {
      free_.emplace_back(callbacks_.size());
      callbacks_.emplace_back();
    }
    const auto id = free_.back();
    free_.pop_back();
    callbacks_[id.value] = {std::move(r.done), r.is_query};
    return id;
  }

  void carry_out() {
    auto todo = core_.take();
    for (auto& c : todo.commands)
      if (services_[c.node])
        enqueue(services_[c.node], client_commands{number_, std::move(c.list)});
    for (auto& w : todo.withdrawals)
      if (services_[w.node])
        enqueue(services_[w.node], client_withdraw{number_, std::move(w.ids)});
    carry_out_streams();
    auto asked = reads_.take();
    std::map<std::size_t, client_queries> queries;
    std::map<std::size_t, std::size_t> bytes;
    for (auto& a : asked.asks) {
      auto& to = queries[a.node];
      if (bytes[a.node] > 0 && bytes[a.node] + a.request.size() > message_bytes_max) {
        if (services_[a.node])
          enqueue(services_[a.node], std::exchange(to, {}));
        bytes[a.node] = 0;
      }
      bytes[a.node] += a.request.size();
      to.client = number_;
      const auto left = std::chrono::duration_cast<milliseconds>(a.timeout).count();
      to.list.push_back({a.id, a.linearizable, std::move(a.request),
                         static_cast<std::uint64_t>(std::max<std::int64_t>(left, 1))});
    }
    for (auto& [node, list] : queries)
      if (services_[node])
        enqueue(services_[node], std::move(list));
    for (auto& r : todo.results)
      respond(r.id, {r.code, std::move(r.body), std::move(r.shown), r.shown_before});
    for (auto& r : asked.results)
      respond(r.id, {.code = r.code, .body = std::move(r.body), .responder = r.responder});
    carry_out_keyspaces();
    while (carry_out_shared()) {
      carry_out_streams();
      carry_out_keyspaces();
    }
    carry_out_pools();
  }

  void carry_out_pools() {
    auto todo = pools_.take(now());
    for (auto& [node, requests] : todo.requests)
      if (services_[node])
        enqueue(services_[node], std::move(requests));
    for (auto& result : todo.results)
      respond(result.id, {result.code, std::move(result.body)});
  }

  void carry_out_keyspaces() {
    auto todo = keyspaces_.take(now());
    for (auto& [node, calls] : todo.calls)
      if (services_[node])
        enqueue(services_[node], std::move(calls));
    for (auto& [node, request] : todo.lookups)
      if (services_[node])
        enqueue(services_[node], std::move(request));
    for (auto& [keyspace, description] : todo.described) {
      const std::lock_guard lock{inbox_->mutex};
      if (description.code == errc::ok)
        inbox_->keyspaces[keyspace] = std::move(description);
      else
        inbox_->keyspaces.erase(keyspace);
    }
    for (auto& [done, description] : todo.descriptions) {
      if (auto why = description.code == errc::no_quorum ? why_never_connected() : ""; !why.empty())
        description.why = std::move(why);
      done(description);
    }
    for (auto& [id, response] : todo.responses)
      respond(id, std::move(response));
    for (const auto& why : todo.stalls)
      setup_.warn("a watch is interrupted and keeps trying: " + why);
    deliver(todo.parts);
    if (todo.addresses_changed && setup_.connections != nullptr)
      update_connections();
  }

  void carry_out_streams() {
    auto todo = streams_.take();
    for (const auto& o : todo.orders)
      if (services_[o.node])
        enqueue(services_[o.node],
                client_follow{number_, o.id, static_cast<client_follow::step>(o.what), o.wanted.service,
                              o.wanted.from, o.wanted.only_new, o.credits, o.wanted.resumed});
    for (auto& refusal : todo.stalls) {
      if (refusal.empty())
        refusal = reached_ || hopeless().empty() ? "no node responds" : hopeless();
      setup_.warn("a watch is interrupted and keeps trying: " + refusal);
    }
    deliver(todo.parts);
  }

  void deliver(std::vector<feed_part>& parts) {
    for (auto& part : parts) {
      if (shared_.take(part))
        continue;
      std::shared_ptr<client_inbox::stream_receiver> to;
      {
        const std::lock_guard lock{inbox_->mutex};
        const auto found = inbox_->receivers.find(part.id);
        if (found == inbox_->receivers.end())
          continue;
        to = found->second;
      }
      if (part.code != errc::ok && part.why.empty())
        part.why = payload{default_error_message(part.code)};
      {
        const std::lock_guard lock{to->mutex};
        if (!to->cancelled)
          to->receive(part);
      }
      // Erased last, so that a concurrent `unfollow` waits for the callback.
      if (part.code != errc::ok) {
        const std::lock_guard lock{inbox_->mutex};
        inbox_->receivers.erase(part.id);
      }
    }
  }

  void respond(token id, backend::response response) {
    const auto [done, is_query] = std::exchange(callbacks_[id.value], {});
    free_.push_back(id);
    if (is_query) {
      const std::lock_guard lock{inbox_->mutex};
      --inbox_->open_queries;
    }
    if (const auto why = response.code == errc::no_quorum ? why_never_connected() : ""; !why.empty()) {
      response.body = payload{why};
    } else if (response.code != errc::ok && response.body.empty()) {
      const auto why = hopeless();
      response.body = payload{why.empty() ? default_error_message(response.code) : why};
    }
    done(response);
  }

  answerer_actor::pointer self_;
  std::shared_ptr<client_inbox> inbox_;
  client_actor_setup setup_;
  std::uint64_t number_;  ///< identifies this client to the nodes
  client_core core_;
  client_reads reads_;
  client_streams streams_;
  std::uint64_t last_shared_id_ = std::uint64_t{1} << 62;  ///< far above the IDs that owners get
  shared_streams shared_{{.new_id = [this] { return token{++last_shared_id_}; }}};
  client_keyspaces keyspaces_;
  client_pools pools_;
  struct reason {
    std::string why;
    time_point from{};       ///< ignored until then, because the node may be starting
    bool may_start = false;  ///< its port has only been closed so far
  };
  std::vector<reason> why_;           ///< why each node does not serve this client, if known
  std::uint64_t epoch_ = 0;           ///< of the members that are followed
  std::vector<std::string> members_;  ///< their addresses
  bool reached_ = false;              ///< some node has served us
  cluster_pin pin_;
  std::set<std::size_t> foreign_;  ///< the nodes that were reported as belonging to another cluster
  std::vector<caf::strong_actor_ptr> services_;
  std::vector<std::uint64_t> attempts_;
  std::map<std::size_t, time_point> hello_sent_;              ///< by node
  std::vector<std::pair<client::callback, bool>> callbacks_;  ///< by token, with whether it is a query's
  std::vector<token> free_;
  std::vector<backend::request> taken_;  ///< from the inbox
};

}  // namespace

caf::strong_actor_ptr spawn_client_actor(caf::actor_system& system, std::shared_ptr<client_inbox> inbox,
                                         client_actor_setup setup) {
  using impl = answerer_actor::stateful_impl<client_actor>;
  auto* loop = setup.loop;
  return caf::actor_cast<caf::strong_actor_ptr>(
      loop != nullptr ? system.spawn<io_bound<impl>>(loop, std::move(inbox), std::move(setup))
                      : system.spawn<impl>(std::move(inbox), std::move(setup)));
}

std::uint64_t random_seed() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

}  // namespace quorate
