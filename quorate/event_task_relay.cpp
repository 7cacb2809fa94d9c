// SPDX-License-Identifier: BSD-3-Clause
// Passes the tasks that are events, below feature level 10, to a worker, and its results to the runs.
#include "quorate/task_link.hpp"

#include <algorithm>
#include <list>
#include <utility>

namespace quorate::detail {

namespace {

/// The receiver of a consumer's events. It responds to an event, which moves the cursor, only when the run has the outcome,
/// or does not wait for it, or the worker has deferred it.
///
/// A task's heartbeat timeout runs from its first heartbeat. Tasks may wait in the worker's mailbox, so the relay sends that
/// heartbeat only for the oldest one, in case the worker never does.
class task_relay : public caf::event_based_actor {
public:
  task_relay(caf::actor_config& config, const event_reader_setup& consumer, task_worker worker,
             const caf::actor& owner)
      : caf::event_based_actor(config), link_(*this, consumer.connection, consumer.keyspace_to_find.value()),
        workflow_(consumer.actor), worker_(std::move(worker)), owner_(owner.address()) {}

  [[nodiscard]] const char* name() const override { return "quorate.tasks"; }

  caf::behavior make_behavior() override {
    monitor(worker_.receiver);
    set_down_handler([this](caf::down_msg&) {
      is_worker_down_ = true;
      quit_if_done();
    });
    set_default_handler([this](caf::scheduled_actor*, caf::message& task) { return begin(task); });
    return {[this](caf::tick_atom) { link_.run_callbacks(); },
            [this](const subscription_ended& end) {
              if (const auto owner = caf::actor_cast<caf::actor>(owner_))
                caf::anon_send(owner, end);
              has_ended_ = true;
              quit_if_done();
            }};
  }

  void on_exit() override {
    worker_.receiver = nullptr;
    for (const auto& task : std::exchange(at_worker_, {}))
      task->alarm.dispose();
  }

private:
  static constexpr duration report_pause = std::chrono::milliseconds{500};

  struct open_task {
    caf::message content;
    caf::response_promise promise;
    std::string key;
    effect_wire::Ticket ticket;
    duration heartbeat_timeout{};
    caf::disposable alarm = {};
  };
  using task_ptr = std::shared_ptr<open_task>;

  caf::skippable_result begin(const caf::message& content) {
    if (content.size() != 2 || !content.match_element<event_info>(1))
      return caf::make_error(caf::sec::unexpected_message);
    const auto& info = content.get_as<event_info>(1);
    // The run has published it as an ordinary event.
    if (info.task.empty())
      return caf::message{};
    if (is_worker_down_)
      return caf::make_error(caf::sec::request_receiver_down);
    const auto task =
        std::make_shared<open_task>(open_task{content, make_response_promise(), info.key.value_or(""), {}});
    task->ticket.ParseFromString(info.task);
    ++open_;
    link_.submit(task_check_request(workflow_, task->key, task->ticket),
                 [this, task](const backend::response& response) { begin_if_awaited(task, response); });
    return caf::delegated<caf::message>{};
  }

  void begin_if_awaited(const task_ptr& task, const backend::response& check) {
    // The consumer repeats the task for as long as it has the lease, and counts no attempt.
    if (check.code != errc::ok)
      return finish(*task, caf::make_error(request_error::not_executed, std::string{check.body.view()},
                                           std::string{to_string(check.code)}));
    const auto state = task_state_in(check.body.view());
    if (!state || state->is_running())
      return finish(*task, {});
    if (state->cancelled())
      return take_result(task, caf::make_error(caf::sec::runtime_error, std::string{"cancelled"}));
    if (is_worker_down_)
      return finish(*task, caf::make_error(caf::sec::request_receiver_down));
    task->heartbeat_timeout = std::chrono::milliseconds{state->heartbeat_ms()};
    auto content = std::move(task->content);
    if (!state->progress().empty())
      content.get_mutable_as<event_info>(1).progress = state->progress();
    at_worker_.push_back(task);
    watch_oldest();
    worker_.request(this, worker_.receiver, std::move(content), [this, task](const auto& encoded) {
      leave_worker(task);
      take_result(task, encoded);
    });
  }

  void leave_worker(const task_ptr& task) {
    task->alarm.dispose();
    at_worker_.remove(task);
    watch_oldest();
  }

  void watch_oldest() {
    if (at_worker_.empty() || at_worker_.front()->heartbeat_timeout == duration{} ||
        at_worker_.front()->alarm.valid())
      return;
    const auto task = at_worker_.front();
    // A quick task needs no write.
    task->alarm = run_delayed(task->heartbeat_timeout / 4, [this, task] { watch(task, false); });
  }

  /// Frees the place of a task whose attempt has ended while its worker hangs.
  void watch(const task_ptr& task, bool has_heartbeat) {
    link_.submit(has_heartbeat ? task_check_request(workflow_, task->key, task->ticket)
                               : heartbeat_request(workflow_, task->key, task->ticket, std::nullopt),
                 [this, task, has_heartbeat](const backend::response& response) {
                   if (at_worker_.empty() || at_worker_.front() != task)
                     return;
                   const auto is_ok = response.code == errc::ok;
                   if (is_ok && !task_state_in(response.body.view())) {
                     leave_worker(task);
                     return finish(*task, {});
                   }
                   task->alarm = run_delayed(
                       std::max(task->heartbeat_timeout / 2, report_pause),
                       [this, task, has_heartbeat, is_ok] { watch(task, has_heartbeat || is_ok); });
                 });
  }

  void take_result(const task_ptr& task, const caf::expected<std::string>& encoded) {
    const auto error = encoded ? caf::error{} : encoded.error();
    if (spares_attempt(error))
      return finish(*task, error);
    report(report_request(workflow_, task->key, task->ticket, worker_.result_type, encoded), task,
           is_deferral(error));
  }

  /// Repeats the command through an outage, which is cheaper than repeating the task.
  void report(const actor_request& command, const task_ptr& task, bool is_heartbeat) {
    link_.submit(command, [this, command, task, is_heartbeat](const backend::response& response) {
      const auto code = response.code;
      // Below feature level 9, a run takes no heartbeats.
      if (code == errc::ok || (is_heartbeat && code == errc::invalid_command))
        return finish(*task, {});
      if (is_lasting_error(code) || is_worker_down_)
        return finish(*task, detail::to_error({code, std::string{response.body.view()}}));
      run_delayed(report_pause, [this, command, task, is_heartbeat] { report(command, task, is_heartbeat); });
    });
  }

  /// Only the first call counts.
  void finish(open_task& task, const caf::error& error) {
    if (!task.promise.pending())
      return;
    if (error)
      task.promise.deliver(error);
    else
      task.promise.deliver(caf::message{});
    --open_;
    quit_if_done();
  }

  void quit_if_done() {
    if ((is_worker_down_ || has_ended_) && open_ == 0)
      quit();
  }

  task_link link_;
  std::string workflow_;
  task_worker worker_;
  caf::actor_addr owner_;
  std::size_t open_ = 0;
  std::list<task_ptr> at_worker_;  ///< oldest first
  bool is_worker_down_ = false;
  bool has_ended_ = false;
};

}  // namespace

caf::actor spawn_event_task_relay(caf::actor_system& system, const event_reader_setup& consumer,
                                  task_worker worker, const caf::actor& owner) {
  return system.spawn<task_relay>(consumer, std::move(worker), owner);
}

}  // namespace quorate::detail
