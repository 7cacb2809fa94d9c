// SPDX-License-Identifier: BSD-3-Clause
// Passes the tasks of a workflow to a worker, and its results to the runs.
#include "actors/limits.hpp"
#include "quorate/cluster_access.hpp"
#include "runtime/client/backend.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/handles/actor_inbox.hpp"
#include "runtime/machines/actor_machine.hpp"

#include <list>

namespace quorate {

namespace {

/// It is the text of a rejection, because a pool passes on nothing else.
constexpr std::string_view deferral_text = "quorate: the task is deferred";

/// The receiver of a consumer's events. It responds to an event, which moves the cursor, only when the run has the outcome,
/// or does not wait for it, or the worker has deferred it.
///
/// A task's heartbeat timeout runs from its first heartbeat. Tasks may wait in the worker's mailbox, so the relay sends that
/// heartbeat only for the oldest one, in case the worker never does.
class task_relay : public caf::event_based_actor {
public:
  task_relay(caf::actor_config& config, std::shared_ptr<backend> connection, std::string keyspace,
             std::string workflow, detail::task_worker worker)
      : caf::event_based_actor(config), connection_(std::move(connection)), keyspace_(std::move(keyspace)),
        workflow_(std::move(workflow)), worker_(std::move(worker)) {}

  [[nodiscard]] const char* name() const override { return "quorate.tasks"; }

  caf::behavior make_behavior() override {
    monitor(worker_.receiver);
    set_down_handler([this](caf::down_msg&) {
      is_worker_down_ = true;
      quit_if_done();
    });
    set_default_handler([this](caf::scheduled_actor*, caf::message& task) { return begin(task); });
    return {[this](caf::tick_atom) {
              for (const auto& next : responses_.take())
                next();
            },
            [this](const subscription_ended& end) {
              caf::anon_send(worker_.receiver, end);
              quit();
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
    submit(task_check_request(workflow_, task->key, task->ticket),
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
      return report_result(task, caf::make_error(caf::sec::runtime_error, std::string{"cancelled"}));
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
    submit(has_heartbeat ? task_check_request(workflow_, task->key, task->ticket)
                         : heartbeat_request(workflow_, task->key, task->ticket, std::nullopt),
           [this, task, has_heartbeat](const backend::response& response) {
             if (at_worker_.empty() || at_worker_.front() != task)
               return;
             const auto is_ok = response.code == errc::ok;
             if (is_ok && !task_state_in(response.body.view())) {
               leave_worker(task);
               return finish(*task, {});
             }
             task->alarm =
                 run_delayed(std::max(task->heartbeat_timeout / 2, report_pause),
                             [this, task, has_heartbeat, is_ok] { watch(task, has_heartbeat || is_ok); });
           });
  }

  void take_result(const task_ptr& task, const caf::expected<std::string>& encoded) {
    const auto error = encoded ? caf::error{} : encoded.error();
    // The task is not at fault: its worker has gone, has the wrong signature, or could not pass it on.
    if (error == caf::sec::request_receiver_down || error == caf::sec::unexpected_message ||
        error == caf::sec::unexpected_response || error == request_error::not_executed)
      return finish(*task, error);
    if (error == request_error::rejected && error_text(error) == deferral_text)
      return report(heartbeat_request(workflow_, task->key, task->ticket, std::nullopt), task, true);
    report_result(task, encoded);
  }

  void report_result(const task_ptr& task, const caf::expected<std::string>& encoded) {
    effect_wire::Answer answer;
    *answer.mutable_ticket() = task->ticket;
    auto& outcome = *answer.mutable_outcome();
    if (encoded) {
      outcome.set_type(worker_.result_type);
      // The run refuses one byte more than the limit, with the right message.
      outcome.set_body(encoded->substr(0, limits::outcome_bytes_max + 1));
    } else {
      const auto is_final = error_cause(encoded.error()) == to_string(errc::precondition_failed);
      outcome.set_kind(is_final ? effect_wire::Outcome::REJECTED : effect_wire::Outcome::FAILED);
      outcome.set_body(error_text(encoded.error()).substr(0, limits::run_text_bytes_max));
    }
    report(workflow_request(workflow_, workflow_messages::task_done, task->key, answer), task, false);
  }

  /// Repeats the command through an outage, which is cheaper than repeating the task.
  void report(const actor_request& command, const task_ptr& task, bool is_heartbeat) {
    submit(command, [this, command, task, is_heartbeat](const backend::response& response) {
      const auto code = response.code;
      // Below feature level 9, a run takes no heartbeats.
      if (code == errc::ok || (is_heartbeat && code == errc::invalid_command))
        return finish(*task, {});
      if (code == errc::forbidden || code == errc::invalid_command || code == errc::precondition_failed ||
          code == errc::shutting_down || is_worker_down_)
        return finish(*task, detail::to_error({code, std::string{response.body.view()}}));
      run_delayed(report_pause, [this, command, task, is_heartbeat] { report(command, task, is_heartbeat); });
    });
  }

  /// Calls `answered` on this actor's thread.
  void submit(const actor_request& encoded, const std::function<void(const backend::response&)>& answered) {
    backend::request request{encoded.is_query, encoded.key, encoded.body, {}};
    if (!keyspace_.empty())
      request.shards = {.keyspace = keyspace_, .machine = std::string{actor_machine_name}};
    request.done = [this, self = caf::actor{this}, answered](const backend::response& response) {
      responses_.push(self, [answered, response] { answered(response); });
    };
    connection_->submit({std::move(request)});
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
    if (is_worker_down_ && open_ == 0)
      quit();
  }

  std::shared_ptr<backend> connection_;
  std::string keyspace_;
  std::string workflow_;
  detail::task_worker worker_;
  std::size_t open_ = 0;
  std::list<task_ptr> at_worker_;  ///< oldest first
  bool is_worker_down_ = false;
  actor_inbox<std::function<void()>> responses_;  ///< from the connection's threads
};

}  // namespace

caf::error reject_task(std::string reason) {
  return detail::to_error({errc::precondition_failed, std::move(reason)});
}

caf::error defer_task() {
  return reject_task(std::string{deferral_text});
}

subscription cluster_access::start_task_worker(const std::string& keyspace, const std::string& actor,
                                               const std::string& consumer, const detail::event_type& type,
                                               detail::task_worker worker, consumer_options options) {
  if (!worker.receiver)
    throw std::invalid_argument{"the worker of the tasks is a null handle"};
  return start_worker(keyspace, actor, consumer, {type},
                      system_.spawn<task_relay>(connection(), keyspace, actor, std::move(worker)), options);
}

}  // namespace quorate
