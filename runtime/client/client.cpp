// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/client/client.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/shell/io_bound.hpp"
#include "actors/wording.hpp"
#include "runtime/client/client_reads.hpp"
#include "runtime/client/client_streams.hpp"
#include "runtime/messages/shell/client_messages.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/sockets/ip_address.hpp"
#include "runtime/transport/dial.hpp"
#include "runtime/transport/transport.hpp"

#include <caf/actor_clock.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <atomic>
#include <condition_variable>
#include <cstdio>
#include <future>
#include <mutex>
#include <random>
#include <stdexcept>
#include <thread>
#include <utility>

namespace quorate {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds tick_every{10};
constexpr milliseconds handshake_timeout{1'000};
constexpr milliseconds backoff_min{20};
constexpr milliseconds backoff_max{1'000};
constexpr duration suspect_after = std::chrono::seconds{2};  // a connection on which nothing comes

/// Not for ever: the cluster forgets idempotency keys when enough others have come.
constexpr std::chrono::seconds settled_within{60};
constexpr duration starts_within = std::chrono::seconds{1};
constexpr duration silent_within = std::chrono::seconds{5};  // a node takes its port before it reads its disk
constexpr std::size_t message_bytes_max = std::size_t{1} << 20;  // of several queries
constexpr std::size_t reads_max = 4'096;                         // without an answer
/// A node's attempts are its number, and this more each time.
constexpr std::uint64_t nodes_max = 1'024;

/// Where nobody has said more.
std::string sentence_of(errc code) {
  switch (code) {
  case errc::no_quorum:
    return "the request was not committed before its deadline and will not be executed; check that a "
           "majority of the members is up";
  case errc::unknown_outcome:
    return "the deadline has passed; the command may or may not have been executed, and may still be";
  case errc::overloaded:
    return "too many pending commands or queries; retry later";
  case errc::shutting_down:
    return "this client is closed";
  case errc::too_large:
    return "command too large: the limit is " + std::to_string(limits::command_bytes_max) +
           " bytes for a command, and for its key " + std::to_string(limits::key_bytes_max);
  default:
    return std::string{to_string(code)};
  }
}

struct stream_request {
  token owner;
  std::optional<client_streams::wish> begins;  ///< nothing: it ends
};

/// Whom a stream is for. The mutex is held while it is told, and while it goes: by itself, too.
struct followed {
  std::recursive_mutex mutex;
  client::follower told;
  bool gone = false;
};

struct request {
  std::string key;
  payload body;
  std::string idempotency;
  client::callback done;
  bool reads = false;
  bool linearizable = true;
};

std::uint64_t random_number() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

/// Before any actor system is made.
void know_messages() {
  static std::once_flag once;
  std::call_once(once, [] {
    register_messages();
    transport::register_messages();
  });
}

}  // namespace

/// What the client, its actor and its diallers share.
struct client::shared {
  /// A node that this client knows of: the owner's first, then those that members have told of.
  struct place {
    client_node where;
    bool told = false;  ///< by members, not by the owner
    bool connected = false;
    bool gone = false;  ///< no member any more, or the same node as another place: not looked for
  };

  explicit shared(client_options given) : options(std::move(given)) {
    for (const auto& n : options.nodes)
      places.push_back({.where = n});
  }

  const client_options options;
  const std::uint64_t number = random_number();  ///< this client's
  caf::actor_system_config config;
  std::unique_ptr<caf::actor_system> system;
  std::shared_ptr<transport_guard> guard;
  answerer_actor actor;
  std::vector<std::thread> diallers;

  std::mutex mutex;
  std::condition_variable changed;
  std::vector<request> fresh;  ///< not seen by the actor yet
  std::size_t reads = 0;       ///< without an answer
  std::mutex refused_mutex;
  std::string refused;                     ///< why TLS has ended a connection last
  std::atomic<std::uint64_t> refusals{0};  ///< how often `refused` was set
  std::atomic<bool> never_reached{false};  ///< and why is known of all nodes
  std::vector<stream_request> fresh_streams;
  std::map<token, std::shared_ptr<followed>> followers;
  std::uint64_t streams = 0;  ///< that there ever were
  std::vector<place> places;
  bool closed = false;

  /// \pre the mutex is held: `close` cannot take the actor away
  void take(request&& r) {
    fresh.push_back(std::move(r));
    // Whoever found it empty wakes the actor, for all.
    if (fresh.size() == 1)
      caf::anon_send(actor, client_wake{});
  }
  void warn(const std::string& message) const {
    if (options.on_warning)
      options.on_warning(message);
    else
      static_cast<void>(std::fputs(("quorate: " + message + "\n").c_str(), stderr));
  }
  void set_connected(std::size_t node, bool yes) {
    {
      const std::lock_guard lock{mutex};
      places[node].connected = yes;
    }
    changed.notify_all();
  }
  void set_gone(std::size_t node, bool yes) {
    {
      const std::lock_guard lock{mutex};
      places[node].gone = yes;
    }
    changed.notify_all();
  }
};

namespace {

/// Carries out what the core decides.
struct answerer {
  static inline const char* name = "client";

  answerer(answerer_actor::pointer self, client::shared* shared)
      : self_(self), shared_(*shared),
        core_(shared->options.nodes.size(), shared->options.limits, random_number()),
        reads_(shared->options.nodes.size(), shared->options.limits.retry_after),
        streams_(shared->options.nodes.size(), shared->options.limits.retry_after),
        why_(shared->options.nodes.size()), services_(shared->options.nodes.size()),
        attempts_(shared->options.nodes.size()) {}

  answerer_actor::behavior_type make_behavior() {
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
        // The dialler tries again: a node may have been configured anew meanwhile.
        [this](const client_refusal& msg) {
          know_why(msg.attempt % nodes_max,
                   address_of(msg.attempt % nodes_max) + " rejected the connection: " + msg.reason);
        },
        [this](const client_results& msg) {
          // Outcomes of any boot are true; which node it is matters for its silence only.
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
            know_why(msg.attempt % nodes_max, msg.why, msg.may_come ? starts_within : silent_within);
            return;
          }
          why_[msg.attempt % nodes_max] = {};  // it speaks: what it says next counts
          attempts_[msg.attempt % nodes_max] = msg.attempt;
          enqueue(msg.handshake, client_hello{.cluster = shared_.options.cluster,
                                              .client = shared_.number,
                                              .attempt = msg.attempt,
                                              .answerer = caf::actor_cast<caf::strong_actor_ptr>(self_),
                                              .version_max = client_versions.newest});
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

  void welcome(const client_welcome& msg) {
    const auto node = msg.attempt % nodes_max;
    if (!msg.service || attempts_[node] != msg.attempt)
      return;
    if (services_[node] != msg.service)
      self_->monitor(caf::actor_cast<caf::actor>(msg.service));
    // One node under two names, such as "localhost" and 127.0.0.1, is one node.
    for (std::size_t other = 0; other < services_.size(); ++other) {
      if (other == node || services_[other] != msg.service)
        continue;
      if (other < node) {
        shared_.set_gone(node, true);
        return;
      }
      services_[other] = nullptr;
      shared_.set_gone(other, true);
      forget_connection(other);
    }
    services_[node] = msg.service;
    reached_ = true;
    shared_.never_reached = false;
    core_.connected(node, now());
    reads_.connected(node, now());
    streams_.connected(node, now());
    carry_out();
    shared_.set_connected(node, true);
  }

  void forget_connection(std::size_t node) {
    core_.lost(node, now());
    reads_.lost(node, now());
    streams_.lost(node, now());
    carry_out();
    shared_.set_connected(node, false);
  }

  [[nodiscard]] std::string address_of(std::size_t node) const {
    const std::lock_guard lock{shared_.mutex};
    return endpoint(shared_.places[node].where.host, shared_.places[node].where.port);
  }

  /// The members are these now: new ones are looked for, and those of old that nobody but members has told of are not.
  void follow(const client_members& now);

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

  /// What all nodes have said, where none was ever reached; empty where there is hope.
  [[nodiscard]] std::string hopeless() const {
    std::string all;
    for (const auto& [why, from, may_start] : why_) {
      if (reached_ || why.empty() || now() < from)
        return {};
      all += (all.empty() ? "" : "; ") + why;
    }
    return all;
  }

  void give_up_if_hopeless() {
    const auto why = hopeless();
    shared_.never_reached = !why.empty();
    if (!why.empty()) {
      core_.refuse_waiting(errc::no_quorum);
      reads_.close(errc::no_quorum, payload{why});
      carry_out();
    }
  }

  void tick() {
    core_.tick(now());
    reads_.tick(now());
    streams_.tick(now());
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
      std::vector<stream_request> streams;
      {
        const std::lock_guard lock{shared_.mutex};
        list.swap(shared_.fresh);
        streams.swap(shared_.fresh_streams);
        closed = shared_.closed;
      }
      // A callback may have submitted more.
      if (list.empty() && streams.empty())
        break;
      const auto at = now();
      for (const auto& s : streams)
        s.begins ? streams_.begin(s.owner, *s.begins, at) : streams_.stop(s.owner);
      for (auto& r : list) {
        token id{callbacks_.size()};
        if (free_.empty()) {
          callbacks_.push_back(std::move(r.done));
        } else {
          id = free_.back();
          free_.pop_back();
          callbacks_[id.value] = std::move(r.done);
        }
        if (r.reads)
          reads_.submit(id, r.linearizable, std::move(r.body), at + shared_.options.limits.deadline, at);
        else
          core_.submit(id, std::move(r.key), std::move(r.body), at, std::move(r.idempotency));
      }
      give_up_if_hopeless();
      carry_out();
    }
    if (closed) {
      core_.close();
      reads_.close(errc::shutting_down, {});
      streams_.close(errc::shutting_down);
      carry_out();
      self_->quit();
    }
  }

  void carry_out() {
    auto todo = core_.take();
    for (auto& c : todo.commands)
      if (services_[c.node])
        enqueue(services_[c.node], client_commands{shared_.number, std::move(c.list)});
    for (auto& w : todo.withdrawals)
      if (services_[w.node])
        enqueue(services_[w.node], client_withdraw{shared_.number, std::move(w.ids)});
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
      to.client = shared_.number;
      const auto left = std::chrono::duration_cast<milliseconds>(a.timeout).count();
      to.list.push_back({a.id, a.linearizable, std::move(a.request),
                         static_cast<std::uint64_t>(std::max<std::int64_t>(left, 1))});
    }
    for (auto& [node, list] : queries)
      if (services_[node])
        enqueue(services_[node], std::move(list));
    for (auto& r : todo.results)
      answer(r.id, r.code, std::move(r.body), std::move(r.shown), r.shown_before);
    for (auto& r : asked.results) {
      {
        const std::lock_guard lock{shared_.mutex};
        --shared_.reads;
      }
      answer(r.id, r.code, std::move(r.body));
    }
  }

  void carry_out_streams() {
    auto todo = streams_.take();
    for (const auto& o : todo.orders)
      if (services_[o.node])
        enqueue(services_[o.node],
                client_follow{shared_.number, o.id, static_cast<client_follow::step>(o.what),
                              o.wanted.service, o.wanted.from, o.wanted.only_new, o.credits});
    for (auto& refusal : todo.stalls) {
      if (refusal.empty())
        refusal = reached_ || hopeless().empty() ? "no node responds" : hopeless();
      shared_.warn("a watch is interrupted and keeps trying: " + refusal);
    }
    for (auto& part : todo.parts) {
      std::shared_ptr<followed> to;
      {
        const std::lock_guard lock{shared_.mutex};
        const auto found = shared_.followers.find(part.id);
        if (found == shared_.followers.end())
          continue;
        to = found->second;
      }
      if (part.code != errc::ok && part.why.empty())
        part.why = payload{sentence_of(part.code)};
      {
        const std::lock_guard lock{to->mutex};
        if (!to->gone)
          to->told(part);
      }
      // Only now: who does not want it any more waits until it has been told.
      if (part.code != errc::ok) {
        const std::lock_guard lock{shared_.mutex};
        shared_.followers.erase(part.id);
      }
    }
  }

  void answer(token id, errc code, payload body, payload shown = {}, bool shown_before = false) {
    const auto done = std::exchange(callbacks_[id.value], nullptr);
    free_.push_back(id);
    if (code != errc::ok && body.empty()) {
      const auto why = hopeless();
      body = payload{why.empty() ? sentence_of(code) : why};
    }
    done({code, std::move(body), std::move(shown), shown_before});
  }

  answerer_actor::pointer self_;
  client::shared& shared_;
  client_core core_;
  client_reads reads_;
  client_streams streams_;
  struct reason {
    std::string why;
    time_point from{};       ///< counts from then on: a node may be starting
    bool may_start = false;  ///< its port has only been closed so far
  };
  std::vector<reason> why_;  ///< each node's, for not serving us; empty: none is known
  std::uint64_t epoch_ = 0;  ///< of the members that are followed
  bool reached_ = false;     ///< some node has served us
  std::vector<caf::strong_actor_ptr> services_;
  std::vector<std::uint64_t> attempts_;
  std::vector<client::callback> callbacks_;  ///< by token
  std::vector<token> free_;
  std::vector<request> taken_;  ///< of `shared::fresh`
};

/// Dials one node for ever.
void keep_dialling(client::shared& shared, std::size_t node) {
  std::uint64_t attempt = node;
  auto backoff = backoff_min;
  std::unique_lock lock{shared.mutex};
  const auto address = shared.places[node].where;
  const auto rests = [&] { return shared.places[node].connected || shared.places[node].gone; };
  const auto done = [&] { return shared.closed || rests(); };
  while (!shared.closed) {
    if (rests()) {
      backoff = backoff_min;
      shared.changed.wait(lock, [&] { return shared.closed || !rests(); });
      continue;
    }
    lock.unlock();
    const auto refusals = shared.refusals.load();
    auto dialled = dial_peer(*shared.system, *shared.guard, address.host, address.port);
    attempt += nodes_max;
    auto* failed = std::get_if<failure>(&dialled);
    if (failed != nullptr && failed->code == errc::bad_config) {
      const std::lock_guard refusal{shared.refused_mutex};
      if (shared.refusals != refusals)
        failed->message = endpoint(address.host, address.port) + ": " + shared.refused;
      else if (shared.options.tls.any())
        failed->message += ", or it does not use TLS";
      else
        failed->message += ", or it requires TLS: set QUORATE_CURL_CONF or QUORATE_IDENTITY";
    }
    const auto handshake = failed != nullptr ? nullptr : std::get<caf::strong_actor_ptr>(std::move(dialled));
    caf::anon_send(shared.actor, client_dialled{attempt, handshake, failed != nullptr ? failed->message : "",
                                                failed != nullptr && failed->code == errc::io_failed});
    lock.lock();
    shared.changed.wait_for(lock, handshake ? handshake_timeout : backoff, done);
    backoff = std::min(backoff * 2, backoff_max);
  }
}

void answerer::follow(const client_members& now) {
  if (now.epoch < epoch_)
    return;
  epoch_ = now.epoch;
  std::vector<std::size_t> gone;
  {
    const std::lock_guard lock{shared_.mutex};
    const auto is = [](const client::shared::place& p, const std::string& address) {
      return endpoint(p.where.host, p.where.port) == address;
    };
    for (std::size_t node = 0; node < shared_.places.size(); ++node) {
      auto& p = shared_.places[node];
      if (!p.told)
        continue;
      const auto stays = std::ranges::any_of(now.addresses, [&](const auto& a) { return is(p, a); });
      if (!stays && !std::exchange(p.gone, true))
        gone.push_back(node);
      else if (stays && !p.connected)
        p.gone = false;
    }
    for (const auto& address : now.addresses) {
      if (shared_.closed || shared_.places.size() >= nodes_max ||
          std::ranges::any_of(shared_.places, [&](const auto& p) { return is(p, address); }))
        continue;
      auto place = split_endpoint(address);
      if (!place)
        continue;
      const auto node = shared_.places.size();
      shared_.places.push_back({.where = {std::move(place->first), place->second}, .told = true});
      core_.add_node();
      reads_.add_node();
      streams_.add_node();
      why_.emplace_back();
      services_.emplace_back();
      attempts_.emplace_back();
      shared_.diallers.emplace_back([&shared = shared_, node] { keep_dialling(shared, node); });
    }
  }
  shared_.changed.notify_all();
  for (const auto node : gone)
    if (std::exchange(services_[node], nullptr))
      forget_connection(node);
  carry_out();
}

}  // namespace

client::client(client_options options) {
  ENSURE(!options.nodes.empty() && options.nodes.size() < nodes_max,
         "the client's node list is empty or too long");
  know_messages();
  shared_ = std::make_shared<shared>(std::move(options));
  auto& s = *shared_;
  s.config.set("caf.scheduler.policy", "sharing");
  s.config.set("caf.scheduler.max-threads", 1);
  transport::load(s.config, suspect_after);
  s.system = std::make_unique<caf::actor_system>(s.config);
  stream_factory streams = plain_streams;
  if (s.options.tls.any()) {
    auto made = tls_context::load(s.options.tls, s.options.cluster);
    if (const auto* failed = std::get_if<failure>(&made))
      throw std::invalid_argument{failed->message};
    streams = [tls = std::get<std::shared_ptr<tls_context>>(made),
               own = std::get<std::shared_ptr<tls_context>>(made)->streams(
                   [&s](const std::string&, const std::string& why) {
                     const std::lock_guard lock{s.refused_mutex};
                     s.refused = why;
                     ++s.refusals;
                   })](int descriptor, stream_side side) {
      // New files count without a restart; such as do not fit together do not.
      static_cast<void>(tls->renew());
      return own(descriptor, side);
    };
  }
  s.guard = std::make_shared<transport_guard>(
      *s.system, transport_side::client, 0, [](severity, const std::string&) {}, std::move(streams));
  // On the event loop: outcomes come from there, and commands leave there.
  s.actor =
      s.system->spawn<io_bound<answerer_actor::stateful_impl<answerer>>>(transport::loop(*s.system), &s);
  const std::lock_guard lock{s.mutex};
  for (std::size_t node = 0; node < s.options.nodes.size(); ++node)
    s.diallers.emplace_back([&s, node] { keep_dialling(s, node); });
}

client::~client() {
  close();
}

/// As those that come over HTTP: behind who has sent them, and nobody has said.
constexpr std::string_view nobody_known = "\n";

void client::warn(const std::string& message) const {
  shared_->warn(message);
}

void client::submit(std::string key, payload body, std::string idempotency, callback done) {
  auto refused = errc::overloaded;
  {
    const std::lock_guard lock{shared_->mutex};
    if (shared_->closed) {
      refused = errc::shutting_down;
    } else if (shared_->fresh.size() < shared_->options.limits.waiting_max) {
      if (!idempotency.empty())
        idempotency.insert(0, nobody_known);
      shared_->take({std::move(key), std::move(body), std::move(idempotency), std::move(done)});
      return;
    }
  }
  done({refused, payload{sentence_of(refused)}});
}

client::answer client::settle(const std::string& key, const payload& body, std::string idempotency) {
  if (idempotency.empty())
    idempotency = "settle-" + std::to_string(random_number()) + "-" + std::to_string(random_number());
  auto in_doubt = false;  // whether an earlier attempt may have been executed
  for (const auto until = std::chrono::steady_clock::now() + settled_within;;) {
    std::promise<answer> told;
    submit(key, body, idempotency, [&told](const answer& a) { told.set_value(a); });
    auto a = told.get_future().get();
    const auto open =
        a.code == errc::unknown_outcome || a.code == errc::session_expired || never_ordered(a.code);
    // No node has ever been reached, and each has said why: that is no outage.
    if (shared_->never_reached)
      return a;
    // These two are decided before the idempotency key is looked up, so they say nothing about earlier attempts.
    const auto rejected = a.code == errc::shutting_down || a.code == errc::forbidden;
    if (rejected ? in_doubt : open && std::chrono::steady_clock::now() > until)
      return {errc::unknown_outcome,
              payload{"the command may or may not have been executed; the last attempt failed: " +
                      std::string{a.body.view()}}};
    if (rejected || !open)
      return a;
    in_doubt = in_doubt || a.code == errc::unknown_outcome;
    std::this_thread::sleep_for(milliseconds{50});
  }
}

void client::query(std::string request, callback done, consistency wanted) {
  auto refused = errc::overloaded;
  {
    const std::lock_guard lock{shared_->mutex};
    if (shared_->closed) {
      refused = errc::shutting_down;
    } else if (request.size() > limits::command_bytes_max) {
      refused = errc::too_large;
    } else if (shared_->reads < reads_max) {
      ++shared_->reads;
      shared_->take(
          {{}, payload{std::move(request)}, {}, std::move(done), true, wanted == consistency::linearizable});
      return;
    }
  }
  done({refused, payload{sentence_of(refused)}});
}

client::answer client::ask(service_id service, std::string_view request, consistency wanted) {
  std::promise<answer> told;
  const auto done = [&told](const answer& a) { told.set_value(a); };
  query(std::string{to_service(service, request).view()}, done, wanted);
  return told.get_future().get();
}

void client::check() {
  for (auto warned = false;; std::this_thread::sleep_for(backoff_min)) {
    // Whatever is answered to it: somebody was there.
    const auto a = ask(key_value_service, {}, consistency::local);
    if (a.code == errc::shutting_down || shared_->never_reached)
      throw std::runtime_error{std::string{a.body.view()}};
    if (!never_ordered(a.code))
      return;
    if (!std::exchange(warned, true))
      warn("still waiting for a node: " + std::string{a.body.view()});
  }
}

std::uint64_t client::follow(service_id service, std::optional<std::uint64_t> from, follower told) {
  const auto to = std::make_shared<followed>();
  to->told = std::move(told);
  {
    const std::lock_guard lock{shared_->mutex};
    const token owner{++shared_->streams};
    if (!shared_->closed) {
      shared_->followers[owner] = to;
      shared_->fresh_streams.push_back({owner, client_streams::wish{service, from.value_or(0), !from}});
      caf::anon_send(shared_->actor, client_wake{});
      return owner.value;
    }
  }
  to->told({{}, {}, errc::shutting_down, payload{sentence_of(errc::shutting_down)}});
  return 0;
}

void client::unfollow(std::uint64_t stream) {
  std::shared_ptr<followed> gone;
  {
    const std::lock_guard lock{shared_->mutex};
    const auto found = shared_->followers.find(token{stream});
    if (found == shared_->followers.end())
      return;
    gone = std::move(found->second);
    shared_->followers.erase(found);
    if (!shared_->closed) {
      shared_->fresh_streams.push_back({token{stream}, {}});
      caf::anon_send(shared_->actor, client_wake{});
    }
  }
  const std::lock_guard lock{gone->mutex};
  gone->gone = true;
}

void client::close() {
  auto& s = *shared_;
  {
    const std::lock_guard lock{s.mutex};
    if (s.closed)
      return;
    s.closed = true;
  }
  s.changed.notify_all();
  s.guard->cancel_dials();
  // None is added from now on.
  for (auto& d : s.diallers)
    d.join();
  caf::anon_send(s.actor, client_wake{});
  {
    caf::scoped_actor self{*s.system};
    self->wait_for(s.actor);
  }
  s.actor = nullptr;
  s.guard = nullptr;
  s.system = nullptr;
}

}  // namespace quorate
