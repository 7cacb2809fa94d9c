// SPDX-License-Identifier: BSD-3-Clause
#include "tests/pools/pool_world.hpp"

#include "balancers/registry.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/observe/pool_readiness.hpp"
#include "runtime/shards/pool_members.hpp"

namespace pools_test {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t singleton_pool = 1;
constexpr duration call_timeout = 15s;
constexpr std::size_t simulated_link_bytes = 16'384;

void require(bool holds, const char* invariant) {
  if (!holds)
    throw violation{invariant};
}

std::size_t number_in_call(const payload& body) {
  return std::stoul(std::string{parse_envelope(body.view().substr(1)).value_or(actor_envelope{}).message});
}

}  // namespace

/// One boot of a node.
struct pool_world::process {
  std::uint32_t node = 0;
  boot_id boot;
  bool is_alive = true;
  time_point frozen_until{};
  std::int64_t rate_percent = 100;
  duration clock_offset{};
  bool is_calendar_ahead = false;
  duration reply_latency{};  ///< of the lease reply that is being handled
  std::optional<bool> has_majority;
  std::shared_ptr<pool_setup> setup = std::make_shared<pool_setup>();
  std::unique_ptr<pool_router> router;
  std::unique_ptr<pool_service> service;
  std::map<role_kind, std::uint64_t> timers;
  std::map<std::pair<std::size_t, std::uint64_t>, std::shared_ptr<term>> terms;
  std::uint64_t last_lease = 0;
  std::map<std::size_t, time_point> to_client_until;  ///< connections keep the order
  std::deque<box> from_clients;
  pool_figures figures;
  std::shared_ptr<key_budget> budget;
  time_point budget_alarm = time_point::max();
  std::set<std::tuple<std::uint32_t, boot_id, std::uint64_t>> cancellations;  ///< that it has sent

  [[nodiscard]] time_point clock(time_point real) const { return (real + clock_offset) * rate_percent / 100; }
  [[nodiscard]] duration lease() const { return setup->pools[singleton_pool].options.lease; }
};

struct pool_world::term {
  std::size_t pool;
  std::uint64_t number;
  std::unique_ptr<instance_set> group;
  time_point valid_until;
  std::map<instance_set::instance_id, std::shared_ptr<instance>> instances = {};
  std::map<std::uint64_t, std::size_t> calls = {};  ///< their records
  instance_counts reported = {};
  time_point alarm = time_point::max();
};

struct pool_world::instance {
  std::weak_ptr<process> node;
  std::shared_ptr<term> of;
  instance_set::instance_id id;
  std::string key;
  std::uint64_t token = 0;
  bool is_wanted = true;
  bool has_exited = false;
  time_point busy_until{};  ///< with the calls in its mailbox
};

struct pool_world::client {
  client_pools core;
  std::map<std::uint32_t, process_ptr> connections = {};
};

pool_world::pool_world(std::uint64_t seed, scenario kind, mutant planted, variant with)
    : random_(seed), kind_(kind), planted_(planted), with_(with) {
  wire::Epoch record;
  record.set_level(has_keys() ? virtual_actors_level : pools_level);
  for (std::uint32_t node = 1; node <= node_count; ++node) {
    auto& seat = node < node_count ? *record.add_members() : *record.add_observers()->mutable_node();
    seat.set_id(node);
    seat.set_name(text(node_id{node}));
    for (const auto* pool : {"pool", has_keys() ? "single#" : "single"})
      seat.add_protocols(std::string{pool_entry_prefix} + pool);
  }
  record_ = std::make_shared<const wire::Epoch>(std::move(record));
  for (std::uint64_t number = 1; number <= 3; ++number) {
    clients_.push_back(std::make_unique<client>(client{client_pools{{number, node_count}}}));
    later(up_to(50ms), [this, number] { tick_client(number - 1); });
  }
  for (std::uint32_t node = 1; node <= node_count; ++node)
    boot(node);
}

pool_world::~pool_world() {
  for (auto& [node, one] : nodes_)
    end(one);
}

// --- time and the network ------------------------------------------------------------------------

void pool_world::later(duration delay, action what) {
  events_.emplace(now_ + delay, std::move(what));
}

void pool_world::later_at(const process_ptr& at, duration delay, action what) {
  later(delay, [this, at, what = std::move(what)] {
    // After a freeze, overdue work runs in any order.
    if (at->is_alive && at->frozen_until > now_)
      later_at(at, at->frozen_until - now_ + up_to(10ms), what);
    else if (at->is_alive)
      what();
  });
}

void pool_world::run_for(duration time) {
  const auto until = now_ + time;
  while (!events_.empty() && events_.begin()->first <= until) {
    const auto event = events_.extract(events_.begin());
    now_ = event.key();
    event.mapped()();
  }
  now_ = until;
}

duration pool_world::up_to(duration most) {
  return duration{static_cast<std::int64_t>(random_.below(static_cast<std::uint64_t>(most.count())))};
}

duration pool_world::delay() {
  return is_hostile() && is_faulty_ && chance(4) ? up_to(4s) : 1ms + up_to(9ms);
}

bool pool_world::has_majority(std::uint32_t node) const {
  return 2 <= std::ranges::count_if(nodes_, [&](const auto& one) {
           return one.first < node_count && one.second->is_alive && one.second->frozen_until <= now_ &&
                  side_.contains(one.first) == side_.contains(node);
         });
}

void pool_world::transmit(const process_ptr& from, node_id to, const box& message) {
  if (!nodes_.contains(to.value) || side_.contains(from->node) != side_.contains(to.value) ||
      cut_.contains({from->node, to.value}))
    return;
  if (const auto* calls = message.get<channel_calls>();
      calls != nullptr && planted_ == mutant::cancellation_sent_once) {
    auto rest = *calls;
    const auto is_repeated = [&](const channel_call& call) {
      return has_verb(call.body, pool_verb::cancel) &&
             from->cancellations.contains({to.value, rest.service_boot, call.number});
    };
    if (std::erase_if(rest.list, is_repeated) > 0)
      return transmit(from, to, box::of(std::move(rest)));
    for (const auto& call : rest.list)
      if (has_verb(call.body, pool_verb::cancel))
        from->cancellations.emplace(to.value, rest.service_boot, call.number);
  }
  require(message.wire_size() <= simulated_link_bytes / 4, "a quarter of the link");
  const auto copies = !is_faulty_ || chance(90) ? 1 : 2 * random_.below(2);
  for (std::uint64_t copy = 0; copy < copies; ++copy)
    later(delay(), [this, sender = node_id{from->node}, to, message, copy] {
      const auto at = nodes_.at(to.value);
      later_at(at, {}, [this, at, source = sender, message, copy] {
        auto node = source;
        const auto* calls = message.get<channel_calls>();
        const auto arrived = calls != nullptr ? box::of(tampered(*at, node, *calls, copy > 0)) : message;
        deliver(at, node, arrived);
      });
    });
}

channel_calls pool_world::tampered(const process& at, node_id& from, channel_calls calls, bool is_copy) {
  if ((planted_ == mutant::no_deduplication && is_copy && calls.service_boot == at.boot) ||
      (planted_ == mutant::any_boot && calls.service_boot != at.boot && !calls.list.empty())) {
    // As from a router that the node has never heard, so it accepts them all.
    from = node_id{++phantoms_};
    calls = {calls.router_boot, at.boot, calls.list};
    for (std::uint64_t number = 0; auto& call : calls.list)
      call.number = number++;
  }
  if (planted_ == mutant::router_does_not_wait)
    for (auto& call : calls.list) {
      call.lease = at.last_lease;
      call.round = call.number + 1;
    }
  calls.has_left = calls.has_left || planted_ == mutant::exit_before_routers_know;
  return calls;
}

// --- nodes ---------------------------------------------------------------------------------------

void pool_world::boot(std::uint32_t node) {
  const auto one = nodes_[node] = std::make_shared<process>();
  const std::weak_ptr<process> weak = one;
  one->node = node;
  one->boot = boot_id{++boots_};
  one->rate_percent = is_hostile() ? 90 + 10 * static_cast<std::int64_t>(random_.below(3)) : 100;
  // Other tests register further ones.
  constexpr std::size_t built_in_policies = 8;
  const auto policy = all_balancers()[random_.below(built_in_policies)].name;
  const auto chosen = std::get<balancers::chosen_policy>(choose_balancer(std::string{policy}, {}));
  one->setup->pools = {
      {"pool", false, true, {.instances = 2, .concurrency = 2, .handler_timeout = 3s}, chosen},
      {"single",
       true,
       true,
       {.concurrency = chance(50) ? 2U : 64U,
        .handler_timeout = 3s,
        .lease = is_hostile() && chance(33) ? 2s : 5s},
       chosen}};
  if (kind_ == scenario::hanging_node || kind_ == scenario::slow_starts)
    one->setup->pools[0].options.handler_timeout = 5min;
  if (kind_ == scenario::blocking_singleton)
    one->setup->pools[singleton_pool].options.concurrency = 64;
  if (auto& keyed = one->setup->pools[singleton_pool]; has_keys()) {
    keyed.is_singleton = false;
    keyed.is_virtual = true;
    keyed.options.idle = chance(50) ? 100ms : 3s;
    keyed.options.keys_max = is_hostile() && chance(30) ? 1 : 100;
    one->budget = std::make_shared<key_budget>(keyed);
  }
  one->setup->link_bytes = simulated_link_bytes;
  one->setup->show_routed = [weak](auto figures) { weak.lock()->figures.routed = std::move(figures); };
  one->setup->show_hosted = [weak](auto figures) { weak.lock()->figures.hosted = std::move(figures); };
  one->setup->order = [this, weak](instance_orders orders) { take_orders(weak.lock(), std::move(orders)); };
  one->setup->drained = [this, weak] {
    later(0s, [this, stopped = weak.lock()] {
      end(stopped);
      later(1s, [this, stopped] { boot(stopped->node); });
    });
  };
  pool_role_setup roles{node_id{node}, one->boot, text(node_id{node}), one->setup};
  if (is_hostile() && chance(20))
    roles.limits.requests_max = 1 + random_.below(8);
  one->service = std::make_unique<pool_service>(roles);
  if (planted_ == mutant::router_does_not_wait) {
    const auto plain = std::make_shared<pool_setup>(*one->setup);
    plain->pools[singleton_pool].is_singleton = false;
    roles.shared = plain;
  }
  one->router = std::make_unique<pool_router>(roles);
  later_at(one, up_to(50ms), [this, one] {
    publish_view(one);
    for (std::size_t index = 0; index < clients_.size(); ++index)
      later_at(one, 30ms + up_to(50ms), [this, one, index] {
        send_to_client(one, index, [this, one, index] {
          clients_[index]->connections[one->node] = one;
          clients_[index]->core.connected(one->node - 1);
        });
      });
  });
}

void pool_world::end(const process_ptr& node) {
  if (!std::exchange(node->is_alive, false))
    return;
  for (auto& [key, of] : std::exchange(node->terms, {}))
    for (auto& [id, one] : std::exchange(of->instances, {}))
      one->has_exited = true;
  for (std::size_t index = 0; index < clients_.size(); ++index)
    send_to_client(node, index, [this, node, index] {
      if (auto& connection = clients_[index]->connections[node->node]; connection == node) {
        connection = nullptr;
        clients_[index]->core.lost(node->node - 1);
      }
    });
}

void pool_world::publish_view(const process_ptr& node) {
  later_at(node, 250ms, [this, node] { publish_view(node); });
  const auto majority = has_majority(node->node);
  if (std::exchange(node->has_majority, majority) == majority)
    return;
  const auto view = std::make_shared<const shard_view>(shard_view{
      std::make_shared<const shard_map>(), record_, std::make_shared<const access_rules>(), {}, majority});
  deliver(node, node_id{node->node}, box::of(pool_router_view{view}));
  deliver(node, node_id{node->node}, box::of(pool_service_view{view}));
}

template <class Role, class... Arguments>
void pool_world::step(const process_ptr& node, Role& role, const Arguments&... arguments) {
  typename Role::out out;
  out.set_now(node->clock(now_));
  out.set_prng(random_);
  role.on(arguments..., out);
  role.verify();
  for (const auto& effect : out.list()) {
    if (const auto* timer = std::get_if<timer_effect>(&effect)) {
      later_at(node, timer->after * 100 / node->rate_percent + 1us,
               [this, node, &role, tag = timer->tag, set = ++node->timers[Role::kind]] {
                 if (node->timers[Role::kind] == set)
                   step(node, role, tag);
               });
    } else if (const auto* sent = std::get_if<send_effect>(&effect)) {
      if (sent->message.template get<channel_calls>() || sent->message.template get<channel_results>())
        transmit(node, sent->to.front(), sent->message);
      else
        later(0s, [this, node, message = sent->message] { deliver(node, node_id{node->node}, message); });
    }
  }
}

void pool_world::deliver(const process_ptr& node, node_id from, const box& message) {
  const auto pass = [&]<class Role, class... Messages>(Role& role, messages<Messages...>) {
    return (
        (message.get<Messages>() != nullptr && (step(node, role, from, *message.get<Messages>()), true)) ||
        ...);
  };
  if (const auto* results = message.get<pool_results>()) {
    for (std::size_t index = 0; index < clients_.size(); ++index)
      if (results->client == 0 || results->client == index + 1)
        send_to_client(node, index, [this, node, index, copy = *results]() mutable {
          for (auto& result : copy.list)
            result.is_unordered = planted_ == mutant::client_does_not_wait ||
                                  (result.is_unordered && planted_ != mutant::router_does_not_wait);
          clients_[index]->core.on(node->node - 1, copy, now_);
        });
  } else if (!node->is_alive) {
    return;
  } else if (const auto* requests = message.get<client_requests>()) {
    for (const auto& request : requests->list)
      request_lease(node, request);
  } else if (const auto* replies = message.get<channel_results>();
             replies != nullptr && !replies->status.empty() && planted_ == mutant::router_does_not_wait) {
    auto plain = *replies;
    pool_wire::Status status;
    status.ParseFromString(plain.status);
    status.mutable_pools(singleton_pool)->clear_singleton();
    status.mutable_pools(singleton_pool)->clear_lease();
    plain.status = status.SerializeAsString();
    step(node, *node->router, from, plain);
  } else {
    require(pass(*node->router, pool_router::handles{}) || pass(*node->service, pool_service::handles{}),
            "every message has a role");
  }
}

void pool_world::inject_fault() {
  const auto node = nodes_.at(1 + static_cast<std::uint32_t>(random_.below(node_count)));
  const auto other = 1 + static_cast<std::uint32_t>(random_.below(node_count));
  const auto length = std::array<duration, 4>{300ms, 2s, 4500ms, 7s}.at(random_.below(4));
  const auto fault = random_.below(11);
  if (fault == 0 && node->is_alive) {
    end(node);
    later(length, [this, node] { boot(node->node); });
  } else if (fault <= 2 && node->frozen_until <= now_) {
    node->frozen_until = now_ + length;
    node->clock_offset -= kind_ == scenario::stopped_clocks ? length : 0s;
  } else if (fault <= 5) {
    side_ = {node->node, fault == 5 ? other : node->node};
    later(length, [this] { side_.clear(); });
  } else if (fault == 6) {
    cut_ = {{node->node, other}};
    later(length, [this] { cut_.clear(); });
  } else if (fault == 7) {
    later_at(node, {}, [this, node] { deliver(node, node_id{node->node}, box::of(drain_pools{})); });
  } else if (fault <= 9) {
    later_at(node, {}, [this, node] {
      for (const auto& [key, of] : std::map{node->terms})
        if (!of->instances.empty())
          exit_instance(node, std::shared_ptr{of->instances.begin()->second});
    });
  } else {
    held_until_ = now_ + up_to(3s);
  }
}

// --- group 0 -------------------------------------------------------------------------------------

/// The command may take effect after its sender has died, and its response may be late or missing.
void pool_world::order(const process_ptr& from, std::function<void()> execute, action done) {
  struct attempt {
    pool_world* world;
    process_ptr from;
    action execute;
    action done;
    time_point give_up_at;
    std::uint64_t history;

    void operator()() const {
      if (history != world->history_)
        return;
      if (!world->has_majority(from->node) || world->now_ < world->held_until_)
        return world->now_ < give_up_at ? world->later(100ms, *this) : void();
      execute();
      if (!world->is_hostile() || !world->is_faulty_ || !world->chance(1))
        world->later_at(from, world->delay(), done);
    }
  };
  later(delay(),
        attempt{this, from, std::move(execute), std::move(done), now_ + (chance(33) ? 20s : 5s), history_});
}

std::string pool_world::leases_seen_by(const process& node) const {
  auto rows = read_leases(rows_);
  for (auto& row : *rows.mutable_leases()) {
    if (planted_ == mutant::own_duration)
      row.set_duration_ms(static_cast<std::uint64_t>(node.lease() / 1ms));
    if (planted_ == mutant::calendar_expiry && node.is_calendar_ahead)
      row.set_duration_ms(0);
  }
  return rows.SerializeAsString();
}

void pool_world::request_lease(const process_ptr& from, const client_request& request) {
  const auto reply = std::make_shared<client_reply>(client_reply{request.id, errc::ok, {}});
  const auto respond = [this, from, reply, sent_at = now_] {
    from->reply_latency = now_ - sent_at;
    deliver(from, node_id{from->node}, box::of(lease_reply{*reply}));
    from->reply_latency = {};
  };
  if (request.kind != request_kind::write) {
    // The node's own replica may lag, and stands still without a majority.
    reply->body = payload{leases_seen_by(*from)};
    return has_majority(from->node) ? later_at(from, delay(), respond) : void();
  }
  const auto apply = [this, reply, body = request.body] {
    lease_wire::Request command;
    command.ParseFromString(std::string{body.view().substr(2)});
    if (const auto rows = read_leases(rows_); planted_ == mutant::no_version_check && !rows.leases().empty())
      command.mutable_leases(0)->set_version(rows.leases(0).version());
    if (planted_ == mutant::want_ignored && command.action() == lease_wire::Request::WANT)
      command.clear_leases();
    if (planted_ == mutant::no_token_floor)
      command.clear_token_floor();
    // A node's command may be executed twice.
    for (auto times = is_hostile() && is_faulty_ && chance(2) ? 2 : 1; times > 0; --times)
      reply->body =
          payload{execute_lease_request(encode_lease_request(command).view().substr(1), rows_).body};
  };
  order(from, apply, respond);
}

// --- instances -----------------------------------------------------------------------------------

void pool_world::take_orders(const process_ptr& node, instance_orders orders) {
  const auto stretch = planted_ == mutant::no_margin                ? node->lease() / 5
                       : planted_ == mutant::validity_from_response ? node->reply_latency
                                                                    : 0s;
  if (planted_ == mutant::calls_reordered)
    std::ranges::reverse(orders.calls);
  later(0s, [this, node, stretch, orders = std::move(orders)] {
    const auto now = node->clock(now_);
    const auto is_stretched = planted_ == mutant::no_margin || planted_ == mutant::validity_from_response;
    for (const auto& [what, pool, number, valid_until] :
         node->is_alive ? orders.changes : decltype(orders.changes){}) {
      const auto until = pool == singleton_pool && what != instance_orders::action::stop
                             ? valid_until + stretch
                             : valid_until;
      if (what == instance_orders::action::start) {
        const auto& known = node->setup->pools[pool];
        const auto of = node->terms[{pool, number}] =
            std::make_shared<term>(term{pool, number, nullptr, until});
        if (known.is_virtual)
          of->group = std::make_unique<key_group>(known, node->budget, until);
        else
          of->group = std::make_unique<instance_group>(known, until, now);
        node->last_lease = pool == singleton_pool ? number : node->last_lease;
      } else if (const auto of = node->terms.find({pool, number}); of == node->terms.end()) {
        continue;
      } else if (what == instance_orders::action::stop) {
        of->second->group->stop(now);
      } else if (!is_stretched || (until > of->second->valid_until && valid_until > now)) {
        of->second->group->set_valid_until(of->second->valid_until = until);
      }
    }
    instance_reports refused;
    for (const auto& call : orders.calls) {
      auto of = node->terms.find({call.pool, call.term});
      if (planted_ == mutant::key_in_wrong_partition && call.pool == singleton_pool && chance(10))
        of = node->terms.lower_bound({call.pool, 0});
      if (of == node->terms.end()) {
        refused.results.push_back({call.id, call_fate::refused});
      } else {
        of->second->calls[call.id] = number_in_call(call.body);
        const auto& record = calls_[number_in_call(call.body)];
        of->second->group->add({call.id, call.deadline, record.key, std::to_string(record.client)}, now);
      }
    }
    for (const auto& cancelled : orders.cancellations)
      for (const auto& [key, of] : node->terms) {
        of->group->cancel(cancelled.id);
        if (planted_ == mutant::cancelled_while_running)
          of->group->finished(cancelled.id, errc::cancelled, {}, now);
      }
    if (!refused.results.empty())
      deliver(node, node_id{node->node}, box::of(std::move(refused)));
    for (const auto& [key, of] : std::map{node->terms})
      supervise(node, of);
  });
}

void pool_world::supervise(const process_ptr& node, const std::shared_ptr<term>& of) {
  if (!node->is_alive && has_keys())
    return;
  auto todo = of->group->take(node->clock(now_));
  if (planted_ != mutant::calls_reordered)
    of->group->verify();
  for (const auto& result : todo.results)
    if (const auto& call = calls_[of->calls.at(result.number)]; result.fate == call_fate::finished &&
                                                                result.code == errc::ok && call.is_ordered &&
                                                                kind_ != scenario::stopped_clocks)
      require(newest_tokens_[call.key] <
                  of->number + (has_keys() ? limits::partition_tokens : limits::lease_tokens),
              "no response from a replaced instance");
  for (const auto& [id, is_forced] : todo.endings) {
    const auto one = of->instances.at(id);
    one->is_wanted = !is_forced;
    if ((planted_ == mutant::release_before_exit && !is_forced) ||
        (planted_ == mutant::idle_successor_does_not_wait && !is_forced && !of->group->counts().is_closed)) {
      of->instances.erase(id);
      of->group->exited(id, "has exited", {}, node->clock(now_));
      later_at(node, {}, [this, node, of] { supervise(node, of); });
    }
    if (one->busy_until == time_point::max())
      continue;
    // It may be in a long handler, or in an `await`.
    later_at(node, up_to(is_hostile() && chance(20) ? 8s : duration{20ms}),
             [this, node, one] { exit_instance(node, one); });
  }
  for (const auto& start : todo.starts)
    start_instance(node, of, start);
  for (const auto& [id, call] : todo.deliveries)
    execute(node, of->instances.at(id), call);
  for (const auto& probe : todo.probes) {
    const auto busy_until =
        planted_ == mutant::mailbox_not_probed ? now_ : of->instances.at(probe.instance)->busy_until;
    if (busy_until != time_point::max())
      later_at(node, std::max(busy_until - now_, duration{}), [this, node, of, probe] {
        of->group->probed(probe, node->clock(now_));
        supervise(node, of);
      });
  }
  instance_reports reports{std::move(todo.results), {}};
  if (std::exchange(of->reported, of->group->counts()) != of->group->counts()) {
    auto& counts =
        reports.changes.emplace_back(instance_reports::change{of->pool, of->number, of->reported}).counts;
    if (planted_ == mutant::stall_not_reported)
      counts.stall = stall_kind::none;
    if (planted_ == mutant::stuck_node_keeps_lease && counts.has_given_up)
      reports.changes.clear();
  }
  if (of->reported.has_ended)
    node->terms.erase({of->pool, of->number});
  if (!reports.results.empty() || !reports.changes.empty())
    later(0s, [this, node, message = box::of(std::move(reports))] {
      deliver(node, node_id{node->node}, message);
    });
  if (const auto due = node->budget ? node->budget->due() : time_point::max(); due < node->budget_alarm) {
    node->budget_alarm = due;
    later_at(node, std::max(due - node->clock(now_), duration{}) * 100 / node->rate_percent + 1us,
             [this, node] {
               node->budget_alarm = time_point::max();
               node->budget->retire_idle(node->clock(now_));
               for (const auto& [key, each] : std::map{node->terms})
                 supervise(node, each);
             });
  }
  if (const auto due = of->group->due(); due < of->alarm && !of->reported.has_ended) {
    of->alarm = due;
    later_at(node, std::max(due - node->clock(now_), duration{}) * 100 / node->rate_percent + 1us,
             [this, node, of] {
               of->alarm = time_point::max();
               supervise(node, of);
             });
  }
}

void pool_world::start_instance(const process_ptr& node, const std::shared_ptr<term>& of,
                                const instance_set::start& start) {
  const auto one = of->instances[start.instance] =
      std::make_shared<instance>(instance{node, of, start.instance, start.key});
  const auto is_slow =
      kind_ == scenario::slow_starts && node->boot.value > node_count && of->pool != singleton_pool;
  later_at(node, is_slow ? duration{25s} : 1ms, [this, node, one] {
    one->of->group->started(one->id, node->clock(now_));
    supervise(node, one->of);
  });
  if (of->pool != singleton_pool)
    return;
  one->token = of->number + (planted_ == mutant::token_reused ? 0 : start.token_offset);
  std::erase_if(singletons_, [](const auto& other) { return other->has_exited; });
  if (kind_ != scenario::stopped_clocks) {
    for (const auto& other : singletons_)
      if (const auto at = other->node.lock(); at && at->is_alive && other->key == one->key)
        require(!other->is_wanted || at->clock(now_) >= other->of->valid_until, "one valid instance");
    require(one->token >= newest_tokens_[one->key] + (has_keys() ? 1 : 0), "tokens grow");
  }
  newest_tokens_[one->key] = one->token;
  singletons_.push_back(one);
  starts_.emplace_back(now_, node->node);
  keep_writing(node, one, std::nullopt);
}

/// The instance caches the stored version, so a write from another version loses an update. No lease check precedes it.
void pool_world::keep_writing(const process_ptr& node, const std::shared_ptr<instance>& one,
                              std::optional<std::uint64_t> base) {
  const auto version = std::make_shared<std::optional<std::uint64_t>>();
  const auto write = [this, one, base, version] {
    const auto is_fenced = planted_ != mutant::no_fence && (base || planted_ != mutant::load_by_query);
    if (is_fenced && raise_fence(rows_, "single", "ledger", "key", one->token,
                                 has_keys() ? std::optional<std::string_view>{one->key} : std::nullopt)) {
      ++totals_.stale_writes_refused;
      return;
    }
    auto& stored = stored_versions_[one->key];
    require(base.value_or(stored) == stored, "no lost update");
    *version = stored += base ? 1 : 0;
  };
  order(node, write, [this, node, one, version] {
    if (!*version)
      return one->busy_until == time_point::max() ? void() : exit_instance(node, one);
    later_at(node, up_to(600ms), [this, node, one, version] {
      if (!one->has_exited)
        keep_writing(node, one, *version);
    });
  });
}

void pool_world::execute(const process_ptr& node, const std::shared_ptr<instance>& one, std::uint64_t call) {
  auto& record = calls_[one->of->calls.at(call)];
  record.runs.push_back(++executions_);
  record.nodes.push_back(node->node);
  // A lost cancellation is repeated after a poll or two.
  require(is_hostile() || now_ < record.cancelled_at.value_or(now_) + 2s, "a cancelled call does not start");
  const auto is_bad =
      node->node == bad_node_ && (one->of->pool == singleton_pool) == (kind_ == scenario::stuck_singleton);
  if (is_bad && kind_ == scenario::failing_node)
    return later_at(node, {}, [this, node, one, call] {
      const auto code =
          planted_ == mutant::failure_taken_for_rejection ? errc::precondition_failed : errc::unknown_outcome;
      one->of->group->finished(call, code, {}, node->clock(now_));
      supervise(node, one->of);
    });
  if (is_bad) {
    one->busy_until = time_point::max();
    return;
  }
  const auto blocks = kind_ == scenario::blocking_singleton && one->of->pool == singleton_pool;
  if (blocks)
    one->busy_until = std::max(one->busy_until, now_) + 500ms;
  const auto takes = blocks                                                  ? one->busy_until - now_
                     : is_hostile() && is_faulty_ && random_.below(500) == 0 ? 5s
                     : chance(3)                                             ? 400ms
                                                                             : duration{2ms};
  later_at(node, takes, [this, node, one, call] {
    if (one->has_exited)
      return;
    auto now = node->clock(now_);
    if (planted_ == mutant::no_check_of_responses)
      now = std::min(now, one->of->valid_until - 1ns);
    one->of->group->finished(call, errc::ok, payload{std::string(random_.below(600), 'r')}, now);
    supervise(node, one->of);
  });
}

void pool_world::exit_instance(const process_ptr& node, const std::shared_ptr<instance>& one) {
  if (std::exchange(one->has_exited, true) || one->of->instances.erase(one->id) == 0)
    return;
  one->of->group->exited(one->id, "has exited", {}, node->clock(now_));
  supervise(node, one->of);
}

// --- clients -------------------------------------------------------------------------------------

void pool_world::send_to_client(const process_ptr& from, std::size_t index, action what) {
  auto& until = from->to_client_until[index];
  until = std::max(until, now_ + 1ms + up_to(9ms));
  later(until - now_, [this, index, what = std::move(what)] {
    what();
    flush_client(index);
  });
}

void pool_world::tick_client(std::size_t index) {
  later(50ms, [this, index] { tick_client(index); });
  const auto is_ordered = chance(66);
  for (auto count = !is_calling_ || !chance(25) ? 0 : chance(33) ? 4 : 1; count > 0; --count) {
    const auto is_idempotent = chance(20);
    const auto number = calls_.size();
    const auto body = std::to_string(number) + std::string(random_.below(400), ' ');
    const auto key = std::to_string(random_.below(8));
    calls_.push_back({index, is_ordered, is_idempotent, now_});
    auto& call = calls_.back();
    call.key = is_ordered && has_keys() ? key : "";
    call.is_broadcast = with_ == variant::cancellations && !is_ordered && !is_idempotent && chance(30);
    auto request = make_actor_request({is_ordered ? "single" : "pool", "M", key, body}, false).body;
    std::stop_source source{std::nostopstate};
    if (with_ == variant::cancellations && chance(30)) {
      source = std::stop_source{};
      later(up_to(chance(50) ? 20ms : 1s), [this, source, number] {
        std::stop_source{source}.request_stop();
        calls_[number].cancelled_at = now_;
      });
    }
    const auto is_repeated = planted_ == mutant::silence_taken_for_refusal ||
                             (planted_ == mutant::broadcast_repeated && call.is_broadcast);
    clients_[index]->core.submit(token{number},
                                 call.is_broadcast ? with_verb(request, pool_verb::broadcast) : request,
                                 is_idempotent || is_repeated, now_ + call_timeout, source.get_token());
  }
  flush_client(index);
}

void pool_world::flush_client(std::size_t index) {
  auto& own = *clients_[index];
  auto todo = own.core.take(now_);
  for (const auto& result : todo.results) {
    auto& call = calls_.at(result.id.value);
    require(!call.result && now_ <= call.sent + call_timeout + 50ms, "one result by the deadline");
    call.result = result.code;
    if (call.is_broadcast && result.code == errc::ok)
      check_broadcast(call, result.body);
  }
  for (auto& [node, requests] : todo.requests) {
    const auto to = own.connections.at(static_cast<std::uint32_t>(node + 1));
    requests.has_left = requests.has_left || planted_ == mutant::exit_before_routers_know;
    // The connection keeps the order, also through a freeze.
    to->from_clients.push_back(box::of(admitted_calls{"", std::move(requests)}));
    later_at(to, 1ms + up_to(9ms), [this, to] {
      const auto first = std::move(to->from_clients.front());
      to->from_clients.pop_front();
      deliver(to, node_id{to->node}, first);
    });
  }
}

void pool_world::check_broadcast(const call_record& call, const payload& response) const {
  pool_wire::Broadcast all;
  require(all.ParseFromString(std::string{response.view()}) && all.responses_size() == node_count,
          "a result for each node");
  for (std::uint32_t node = 1; const auto& one : all.responses()) {
    const auto code = static_cast<errc>(one.code());
    const auto runs = std::ranges::count(call.nodes, node++);
    require(runs <= 1, "at most once");
    require(code == errc::unknown_outcome || (code == errc::ok) == (runs == 1),
            "a broadcast's results are true");
  }
}

void pool_world::check_balance() const {
  for (const auto& [number, node] : nodes_)
    require(node->figures.hosted.at("single").running == key_partitions / node_count,
            "partitions spread evenly");
}

void pool_world::check_calls(time_point healed_at) {
  std::map<std::pair<std::size_t, std::string>, std::uint64_t> last_run;
  for (const auto& call : calls_) {
    require(call.result.has_value(), "one result by the deadline");
    const auto code = call.result.value_or(errc::ok);
    // A client and a router may each repeat it.
    require(call.runs.size() <= (call.is_broadcast    ? std::set(call.nodes.begin(), call.nodes.end()).size()
                                 : call.is_idempotent ? 3U
                                                      : 1U),
            "at most once");
    ++totals_.results[code];
    require(code != errc::cancelled || call.cancelled_at, "only its caller cancels a call");
    require(code == errc::ok || code == errc::unknown_outcome || call.runs.empty(), "not_executed is true");
    if (code == errc::cancelled || call.is_broadcast)
      continue;
    require(code != errc::ok || !call.runs.empty(), "success is true");
    require(code == errc::ok || is_hostile() || kind_ == scenario::restores || has_bad_instances(),
            "no failure without a crash");
    require(code == errc::ok || code == errc::overloaded || call.sent < healed_at || has_bad_instances(),
            "recovery");
    if (call.is_ordered && code == errc::ok && !call.is_idempotent)
      require(std::exchange(last_run[{call.client, call.key}], call.runs.front()) < call.runs.front(),
              "order");
    totals_.repeats += call.runs.size() > 1 ? 1 : 0;
  }
  totals_.calls = calls_.size();
  totals_.instances = starts_.size();
}

void pool_world::check_progress(time_point from) {
  std::size_t calls = 0;
  std::size_t failed = 0;
  for (const auto& call : calls_) {
    // An overloaded singleton has to refuse most calls, but must finish those that it runs.
    if (call.sent < from ||
        (kind_ == scenario::blocking_singleton ? call.runs.empty() || !call.is_ordered
                                               : call.is_ordered != (kind_ == scenario::stuck_singleton)))
      continue;
    ++calls;
    failed += call.result != errc::ok ? 1 : 0;
  }
  require(calls >= 40 && failed * 50 <= calls, "progress");
}

// --- scenarios -----------------------------------------------------------------------------------

void pool_world::restart_nodes() {
  for (auto turn = random_.below(node_count), left = std::uint64_t{node_count}; left > 0; --left) {
    const auto old = nodes_.at(1 + static_cast<std::uint32_t>(turn++ % node_count));
    deliver(old, node_id{old->node}, box::of(drain_pools{}));
    for (const auto began = now_; nodes_.at(old->node) == old; run_for(100ms))
      require(now_ - began < 11s, "a drain ends");
    run_for(300ms + up_to(2s));
    for (const auto began = now_; planted_ != mutant::probe_ignores_pools &&
                                  !pool_readiness(nodes_.at(old->node)->figures).fault.empty();
         run_for(100ms))
      require(now_ - began < 26s, "a node becomes ready");
  }
}

pool_world::totals pool_world::run() {
  run_for(3s);
  const auto starts = starts_.size();
  if (is_hostile()) {
    for (; now_ < 30s; run_for(up_to(3s)))
      inject_fault();
    is_faulty_ = false;
    run_for(25s);
  } else if (kind_ == scenario::rolling_restart || kind_ == scenario::slow_starts) {
    restart_nodes();
  } else if (with_ == variant::cancellations) {
    run_for(30s);
  } else if (has_bad_instances()) {
    bad_node_ = kind_ == scenario::stuck_singleton ? starts_.back().second
                : kind_ == scenario::blocking_singleton
                    ? 0
                    : 1 + static_cast<std::uint32_t>(random_.below(node_count));
    run_for(kind_ == scenario::stuck_singleton ? 40s : 100s);
  } else if (kind_ == scenario::backups) {
    for (const auto pause : {1s, 2s, 3s}) {
      held_until_ = now_ + pause;
      run_for(pause + 200ms + up_to(800ms));
      nodes_.at(static_cast<std::uint32_t>(pause.count()))->is_calendar_ahead = true;
    }
    run_for(2s);
    require(starts_.size() == starts, "no move without a fault");
  } else {
    // The backup is from before the first lease.
    auto record = *record_;
    record.set_numbers_from(++history_ * 1'000'000);
    record_ = std::make_shared<const wire::Epoch>(std::move(record));
    rows_.undo();
    for (auto node = 1U; node <= node_count; ++node) {
      end(nodes_.at(node));
      boot(node);
    }
    run_for(3s);
    require(std::ranges::any_of(newest_tokens_, [](const auto& one) { return one.second > 1'000'000; }),
            "tokens grow");
  }
  const auto healed_at = now_;
  run_for(2s);
  is_calling_ = false;
  for (const auto began = now_;
       now_ - began < call_timeout + 1s &&
       !std::ranges::all_of(calls_, [](const auto& call) { return call.result.has_value(); });)
    run_for(500ms);
  // A stuck singleton moves after two timeouts of its handler, and calls with a key wait for a hanging node until their deadline.
  if (has_bad_instances() && with_ == variant::singleton)
    check_progress(kind_ == scenario::stuck_singleton ? 12s : kind_ == scenario::hanging_node ? 25s : 8s);
  check_calls(healed_at);
  if (has_keys()) {
    run_for(15s);
    check_balance();
  }
  return totals_;
}

duration pool_world::pause_after(std::string_view fault) {
  is_faulty_ = is_calling_ = false;
  run_for(2s + up_to(1s));
  const auto node = nodes_.at(starts_.at(0).second);
  const auto began = now_;
  if (fault == "crash")
    end(node);
  else if (fault == "freeze")
    node->frozen_until = now_ + 60s;
  else if (fault == "partition")
    side_ = {node->node};
  else
    deliver(node, node_id{node->node}, box::of(drain_pools{}));
  run_for(8s);
  return starts_.at(1).first - began;
}

}  // namespace pools_test
