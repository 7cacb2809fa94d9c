// SPDX-License-Identifier: BSD-3-Clause
// The tasks that are open when a group reaches the feature level of queues.
#include "runtime/framework/queues/queue_status.hpp"
#include "tests/workflows/model_keyspace.hpp"

#include <doctest/doctest.h>

#include <set>

namespace workflows_test {

namespace {

using quorate::errc;
namespace queue_wire = quorate::queue_wire;

/// A keyspace whose tasks are still events. A run with the number 1 has a heartbeat timeout.
struct before_queues {
  static std::string perform_one(const Begin& begin, quorate::flow& flow) {
    quorate::task_options options;
    if (begin.number == 1)
      options.heartbeat_timeout = 1min;
    const auto task = flow.start_perform(Halve{begin.run}, options);
    if (flow.wait_first({task, quorate::flow::signal<Nudge>()}) == 1)
      throw std::logic_error{"a bug"};
    flow.wait(task).value();
    return "done";
  }

  explicit before_queues(std::uint32_t count = 1)
      : shards{perform_one, count, quorate::task_queues_level - 1} {}

  template <class Message>
  void send(const Message& message) {
    const auto request = quorate::make_actor_request(
        {"script", quorate::message_name<Message>(), message.run, quorate::encode_value(message)}, false);
    REQUIRE(shards.execute(request).code == errc::ok);
  }

  quorate::effect_wire::Event start(const std::string& key, std::int64_t number = 0) {
    namespace layout = quorate::effect_rows;
    send(Begin{key, number});
    const auto& rows = shards.rows_of("script/" + key);
    return layout::parse<quorate::effect_wire::Event>(
        rows.get(layout::key(layout::event, quorate::read_effects_head(rows).event_last())).value());
  }

  void beat(const quorate::effect_wire::Event& task) {
    REQUIRE(shards.execute(quorate::heartbeat_request("script", task.from().key(), task.task().ticket(), {}))
                .code == errc::ok);
  }

  /// Takes the consumer's lease, and then moves its cursor.
  quorate::machine_answer consume(const std::string& name, const std::string& type, std::uint64_t done) {
    quorate::effect_wire::Request request;
    auto& wanted = *request.mutable_consume();
    wanted.set_actor("script");
    wanted.set_name(name);
    wanted.add_types(type);
    auto first = shards.execute(request);
    if (first.code != errc::ok)
      return first;
    wanted.set_epoch(quorate::effect_rows::parse<quorate::effect_wire::Grant>(first.body).epoch());
    wanted.set_done(done);
    return shards.execute(request);
  }

  void settle() {
    for (int turn = 0; turn < 40; ++turn)
      shards.step(random);
  }

  /// Claims all tasks, and returns their IDs by the keys of their runs.
  std::map<std::string, std::string> claim_all() {
    std::map<std::string, std::string> ids;
    for (auto more = true; more;) {
      queue_wire::Message message;
      message.mutable_claim()->set_worker(std::to_string(random.next()));
      message.mutable_claim()->set_type(quorate::message_name<Halve>());
      message.mutable_claim()->set_slots(1'000);
      const auto grant = quorate::effect_rows::parse<queue_wire::Grant>(
          shards.execute(quorate::queue_request("script", "Halve", message)).shown);
      for (const auto& task : grant.tasks())
        CHECK(ids.emplace(task.event().from().key(), quorate::task_id(task.event().task().ticket())).second);
      more = !grant.tasks().empty();
    }
    return ids;
  }

  quorate::prng random{1};
  model_keyspace shards;
};

}  // namespace

TEST_CASE("open tasks move into their queue under their IDs, unless they are deferred or have a heartbeat "
          "timeout running") {
  before_queues old;
  const auto deferred = old.start("deferred");
  old.beat(deferred);
  REQUIRE(old.consume("squarer", quorate::message_name<Halve>(), deferred.position()).code == errc::ok);
  REQUIRE(old.consume("listener", std::string{quorate::workflow_messages::ended}, 0).code == errc::ok);
  std::map<std::string, std::string> expected;
  for (const auto* key : {"waiting", "stopped", "reported progress", "erased event"}) {
    const auto task = old.start(key);
    expected[key] = quorate::task_id(task.task().ticket());
    if (task.from().key() == "reported progress")
      old.beat(task);
    if (task.from().key() == "erased event")
      old.shards.rows_of("").erase(quorate::effect_rows::key(quorate::effect_rows::event, task.position()));
  }
  old.beat(old.start("watched", 1));
  old.send(Nudge{"stopped"});
  old.settle();
  REQUIRE(old.claim_all().empty());

  old.shards.raise_level(quorate::task_queues_level);
  old.settle();
  CHECK(old.claim_all() == expected);
  CHECK(!quorate::read_effects_head(old.shards.rows_of("")).has_task_adoption());
  CHECK(old.shards.count_rows(quorate::effect_rows::consumer) == 1);
  const auto refused = old.consume("squarer", quorate::message_name<Halve>(), 0);
  CHECK(refused.code == errc::precondition_failed);
  CHECK(contains(refused.body, "task queues"));
}

TEST_CASE("the adoption of many tasks continues through a split, and offers each once") {
  before_queues old{2};
  std::map<std::string, std::string> expected;
  for (int number = 0; number < 1'500; ++number) {
    const auto key = std::to_string(number);
    expected[key] = quorate::task_id(old.start(key).task().ticket());
  }
  old.shards.raise_level(quorate::task_queues_level);
  old.shards.step(old.random);
  REQUIRE(quorate::read_effects_head(old.shards.rows_of("")).has_task_adoption());
  old.shards.split();
  old.settle();
  CHECK(old.claim_all() == expected);
}

}  // namespace workflows_test
