// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/pools/instances/supervisor.hpp"

#include "actors/command_headers.hpp"
#include "actors/ensure.hpp"
#include "actors/hash.hpp"
#include "actors/limits.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/handler_outlet.hpp"
#include "runtime/framework/handles/call_sender.hpp"
#include "runtime/framework/handles/handle_operation.hpp"
#include "runtime/framework/pools/instance_group.hpp"
#include "runtime/framework/pools/key_group.hpp"
#include "runtime/framework/replicated/query_guard.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/messages/handler_lines.hpp"

#include <caf/action.hpp>
#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/make_actor.hpp>
#include <caf/send.hpp>

#include <unordered_map>

namespace quorate {

namespace {

constexpr std::size_t call_senders_max = 64;  // of an instance
/// The end of a drain is left for the workers' releases and the instances' exits.
constexpr std::chrono::milliseconds workers_margin{1'000};
/// Any caller can make instances of virtual actors fail, so their failures are logged at most this often.
constexpr duration key_failure_log_interval = std::chrono::seconds{1};

/// In CAF 0.18.7, a normal exit message waits behind the whole mailbox, and an urgent one does not end an `await`.
void kill_instance(const caf::actor& instance) {
  const caf::exit_msg order{nullptr, caf::exit_reason::kill};
  caf::anon_send<caf::message_priority::high>(instance, order);
  caf::anon_send(instance, order);
}

std::string principal_of(const known_pool& pool) {
  return std::string{pool_prefix} + pool.name + (pool.options.user.empty() ? "" : "/" + pool.options.user);
}

class instance_supervisor : public caf::event_based_actor {
public:
  instance_supervisor(caf::actor_config& config, supervisor_setup setup,
                      std::shared_ptr<actor_inbox<supervisor_event>> events)
      : caf::event_based_actor(config), setup_(std::move(setup)), events_(std::move(events)) {}

  [[nodiscard]] const char* name() const override { return "quorate.supervisor"; }

  caf::behavior make_behavior() override {
    return {[this](caf::tick_atom) { turn(); }};
  }

  void on_exit() override {
    for (auto& [key, term] : terms_)
      for (auto& [id, one] : term.instances) {
        one.state->is_wanted = false;
        kill_instance(one.handle);
      }
    for (const auto& stale : abandoned_)
      kill_instance(stale);
    alarm_.dispose();
    terms_.clear();
    budgets_.clear();
    calls_.clear();
    workers_.clear();
    for (const auto& [pool, shared] : resources_)
      shared->node_stop.request_stop();
    resources_.clear();
    abandoned_.clear();
    // An instance_context refers to this actor, and a pool's function may keep one.
    setup_.definitions = nullptr;
  }

private:
  struct live_instance {
    caf::actor handle;
    std::shared_ptr<instance_state> state;
    std::map<std::string, caf::strong_actor_ptr> senders = {};  ///< by user
  };
  struct live_term {
    const pool_definition* definition = nullptr;
    std::unique_ptr<instance_set> group;
    std::shared_ptr<std::atomic<time_point>> valid_until;             ///< for the instances' `lease_valid`
    std::unordered_map<std::uint64_t, live_instance> instances = {};  ///< by serial
    instance_counts reported = {};
    std::function<void(caf::actor)> abandon = {};
    bool drains_workers = false;
    std::vector<caf::actor> exits_due = {};  ///< instances that end once the workers have
  };
  struct live_call {
    live_term* term = nullptr;
    const pool_definition::codec* codec = nullptr;
    caf::message content;  ///< until it is delivered
    std::string user;
    delivered_calls::call delivery;
    std::shared_ptr<instance_state> instance = {};  ///< once it is delivered
    std::unique_ptr<handler_span> span = {};        ///< if it is traced; `ended` has its arrival until then
  };

  [[nodiscard]] time_point lease_now() {
    return setup_.lease_clock(std::chrono::duration_cast<time_point>(clock().now().time_since_epoch()));
  }
  [[nodiscard]] supervisor_inbox inbox() { return {caf::actor{this}, events_}; }

  void turn() {
    auto events = events_->take();
    if (*setup_.is_closed)
      return quit();
    // Read after the events were taken, so that a response counts only if the lease was valid after it was made.
    now_ = lease_now();
    for (auto& event : events)
      std::visit([this](auto& one) { on(one); }, event);
    now_ = lease_now();
    auto due = time_point::max();
    for (const auto& [pool, budget] : budgets_)
      budget->retire_idle(now_);
    for (auto term = terms_.begin(); term != terms_.end();) {
      carry_out(term->first, term->second);
      due = std::min(due, term->second.group->due());
      term = term->second.reported.has_ended ? terms_.erase(term) : std::next(term);
    }
    for (const auto& [pool, budget] : budgets_)
      due = std::min(due, budget->due());
    if (!reports_.results.empty() || !reports_.changes.empty())
      setup_.report(std::exchange(reports_, {}));
    if (due >= alarm_at_)
      return;
    alarm_.dispose();
    alarm_at_ = due;
    alarm_ = run_delayed(std::max(due - now_, duration{0}), [this] {
      alarm_at_ = time_point::max();
      turn();
    });
  }

  // --- events ------------------------------------------------------------------------------------

  void on(wake_supervisor&) {}

  void on(instance_orders& orders) {
    for (const auto& change : orders.changes) {
      if (change.what == instance_orders::action::start)
        begin_term({change.pool, change.term}, change.valid_until);
      const auto found = terms_.find({change.pool, change.term});
      if (found == terms_.end())
        continue;
      if (change.what == instance_orders::action::stop) {
        found->second.group->stop(now_);
      } else {
        found->second.group->set_valid_until(change.valid_until);
        *found->second.valid_until = change.valid_until;
      }
    }
    for (auto& call : orders.calls)
      if (auto refusal = accept(call))
        reports_.results.push_back(std::move(*refusal));
    for (const auto& cancelled : orders.cancellations)
      cancel(cancelled.id);
  }

  void cancel(std::uint64_t id) {
    const auto call = calls_.find(id);
    if (call != calls_.end() && call->second.instance)
      call->second.instance->calls.cancel(id);
    else if (call != calls_.end())
      call->second.term->group->cancel(id);
  }

  [[nodiscard]] std::unique_ptr<instance_set> make_group(std::size_t index, time_point valid_until) {
    const auto& pool = setup_.pools.at(index);
    if (!pool.is_virtual)
      return std::make_unique<instance_group>(pool, valid_until, now_);
    auto& budget = budgets_[index];
    budget = budget ? budget : std::make_shared<key_budget>(pool);
    return std::make_unique<key_group>(pool, budget, valid_until);
  }

  void begin_term(const term_key& key, time_point valid_until) {
    const auto& pool = setup_.pools.at(key.pool);
    const auto definition = std::ranges::find(*setup_.definitions, pool.name, &pool_definition::name);
    ENSURE(definition != setup_.definitions->end(), "the pool " + pool.name + " has no definition");
    terms_.emplace(key, live_term{&*definition, make_group(key.pool, valid_until),
                                  std::make_shared<std::atomic<time_point>>(valid_until)});
    if (auto& shared = resources_[key.pool]; !shared) {
      shared = std::make_shared<pool_resources>();
      shared->pool = pool.name;
      shared->node = setup_.node;
      shared->system = &system();
      shared->keyspace = setup_.keyspace;
      shared->crashes = setup_.crashes;
      shared->has_fences = setup_.has_fences;
      shared->seed = setup_.seed == 0 ? 0 : prng{setup_.seed + key.pool}.next() | 1U;
      shared->now = [to_lease = setup_.lease_clock, is_closed = setup_.is_closed, &time = clock()] {
        // The clock may have been destroyed with the actor system.
        if (*is_closed)
          return time_point::max();
        return to_lease(std::chrono::duration_cast<time_point>(time.now().time_since_epoch()));
      };
      // Weak references, because the supervisor owns this function.
      shared->connect = std::bind_front(
          setup_.connect, principal_of(pool),
          [self = address(), events = std::weak_ptr{events_}, index = key.pool](const caf::actor& reader) {
            if (const supervisor_inbox to{caf::actor_cast<caf::actor>(self), events.lock()};
                to.supervisor && to.events)
              to.push(worker_changed{index, reader.id(), reader});
          });
    }
  }

  /// Queues the call, or returns its result.
  [[nodiscard]] std::optional<channel_result> accept(instance_orders::call& call) {
    const auto term = terms_.find({call.pool, call.term});
    const auto envelope = parse_envelope(call.body.view().substr(1));
    if (term == terms_.end() || !envelope)
      return channel_result{call.id, call_fate::refused};
    const auto& pool = *term->second.definition;
    const auto* handler = pool.messages.find(envelope->message_name);
    if (handler == nullptr)
      return channel_result{call.id, call_fate::unsupported, errc::invalid_command,
                            payload{"The program of " + setup_.node + " has no message " +
                                    quoted(envelope->message_name) + " for " + quoted(pool.name()) + "."}};
    const auto& codec = pool.codecs.at(static_cast<std::size_t>(handler - pool.messages.handlers.data()));
    // An instance has effects, so no probe can try a call. One that has crashed the node is refused: for its key, or else as it is.
    const guarded_call guarded{pool.name(), handler->name, pool.is_virtual ? envelope->key.value_or("") : "",
                               pool.is_virtual ? 0 : query_guard::id_of(envelope->message), false};
    query_guard guard{setup_.crashes.get(), 0, crash_notes::slot_use::untimed};
    if (auto refusal = guard.enter(guarded, {}))
      return channel_result{call.id, call_fate::finished, errc::invalid_command,
                            payload{std::move(*refusal)}};
    caf::message content;
    try {
      content = codec.decode(*envelope);
    } catch (...) {
      content = {};  // the program's `inspect` or `key` has refused it
    }
    if (content.empty())
      return channel_result{call.id, call_fate::finished, errc::invalid_command,
                            payload{"The message " + quoted(handler->name) + " for " + quoted(pool.name()) +
                                    " is malformed, or does not match the call's key."}};
    term->second.group->add({call.id, call.deadline, envelope->key.value_or(""), call.user}, now_);
    auto& live = calls_
                     .emplace(call.id, live_call{&term->second,
                                                 &codec,
                                                 std::move(content),
                                                 std::move(call.user),
                                                 {.deadline = call.deadline,
                                                  .message = handler->name,
                                                  .guard_id = guarded.id,
                                                  .ignores_late_cancel = envelope->signal_id.has_value()}})
                     .first->second;
    if (trace_link::continues(envelope->trace)) {
      const auto id = hash_bytes(hash_bytes(call.id, setup_.node), envelope->trace) | 1U;
      live.span = std::make_unique<handler_span>(handler_span{std::string{envelope->trace},
                                                              trace_link::below(envelope->trace, id),
                                                              "pool",
                                                              pool.name(),
                                                              handler->name,
                                                              {},
                                                              {},
                                                              now_});
    }
    return std::nullopt;
  }

  [[nodiscard]] caf::strong_actor_ptr sender_for(live_instance& instance, const std::string& user) {
    if (const auto known = instance.senders.find(user); known != instance.senders.end())
      return known->second;
    if (instance.senders.size() >= call_senders_max)
      instance.senders.clear();
    caf::actor_config config;
    return instance.senders[user] = caf::make_actor<call_sender, caf::strong_actor_ptr>(
               system().next_actor_id(), system().node(), &system(), config, instance.handle.id(), user,
               [to = inbox()](std::uint64_t call, caf::message response) {
                 to.push(instance_responded{call, std::move(response)});
               });
  }

  void end_span(handler_span span, errc code) const {
    span.took = now_ - std::exchange(span.ended, {});
    span.error = code == errc::ok ? "" : to_string(code);
    if (setup_.outlet)
      setup_.outlet->write({.spans = {std::move(span)}});
  }

  void on(instance_responded& event) {
    const auto call = calls_.find(event.call);
    if (call == calls_.end())
      return;
    auto [code, body] = result_of(event.call, call->second, event.response);
    call->second.term->group->finished(event.call, code, payload{std::move(body)}, now_);
  }

  /// Keeps the text of an exception or an error from a user who is no administrator, and logs it instead.
  [[nodiscard]] failure as_shown(failure failed, std::uint64_t id, const live_call& call) const {
    if (failed.code != errc::unknown_outcome || setup_.may_see_failures(call.user))
      return failed;
    const auto reference = setup_.node + '-' + std::to_string(id);
    if (setup_.outlet)
      setup_.outlet->write(
          {.lines = {call.term->definition->name() + ": a call has failed, with the reference " + reference +
                     ": " + failed.message}});
    return {failed.code, "the handler has failed, and may have had effects. The cause is in the node's log, "
                         "with the reference " +
                             reference};
  }

  [[nodiscard]] failure result_of(std::uint64_t id, const live_call& call,
                                  const caf::message& response) const {
    if (response.match_elements<caf::error>() && response.get_as<caf::error>(0)) {
      if (const auto seen = call.instance->calls.find(id); seen && seen->is_skipped)
        return seen->is_cancelled ? cancelled_call() : expired_call(call.term->definition->name(), true);
      return as_shown(call.term->definition->read_error(response.get_as<caf::error>(0)), id, call);
    }
    std::string why = "has the wrong type";
    try {
      auto bytes = call.codec->encode(response);
      if (bytes && bytes->size() <= limits::command_bytes_max)
        return {errc::ok, std::move(*bytes)};
      if (bytes)
        why = "has " + std::to_string(bytes->size()) + " bytes, and the limit is " +
              std::to_string(limits::command_bytes_max);
    } catch (...) {
      why = "cannot be encoded";
    }
    return {errc::unknown_outcome, "the call was executed, but its response " + why};
  }

  void on(instance_started& event) {
    if (const auto term = terms_.find(event.term); term != terms_.end())
      term->second.group->started(event.instance, now_);
  }

  void on(instance_probed& event) {
    if (const auto term = terms_.find(event.term); term != terms_.end())
      term->second.group->probed(event.sent, now_);
  }

  void on(instance_exited& event) {
    const auto term = terms_.find(event.term);
    if (term == terms_.end())
      return;
    if (const auto one = term->second.instances.extract(event.instance.serial)) {
      one.mapped().state->is_wanted = false;
      term->second.group->exited(event.instance, event.reason ? "has failed" : "has quit",
                                 event.reason ? error_text(event.reason) : "", now_);
    }
  }

  void on(worker_changed& event) {
    auto& workers = workers_[event.pool];
    if (!event.reader) {
      workers.erase(event.id);
      return;
    }
    workers.emplace(event.id, event.reader);
    event.reader->attach_functor(
        [to = inbox(), ended = worker_changed{event.pool, event.id, nullptr}] { to.push(ended); });
    // It was started too late to be told with the others.
    const auto is_open = [&](const auto& term) {
      return term.first.pool == event.pool && !term.second.drains_workers;
    };
    if (std::ranges::none_of(terms_, is_open))
      caf::anon_send(event.reader, caf::close_atom_v, caf::timespan{0});
  }

  void on(abandon_instance& event) {
    for (auto& [key, term] : terms_)
      if (key.pool == event.pool && !term.group->counts().is_closed && term.group->counts().running > 0) {
        term.abandon = std::move(event.done);
        workers_.erase(key.pool);  // they go on, as in a frozen process
        return term.group->stop(now_);
      }
    event.done(nullptr);
  }

  // --- effects -----------------------------------------------------------------------------------

  void carry_out(const term_key& key, live_term& term) {
    auto todo = term.group->take(now_);
    for (const auto& [id, is_forced] : todo.endings)
      end_instance(key, term, id, is_forced);
    if (term.group->counts().is_closed && !term.definition->is_virtual)
      drain_workers(key, term);
    for (auto& start : todo.starts)
      start_instance(key, term, start);
    for (const auto& [id, number] : todo.deliveries) {
      auto& call = calls_.at(number);
      auto& instance = term.instances.at(id.serial);
      call.instance = instance.state;
      call.delivery.id = number;
      instance.state->calls.add(call.delivery);
      if (call.span)
        instance.state->calls.set_trace(number, call.span->own);
      instance.handle->enqueue(sender_for(instance, call.user), caf::make_message_id(number),
                               std::move(call.content), context());
    }
    // An actor runs an action in the order of its mailbox, whatever its behavior.
    for (const auto& probe : todo.probes)
      caf::anon_send(term.instances.at(probe.instance.serial).handle,
                     caf::make_action([to = inbox(), key, probe] {
                       to.push(instance_probed{key, probe});
                     }));
    for (auto& result : todo.results) {
      const auto call = calls_.extract(result.number);
      if (call && call.mapped().instance)
        call.mapped().instance->calls.remove(result.number);
      if (call && call.mapped().span && trace_link::is_sampled(call.mapped().span->own))
        end_span(std::move(*call.mapped().span), result.code);
      reports_.results.push_back(std::move(result));
    }
    const auto& counts = term.group->counts();
    if (counts == term.reported)
      return;
    if (counts.failures > term.reported.failures &&
        (!term.definition->is_virtual || now_ >= warn_again_at_)) {
      setup_.warn("an instance of " + quoted(term.definition->name()) + " " +
                  with_marked_detail(counts.last_failure));
      warn_again_at_ = now_ + key_failure_log_interval;
    }
    term.reported = counts;
    reports_.changes.push_back({key.pool, key.term, counts});
  }

  void end_instance(const term_key& key, live_term& term, instance_set::instance_id id, bool is_forced) {
    const auto found = term.instances.find(id.serial);
    if (found == term.instances.end())
      return;
    const auto& [handle, state, senders] = found->second;
    if (is_forced || term.abandon)
      state->is_wanted = false;
    if (term.abandon) {
      std::exchange(term.abandon, {})(abandoned_.emplace_back(handle));
      inbox().push(instance_exited{key, id, {}});
    } else if (is_forced) {
      kill_instance(handle);
    } else if (term.definition->is_virtual) {
      caf::anon_send_exit(handle, caf::exit_reason::user_shutdown);
    } else {
      term.exits_due.push_back(handle);
    }
  }

  void drain_workers(const term_key& key, live_term& term) {
    const auto& workers = workers_[key.pool];
    if (!std::exchange(term.drains_workers, true)) {
      const auto drain = setup_.pools[key.pool].options.drain;
      for (const auto& [id, reader] : workers)
        caf::anon_send(reader, caf::close_atom_v, caf::timespan{std::max(drain - workers_margin, drain / 2)});
    }
    if (workers.empty())
      for (const auto& instance : std::exchange(term.exits_due, {}))
        caf::anon_send_exit(instance, caf::exit_reason::user_shutdown);
  }

  void start_instance(const term_key& key, live_term& term, instance_set::start& start) {
    const auto id = start.instance;
    const auto& pool = setup_.pools[key.pool];
    const auto fail = [&](const std::string& why) {
      term.group->exited(id, why, {}, now_);
      inbox().push(wake_supervisor{});  // the group has new effects
    };
    if (!pool.options.user.empty() && setup_.is_refused(principal_of(pool)))
      return fail("cannot start: its user " + quoted(pool.options.user) + " does not exist or is disabled");
    const auto state = std::make_shared<instance_state>();
    state->shared = resources_.at(key.pool);
    state->index = pool.is_virtual ? 0 : id.index;
    state->key = std::move(start.key);
    if (auto refusal = query_guard{setup_.crashes.get(), 0}.refusal_of(state->activation()))
      return fail("cannot start: " + *refusal);
    state->token = term.definition->is_singleton || pool.is_virtual ? key.term + start.token_offset : 0;
    if (state->token != 0)
      state->fence =
          fence_header{pool.name,
                       static_cast<std::uint8_t>(pool.is_virtual ? partition_of_key(state->key) : 0),
                       key.term, hash_bytes(hash_bytes(0, pool.name), state->key), state->token}
              .encode();
    // The state owns this function and the resources.
    state->has_lease = [until = term.valid_until, &shared = *state->shared] {
      return shared.now() < until->load();
    };
    state->on_started = [to = inbox(), key, id] { to.push(instance_started{key, id}); };
    auto& instance = term.instances[id.serial] = {nullptr, state};
    try {
      instance.handle = term.definition->spawn(system(), state, setup_.has_threads && pool.options.detached);
    } catch (const std::exception& error) {
      // There may be no thread for it.
      term.instances.erase(id.serial);
      return fail(std::string{"cannot be spawned: "} + error.what());
    }
    instance.handle->attach_functor([to = inbox(), key, id](const caf::error& reason) {
      to.push(instance_exited{key, id, reason});
    });
  }

  supervisor_setup setup_;
  const std::shared_ptr<actor_inbox<supervisor_event>> events_;
  std::map<term_key, live_term> terms_;
  std::map<std::size_t, std::shared_ptr<pool_resources>> resources_;  ///< by pool
  std::map<std::size_t, std::shared_ptr<key_budget>> budgets_;        ///< likewise
  std::unordered_map<std::uint64_t, live_call> calls_;
  std::map<std::size_t, std::map<caf::actor_id, caf::actor>> workers_;  ///< their readers, by pool
  std::vector<caf::actor> abandoned_;
  instance_reports reports_;
  time_point now_{};
  time_point warn_again_at_{};
  time_point alarm_at_ = time_point::max();
  caf::disposable alarm_;
};

}  // namespace

supervisor_inbox spawn_supervisor(caf::actor_system& system, supervisor_setup setup, bool is_detached) {
  auto events = std::make_shared<actor_inbox<supervisor_event>>();
  auto handle = is_detached ? system.spawn<instance_supervisor, caf::detached>(std::move(setup), events)
                            : system.spawn<instance_supervisor>(std::move(setup), events);
  return {std::move(handle), std::move(events)};
}

}  // namespace quorate
