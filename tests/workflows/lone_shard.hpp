// SPDX-License-Identifier: BSD-3-Clause
// One replica of a shard, without a cluster.
#pragma once

#include "actors/probe_view.hpp"
#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_host.hpp"
#include "runtime/framework/queues/queue_rows.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/harness/core/offered_tasks.hpp"
#include "tests/workflows/program.hpp"

namespace workflows_test {

using quorate::errc;
namespace built_in = quorate::workflow_messages;

/// One replica of the workflow's shard, with the run "a".
class lone_shard {
public:
  /// It continues from the rows of `below`, and leaves them unchanged.
  lone_shard(const quorate::store_view& below, const script::function& body, std::uint32_t level = UINT32_MAX)
      : rows{&below, level}, host_{std::make_shared<const std::vector<quorate::replicated_actor>>(
                                 release(body))} {
    host_.set_shard(script::keyspace, 0);
    host_.enable(host_.features(), rows);
  }

  template <class Message>
  errc send(const Message& message) {
    return execute(quorate::make_actor_request(
        {"script", quorate::message_name<Message>(), message.run, quorate::encode_value(message)}, false));
  }

  /// Reports that the task has this result.
  errc report(const quorate::effect_wire::Task& task, std::int64_t result) {
    quorate::effect_wire::Answer answer;
    *answer.mutable_ticket() = task.ticket();
    answer.mutable_outcome()->set_type(task.result_type());
    answer.mutable_outcome()->set_body(quorate::encode_value(result));
    return execute(quorate::workflow_request("script", built_in::task_done, "a", answer));
  }

  [[nodiscard]] quorate::effect_wire::Task last_task() const {
    namespace layout = quorate::effect_rows;
    const auto head = quorate::read_effects_head(rows);
    auto event = layout::parse<quorate::effect_wire::Event>(
        rows.get(layout::key(layout::event, head.event_last())).value_or(""));
    const quorate::queue_rows queue{rows, "script", "Square"};
    queue.scan(quorate::queue_table::age, {}, [&](std::string_view, std::string_view id) {
      event = queue.read<quorate::queue_wire::Task>(quorate::queue_table::task, id).value().event();
      return true;
    });
    for (const auto& offered :
         quorate::testing::offered_tasks(rows, layout::inbox, head.inbox_first(), head.inbox_next()))
      event = offered;
    REQUIRE(event.has_task());
    return event.task();
  }

  [[nodiscard]] quorate::workflow_wire::Run run() const { return report_with_steps().run(); }

  [[nodiscard]] quorate::workflow_wire::Report report_with_steps() const {
    quorate::workflow_wire::Show wanted;
    wanted.set_with_steps(true);
    const auto show = quorate::workflow_request("script", built_in::show, "a", wanted);
    const auto response = host_.query(show.body.view().substr(1), rows);
    REQUIRE(response.code == errc::ok);
    return quorate::effect_rows::parse<quorate::workflow_wire::Report>(response.body);
  }

  /// Runs the messages that the shard has sent to itself.
  void tick() {
    quorate::effect_wire::Request request;
    request.mutable_tick();
    REQUIRE(execute({false, {}, quorate::encode_effects_request(request)}, quorate::command_kind::node) ==
            errc::ok);
  }

  errc execute(const quorate::actor_request& request,
               quorate::command_kind kind = quorate::command_kind::machine) {
    quorate::command_view command{};
    command.kind = kind;
    command.key = request.key;
    command.body = request.body.view().substr(1);
    command.time_ms = time_ms;
    std::vector<quorate::machine_answer> answers;
    host_.apply(quorate::log_index{++index}, {&command, 1}, rows, answers);
    return answers.at(0).code;
  }

  [[nodiscard]] const quorate::actor_host& host() const { return host_; }

  quorate::batch_state rows;
  std::uint64_t index = 0;  ///< of the last batch
  std::uint64_t time_ms = 1'000'000;

private:
  quorate::actor_host host_;
};

}  // namespace workflows_test
