// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/claim_loop.hpp"

#include "actors/wording.hpp"

#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <chrono>
#include <format>
#include <utility>

namespace quorate::detail {

namespace {

constexpr duration claim_retry_pause = std::chrono::milliseconds{100};
/// While the group has no queues; and in case a restore has made the queue forget an idle worker.
constexpr duration level_check_pause = std::chrono::seconds{2};
constexpr duration idle_check_pause = std::chrono::seconds{15};
/// A worker that starts together with its cluster should not warn.
constexpr duration claim_warning_after = std::chrono::seconds{10};

}  // namespace

claim_loop::claim_loop(caf::event_based_actor& owner, task_link& link, const event_reader_setup& consumer,
                       std::string queue, owner_hooks hooks)
    : owner_(owner), link_(link), consumer_(consumer), queue_(std::move(queue)), hooks_(std::move(hooks)),
      id_(std::format("{:016x}", consumer.holder)), warn_from_(owner.clock().now() + claim_warning_after) {}

void claim_loop::set_alarm(caf::disposable& alarm, duration delay, std::function<void()> action) {
  alarm.dispose();
  alarm = owner_.run_delayed(delay, std::move(action));
}

queue_wire::Message claim_loop::next_claim() const {
  queue_wire::Message message;
  auto& claim = *message.mutable_claim();
  claim.set_worker(id_);
  claim.set_name(consumer_.consumer);
  claim.set_type(consumer_.types.front());
  claim.set_number(number_);
  claim.mutable_running()->Add(running_.begin(), running_.end());
  claim.mutable_finished()->Add(finished_.begin(), finished_.end());
  return message;
}

void claim_loop::update() {
  if (!is_busy_ && !has_left_ && (is_due_ || hooks_.free_slots() > known_slots_))
    send_claim();
}

void claim_loop::end(std::uint64_t claim, bool is_finished) {
  running_.erase(claim);
  if (is_finished)
    finished_.push_back(claim);
  is_due_ = true;
}

void claim_loop::wake() {
  is_due_ = true;
  update();
}

void claim_loop::send_claim() {
  auto message = next_claim();
  message.mutable_claim()->set_slots(static_cast<std::uint32_t>(hooks_.free_slots()));
  is_due_ = false;
  is_busy_ = has_sent_ = true;
  link_.submit(queue_request(consumer_.actor, queue_, message),
               [this, sent = message.claim()](const backend::response& response) {
                 if (!has_left_)
                   take_grant(sent, response);
               });
}

void claim_loop::take_grant(const queue_wire::Claim& sent, const backend::response& response) {
  // The response to a command that the connection has repeated lacks the Grant.
  queue_wire::Grant grant;
  const auto bytes = response.shown.view();
  if (response.code != errc::ok || bytes.empty() ||
      !grant.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return take_error(response);
  ++number_;
  warn_from_ = caf::actor_clock::time_point::max();
  finished_.erase(finished_.begin(), finished_.begin() + sent.finished_size());
  known_slots_ = sent.slots() - std::min(sent.slots(), static_cast<std::uint32_t>(grant.tasks_size()));
  set_alarm(claim_alarm_, std::chrono::milliseconds{grant.renew_ms()}, [this] { wake(); });
  if (!stream_)
    follow_wakes(grant);
  for (auto& task : *grant.mutable_tasks()) {
    running_.insert(task.event().position());
    if (!has_left_)
      hooks_.begin(std::move(task));
  }
  is_busy_ = false;
  update();
}

void claim_loop::take_error(const backend::response& response) {
  const auto code = response.code;
  if (code == errc::invalid_command) {
    claim_alarm_.dispose();
    set_alarm(ask_alarm_, level_check_pause, [this] { ask_queue(); });
    lacks_queues_ = true;
    return hooks_.lacks_queues();
  }
  if (code == errc::forbidden)
    return hooks_.fail(worker_forbidden(consumer_.actor));
  if (is_lasting_error(code) || code == errc::not_spoken)
    return hooks_.fail({code, std::string{response.body.view()}});
  if (owner_.clock().now() >= warn_from_) {
    warn_from_ = caf::actor_clock::time_point::max();
    consumer_.connection->post_warning(
        "the worker " + quorate::quoted(consumer_.consumer) +
        " cannot start yet and keeps trying: " + std::string{response.body.view()});
  }
  set_alarm(claim_alarm_, claim_retry_pause, [this] { send_claim(); });
}

void claim_loop::ask_queue() {
  queue_wire::Message question;
  question.set_wait(id_);
  link_.submit(queue_request(consumer_.actor, queue_, question), [this](const backend::response& response) {
    if (has_left_)
      return;
    queue_wire::WaitState state;
    const auto has_answer =
        response.code == errc::ok && state.ParseFromString(std::string{response.body.view()});
    const auto can_claim = lacks_queues_ && (has_answer || response.code == errc::shutting_down);
    lacks_queues_ = lacks_queues_ && !can_claim;
    set_alarm(ask_alarm_, lacks_queues_ ? level_check_pause : idle_check_pause, [this] { ask_queue(); });
    if (can_claim)
      send_claim();
    else if (state.is_due())
      wake();
  });
}

void claim_loop::follow_wakes(const queue_wire::Grant& grant) {
  event_reader_setup setup;
  setup.connection = consumer_.connection;
  setup.groups.push_back(
      {actor_shard(consumer_.keyspace_to_find.value(), grant.shard()), grant.event_last()});
  setup.actor = consumer_.actor;
  setup.types.emplace_back(worker_wake_type);
  setup.receiver = &owner_;
  setup.make_request = [](const auto&...) { return caf::make_message(caf::update_atom_v); };
  setup.make_end = consumer_.make_end;
  setup.entity.emplace().set_key(worker_key(queue_, id_));
  stream_ = spawn_event_reader(owner_.system(), std::move(setup));
  set_alarm(ask_alarm_, idle_check_pause, [this] { ask_queue(); });
}

bool claim_loop::stream_has_ended(const subscription_ended& end) {
  if (!stream_ || stream_.id() != end.subscription)
    return false;
  // The next claim opens another, or learns why it cannot.
  stream_ = nullptr;
  if (!is_busy_)
    set_alarm(claim_alarm_, claim_retry_pause, [this] { wake(); });
  else
    is_due_ = true;
  return true;
}

void claim_loop::leave(const task_link::callback& done) {
  if (std::exchange(has_left_, true))
    return;
  claim_alarm_.dispose();
  ask_alarm_.dispose();
  stream_ = nullptr;
  if (!has_sent_ || lacks_queues_)
    return done ? done({}) : void();
  // With a higher number, it also returns what an open claim gets.
  ++number_;
  running_.clear();
  auto message = next_claim();
  message.mutable_claim()->set_leaves(true);
  link_.submit(queue_request(consumer_.actor, queue_, message), done);
}

}  // namespace quorate::detail
