// SPDX-License-Identifier: BSD-3-Clause
// Passes the tasks of a queue to an actor or a pool, and their results to the runs.
#include "actors/wording.hpp"
#include "quorate/claim_loop.hpp"
#include "runtime/framework/handles/worker_tracker.hpp"
#include "runtime/framework/host/queue_host.hpp"

#include <caf/action.hpp>
#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <stop_token>
#include <utility>

namespace quorate::detail {

namespace {

/// A task that has not begun after this time returns to its queue. One that could not be passed on waits as long first.
constexpr duration start_patience = std::chrono::milliseconds{500};
/// If a pool has not returned a withdrawn call by then, that has begun.
constexpr duration withdrawal_time = std::chrono::milliseconds{250};
constexpr duration leave_time_max = std::chrono::milliseconds{300};
/// After the actor has ended, its last results get this long. A promise that it has left open may never be broken.
constexpr duration last_results_time = std::chrono::seconds{1};

/// An actor gets a task only once it has returned from the handler of the previous one, so no task waits in its mailbox. A pool's
/// call is withdrawn unless it begins soon. After either has been slow, the worker claims fewer tasks ahead.
/// Invariants: a task's timeouts run only once it has begun. It stays in the claims until its handler has ended.
class queue_worker : public caf::event_based_actor {
public:
  queue_worker(caf::actor_config& config, event_reader_setup consumer, std::string queue, task_worker worker)
      : caf::event_based_actor(config), consumer_(std::move(consumer)), worker_(std::move(worker)),
        link_(*this, consumer_.connection, consumer_.keyspace_to_find.value()),
        claims_(*this, link_, consumer_, std::move(queue),
                {[this] { return free_slots(); },
                 [this](const queue_wire::Task& task) { check(task.event()); }, [this] { consume_events(); },
                 [this](const failure& why) { fail(to_error(why)); }}) {
    consumer_.receiver = nullptr;
  }

  [[nodiscard]] const char* name() const override { return "quorate.queue"; }

  caf::behavior make_behavior() override {
    monitor(worker_.receiver);
    set_down_handler([this](caf::down_msg&) { drain(last_results_time); });
    set_exit_handler([this](caf::exit_msg&) { drain(consumer_.handler_timeout); });
    if (consumer_.refusal)
      fail(to_error(*consumer_.refusal));
    claims_.update();
    return {[this](caf::tick_atom) {
              link_.run_callbacks();
              update();
            },
            [this](caf::update_atom) { claims_.wake(); },
            [this](caf::close_atom, caf::timespan within) {
              event_consumer_ = nullptr;  // it gets the same message
              drain(within);
            },
            [this](const subscription_ended& end) {
              if (!claims_.stream_has_ended(end) &&
                  !error_message(end.reason).contains(retired_consumer_text))
                fail(end.reason);
            }};
  }

  void on_exit() override {
    // This actor may be unreachable, so nothing may refer to it any more.
    abandon_tasks();
    claims_.leave({});
    // Anonymous, so that a receiver without a handler for it has no one to return an error to.
    if (failure_)
      caf::anon_send(worker_.receiver, subscription_ended{id(), failure_});
    worker_.receiver = nullptr;
  }

private:
  enum class stage : std::uint8_t { checking, starting, running, ending };
  struct attempt {
    std::string key;
    effect_wire::Ticket ticket;
    caf::message content;
    stage at = stage::checking;
    bool has_slot = true;  ///< false once the run has given up on a handler that goes on
    duration heartbeat_timeout{};
    caf::disposable alarm = {};
    std::stop_source withdrawal = std::stop_source{std::nostopstate};
  };

  [[nodiscard]] bool has_pool() const { return static_cast<bool>(worker_.pool.encode); }

  [[nodiscard]] std::size_t free_slots() const {
    if (is_draining_ || probed_at_)
      return 0;
    return std::min(consumer_.concurrency - std::min(consumer_.concurrency, used_slots_),
                    ahead_max_ - std::min(ahead_max_, ahead_));
  }

  /// Returns a function that calls `action` with the attempt and its own arguments, if that is still at its present stage.
  template <class Action>
  [[nodiscard]] auto at_same_stage(const attempt& task, const Action& action) {
    return [this, claim = task.ticket.claim(), at = task.at, action](const auto&... arguments) {
      if (const auto found = attempts_.find(claim); found != attempts_.end() && found->second.at == at)
        action(found->second, arguments...);
    };
  }

  template <class Action>
  void set_alarm(attempt& task, duration delay, const Action& action) {
    task.alarm.dispose();
    task.alarm = run_delayed(delay, [this, run = at_same_stage(task, action)] {
      run();
      update();
    });
  }

  void move_on(attempt& task, stage next) {
    ahead_ -= task.at < stage::running && next >= stage::running ? 1 : 0;
    task.at = next;
    task.alarm.dispose();
  }

  void free_slot(attempt& task) { used_slots_ -= std::exchange(task.has_slot, false) ? 1U : 0U; }

  void end(attempt& task, bool is_finished) {
    move_on(task, stage::ending);
    free_slot(task);
    const auto claim = task.ticket.claim();
    attempts_.erase(claim);
    claims_.end(claim, is_finished);
  }

  /// Follows each change.
  void update() {
    while (!probed_at_ && !ready_.empty()) {
      const auto found = attempts_.find(ready_.front());
      ready_.pop_front();
      if (found != attempts_.end())
        pass_to_actor(found->second);
    }
    if (is_draining_ && used_slots_ == 0)
      stop();
    claims_.update();
  }

  // --- before the handler ------------------------------------------------------------------------

  void check(const effect_wire::Event& event) {
    const auto& ticket = event.task().ticket();
    auto& task = attempts_[ticket.claim()] = {event.from().key(), ticket,
                                              consumer_.make_request(event, 0, ticket.claim())};
    ++used_slots_;
    ++ahead_;
    if (task.content.empty())
      return fail(to_error(
          {errc::invalid_command, "a task of the type " + quorate::quoted(event.type()) +
                                      " cannot be decoded; check that this program and the nodes use "
                                      "compatible types"}));
    probe();
    link_.submit(task_check_request(consumer_.actor, task.key, ticket),
                 at_same_stage(task, [this](attempt& same, const backend::response& response) {
                   start(same, response);
                 }));
  }

  void start(attempt& task, const backend::response& check) {
    if (check.code != errc::ok)
      return return_later(task);
    const auto state = task_state_in(check.body.view());
    if (!state || state->is_running())
      return end(task, true);
    if (state->cancelled())
      return take_result(task, caf::make_error(caf::sec::runtime_error, std::string{"cancelled"}));
    if (is_draining_)
      return end(task, false);
    task.heartbeat_timeout = std::chrono::milliseconds{state->heartbeat_ms()};
    if (!state->progress().empty())
      task.content.get_mutable_as<event_info>(1).progress = state->progress();
    move_on(task, stage::starting);
    if (has_pool())
      return pass_to_pool(task);
    if (!probed_at_ && ready_.empty())
      return pass_to_actor(task);
    ready_.push_back(task.ticket.claim());
    set_alarm(task, start_patience, [this](attempt& late) { return_late(late); });
  }

  void return_later(attempt& task) {
    move_on(task, stage::ending);
    set_alarm(task, is_draining_ ? duration{} : start_patience, [this](attempt& same) { end(same, false); });
  }

  void return_late(attempt& task) {
    // With keys, the other calls of a pool need not wait.
    if (!worker_.pool.has_key)
      ahead_max_ = std::max<std::size_t>(ahead_max_ / 2, 1);
    end(task, false);
  }

  void note_prompt_start() { ahead_max_ = std::min(ahead_max_ + 1, consumer_.concurrency); }

  /// Returns the callback for the handler's result.
  [[nodiscard]] auto result_taker(const attempt& task) {
    return [this, claim = task.ticket.claim()](const caf::expected<std::string>& encoded) {
      if (const auto found = attempts_.find(claim); found != attempts_.end())
        take_result(found->second, encoded);
    };
  }

  void pass_to_actor(attempt& task) {
    begin(task);
    worker_.request(this, worker_.receiver, std::move(task.content),
                    [this, take = result_taker(task)](const auto& encoded) {
                      take(encoded);
                      update();
                    });
    if (consumer_.concurrency > 1)
      probe();
  }

  /// Finds out when the actor has reached the end of its mailbox. Only a scheduled one runs actions.
  void probe() {
    auto* receiver = caf::actor_cast<caf::abstract_actor*>(worker_.receiver);
    if (has_pool() || probed_at_ || dynamic_cast<caf::scheduled_actor*>(receiver) == nullptr)
      return;
    probed_at_ = clock().now();
    caf::anon_send(worker_.receiver, caf::make_action(link_.in_owner([this] {
                     if (clock().now() - std::exchange(probed_at_, std::nullopt).value() < start_patience)
                       note_prompt_start();
                   })));
  }

  void pass_to_pool(attempt& task) {
    actor_request call;
    try {
      const auto& info = task.content.get_as<event_info>(1);
      const request_options trace{.traceparent = info.traceparent, .tracestate = info.tracestate};
      call =
          traced_as_in(awaiting_response(worker_.pool.encode(task.content), {}), caf::make_message(0, trace));
    } catch (const std::exception& e) {
      return take_result(task, caf::make_error(caf::sec::runtime_error, std::string{e.what()}));
    }
    task.content = {};
    task.withdrawal = {};
    backend::request request{false, {}, call.body, {}};
    request.pool_timeout = worker_.pool.timeout;
    request.is_idempotent = worker_.pool.is_idempotent;
    request.stop = task.withdrawal.get_token();
    link_.submit(std::move(request), [take = result_taker(task)](const backend::response& response) {
      const std::string body{response.body.view()};
      take(response.code == errc::ok ? caf::expected<std::string>{body} : to_error({response.code, body}));
    });
    set_alarm(task, start_patience, [this](attempt& slow) {
      slow.withdrawal.request_stop();
      set_alarm(slow, withdrawal_time, [this](attempt& begun) {
        note_prompt_start();
        begin(begun);
      });
    });
  }

  // --- during the handler ------------------------------------------------------------------------

  void begin(attempt& task) {
    move_on(task, stage::running);
    const auto& workflow = consumer_.actor;
    // A heartbeat timeout runs from the first heartbeat, which the handler might never send. A quick task needs no write.
    if (task.heartbeat_timeout != duration{})
      return set_alarm(task, task.heartbeat_timeout / 4, [this, &workflow](attempt& same) {
        watch(same, heartbeat_request(workflow, same.key, same.ticket, std::nullopt));
      });
    set_alarm(task, consumer_.handler_timeout, [this, &workflow](attempt& same) {
      const auto timeout_ms =
          static_cast<std::uint64_t>(consumer_.handler_timeout / std::chrono::milliseconds{1});
      watch(same, overdue_request(workflow, same.key, same.ticket, timeout_ms, consumer_.attempts_max != 0));
    });
  }

  /// Sends `request` until it has had its effect, and then asks now and then. The slot is free once the attempt has ended.
  void watch(attempt& task, const actor_request& request) {
    link_.submit(
        request, at_same_stage(task, [this, request](attempt& same, const backend::response& response) {
          if (response.code != errc::ok)
            return set_alarm(same, start_patience,
                             [this, request](attempt& again) { watch(again, request); });
          const auto is_overdue = !request.is_query && same.heartbeat_timeout == duration{};
          const auto is_awaited = task_state_in(response.body.view()).has_value();
          // An overdue attempt that does not count is still open, and may only be slow.
          if (!is_awaited && (!is_overdue || consumer_.attempts_max != 0)) {
            free_slot(same);
            return probe();
          }
          const auto pause =
              same.heartbeat_timeout != duration{} ? same.heartbeat_timeout / 2 : consumer_.handler_timeout;
          const auto next =
              is_overdue && is_awaited ? request : task_check_request(consumer_.actor, same.key, same.ticket);
          set_alarm(same, std::max(pause, start_patience),
                    [this, next](attempt& again) { watch(again, next); });
        }));
  }

  // --- after the handler -------------------------------------------------------------------------

  void take_result(attempt& task, const caf::expected<std::string>& encoded) {
    const auto error = encoded ? caf::error{} : encoded.error();
    if (error == caf::sec::unexpected_message)
      return fail(to_error({errc::invalid_command, "the receiver has no handler for a task of the type " +
                                                       quorate::quoted(consumer_.types.front()) +
                                                       " with an event_info: " + caf::to_string(error)}));
    if (error == caf::sec::unexpected_response)
      return fail(to_error({errc::invalid_command,
                            "the handler of a task must return the type that serve_tasks names, which is " +
                                (worker_.result_type.empty() ? "void" : worker_.result_type) + ": " +
                                caf::to_string(error)}));
    if (spares_attempt(error))
      return task.withdrawal.stop_requested() ? return_late(task) : return_later(task);
    if (task.at == stage::starting)
      note_prompt_start();
    move_on(task, stage::ending);
    report(task, report_request(consumer_.actor, task.key, task.ticket, worker_.result_type, encoded));
  }

  /// Repeats the command through an outage, which is cheaper than repeating the task.
  void report(attempt& task, const actor_request& command) {
    link_.submit(
        command, at_same_stage(task, [this, command](attempt& same, const backend::response& response) {
          if (response.code == errc::ok)
            end(same, true);
          else if (is_lasting_error(response.code))
            return_later(same);
          else
            set_alarm(same, start_patience, [this, command](attempt& again) { report(again, command); });
        }));
  }

  // --- the start and the end ---------------------------------------------------------------------

  void consume_events() {
    if (std::exchange(has_consumed_, true) || is_draining_)
      return;
    auto setup = consumer_;
    setup.knows_queues = true;
    setup.receiver = spawn_event_task_relay(system(), consumer_, worker_, this);
    event_consumer_ = spawn_event_reader(system(), std::move(setup));
  }

  /// Begins no more tasks, and waits this long for the open ones.
  void drain(caf::timespan within) {
    is_draining_ = true;
    if (const auto at = clock().now() + within; !has_stopped_ && at < stop_at_) {
      stop_at_ = at;
      end_alarm_.dispose();
      end_alarm_ = run_delayed(within, [this] { stop(); });
    }
    for (const auto claim : std::exchange(ready_, {}))
      if (const auto found = attempts_.find(claim); found != attempts_.end())
        end(found->second, false);
    for (auto& [claim, task] : attempts_)
      task.withdrawal.request_stop();
    update();
  }

  void abandon_tasks() {
    for (auto& [claim, task] : std::exchange(attempts_, {})) {
      task.alarm.dispose();
      task.withdrawal.request_stop();
    }
    if (const auto reader = std::exchange(event_consumer_, nullptr))
      caf::anon_send_exit(reader, caf::exit_reason::user_shutdown);
    end_alarm_.dispose();
  }

  void stop() {
    if (std::exchange(has_stopped_, true))
      return;
    is_draining_ = true;
    abandon_tasks();
    end_alarm_ = run_delayed(leave_time_max, [this] { quit(); });
    claims_.leave([this](const backend::response&) { quit(); });
  }

  /// The receiver learns the reason once the tasks are back in their queue, because it may then end the process.
  void fail(const caf::error& reason) {
    if (!is_draining_)
      failure_ = reason;
    stop();
  }

  event_reader_setup consumer_;
  task_worker worker_;
  task_link link_;
  claim_loop claims_;
  std::map<std::uint64_t, attempt> attempts_;  ///< by claim
  std::deque<std::uint64_t> ready_;            ///< claims that wait for the actor; some may have ended
  std::size_t used_slots_ = 0;
  std::size_t ahead_ = 0;  ///< attempts that have not begun
  std::size_t ahead_max_ = consumer_.concurrency;
  std::optional<caf::actor_clock::time_point> probed_at_;  ///< set while the actor may be in a handler
  caf::actor event_consumer_;
  caf::error failure_;
  bool has_consumed_ = false;
  bool is_draining_ = false;
  bool has_stopped_ = false;
  caf::actor_clock::time_point stop_at_ = caf::actor_clock::time_point::max();
  caf::disposable end_alarm_;
};

}  // namespace

caf::actor spawn_queue_worker(caf::actor_system& system, event_reader_setup consumer, std::string queue,
                              task_worker worker) {
  const auto tracker = std::dynamic_pointer_cast<worker_tracker>(consumer.connection);
  auto spawned = system.spawn<queue_worker>(std::move(consumer), std::move(queue), std::move(worker));
  if (tracker)
    tracker->track(spawned);
  return spawned;
}

}  // namespace quorate::detail
