// SPDX-License-Identifier: BSD-3-Clause
// Passes the tasks of a workflow to a worker, and its results to the runs.
#include "actors/limits.hpp"
#include "quorate/cluster_access.hpp"
#include "runtime/client/backend.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/handles/actor_inbox.hpp"
#include "runtime/machines/actor_machine.hpp"

namespace quorate {

namespace {

/// The receiver of a consumer's events. It responds to an event, which moves the cursor, only when the run has the outcome,
/// or does not wait for it.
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

  void on_exit() override { worker_.receiver = nullptr; }

private:
  static constexpr duration report_pause = std::chrono::milliseconds{500};

  caf::skippable_result begin(const caf::message& task) {
    if (task.size() != 2 || !task.match_element<event_info>(1))
      return caf::make_error(caf::sec::unexpected_message);
    const auto& info = task.get_as<event_info>(1);
    // The run has published it as an ordinary event.
    if (info.task.empty())
      return caf::message{};
    if (is_worker_down_)
      return caf::make_error(caf::sec::request_receiver_down);
    const auto promise = std::make_shared<caf::response_promise>(make_response_promise());
    ++open_;
    effect_wire::Ticket ticket;
    ticket.ParseFromString(info.task);
    submit(task_check_request(workflow_, info.key.value_or(""), ticket),
           [this, task, promise](const backend::response& response) {
             // The consumer repeats the task for as long as it has the lease, and counts no attempt.
             if (response.code != errc::ok)
               return finish(*promise,
                             caf::make_error(request_error::not_executed, std::string{response.body.view()},
                                             std::string{to_string(response.code)}));
             if (is_task_abandoned(response.body.view()))
               return finish(*promise, {});
             if (is_worker_down_)
               return finish(*promise, caf::make_error(caf::sec::request_receiver_down));
             hand_to_worker(task, promise);
           });
    return caf::delegated<caf::message>{};
  }

  void hand_to_worker(const caf::message& task, const std::shared_ptr<caf::response_promise>& promise) {
    worker_.request(this, worker_.receiver, task,
                    [this, info = task.get_as<event_info>(1), promise](const auto& encoded) {
                      const auto error = encoded ? caf::error{} : encoded.error();
                      // The task is not at fault: its worker has gone, has the wrong signature, or could not pass it on.
                      if (error == caf::sec::request_receiver_down || error == caf::sec::unexpected_message ||
                          error == caf::sec::unexpected_response || error == request_error::not_executed)
                        return finish(*promise, error);
                      report(workflow_request(workflow_, workflow_messages::task_done, info.key,
                                              answer_for(info, encoded)),
                             promise);
                    });
  }

  [[nodiscard]] effect_wire::Answer answer_for(const event_info& info,
                                               const caf::expected<std::string>& encoded) const {
    effect_wire::Answer answer;
    answer.mutable_ticket()->ParseFromString(info.task);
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
    return answer;
  }

  /// Repeats the command through an outage, which is cheaper than repeating the task.
  void report(const actor_request& command, const std::shared_ptr<caf::response_promise>& promise) {
    submit(command, [this, command, promise](const backend::response& response) {
      const auto code = response.code;
      if (code == errc::ok)
        return finish(*promise, {});
      if (code == errc::forbidden || code == errc::invalid_command || code == errc::precondition_failed ||
          code == errc::shutting_down || is_worker_down_)
        return finish(*promise, detail::to_error({code, std::string{response.body.view()}}));
      run_delayed(report_pause, [this, command, promise] { report(command, promise); });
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

  void finish(caf::response_promise& promise, const caf::error& error) {
    if (error)
      promise.deliver(error);
    else
      promise.deliver(caf::message{});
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
  bool is_worker_down_ = false;
  actor_inbox<std::function<void()>> responses_;  ///< from the connection's threads
};

}  // namespace

caf::error reject_task(std::string reason) {
  return detail::to_error({errc::precondition_failed, std::move(reason)});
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
