// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_replay.hpp"

#include "actors/ensure.hpp"
#include "actors/limits.hpp"
#include "actors/terminate_scope.hpp"
#include "actors/utf8_prefix.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/group_secret.hpp"
#include "runtime/framework/effects/handler_outlet.hpp"
#include "runtime/framework/effects/run_search.hpp"
#include "runtime/framework/effects/time_zones.hpp"
#include "runtime/framework/schema/encoding_scope.hpp"
#include "runtime/framework/workflows/run_journal.hpp"
#include "runtime/framework/workflows/step_budget.hpp"
#include "runtime/framework/workflows/step_digest.hpp"

#include <algorithm>
#include <cmath>
#include <csetjmp>
#include <format>

namespace quorate {

namespace {

using workflow_wire::Step;
using ending = replay_result::ending;

static_assert(static_cast<int>(step_kind::respond) == Step::RESPOND &&
              static_cast<int>(step_kind::ask) == Step::ASK);

/// Leaves the user's function.
struct flow_interrupt {};

/// A function that has caught so many of them is in a loop.
constexpr int caught_interrupts_max = 1'000;
/// From this level on, an exception that may not leave a function stops the run instead of the process.
constexpr std::uint32_t noexcept_steps_level = 9;

constexpr std::string_view unexamined_text = "has failed, and the workflow has not examined its result";

/// The limit is far beyond that of timers, and safe to convert. NaN becomes it too.
std::uint64_t whole_ms(double time_ms) {
  constexpr double never_ms = 1e18;
  return static_cast<std::uint64_t>(std::ceil(std::max(0.0, std::min(never_ms, time_ms))));
}

Step step_for(const step_request& wanted) {
  Step step;
  step.set_kind(static_cast<Step::Kind>(wanted.kind));
  if (!wanted.target.empty())
    step.set_target(std::string{wanted.target});
  step.mutable_types()->Assign(wanted.types.begin(), wanted.types.end());
  step.set_count(static_cast<std::uint32_t>(std::min<std::size_t>(wanted.count, UINT32_MAX)));
  step.set_is_started(wanted.is_started);
  step.mutable_subjects()->Add(wanted.subjects.begin(), wanted.subjects.end());
  return step;
}

bool repeats(const step_request& wanted, const Step& recorded, bool allows_other_target) {
  const auto has_target =
      (allows_other_target && has_messages(recorded)) ||
      (wanted.target == recorded.target() && std::ranges::equal(wanted.types, recorded.types()));
  return static_cast<int>(wanted.kind) == recorded.kind() && has_target && wanted.count == recorded.count() &&
         wanted.is_started == recorded.is_started() &&
         std::ranges::equal(wanted.subjects, recorded.subjects());
}

step_outcome view_of(const effect_wire::Outcome& stored) {
  using effect_wire::Outcome;
  return {stored.kind() == Outcome::OK,
          stored.kind() == Outcome::TIMED_OUT,
          stored.type(),
          stored.body(),
          stored.kind() == Outcome::CANCELLED,
          std::nullopt,
          stored.kind() == Outcome::FAILED};
}

std::vector<step_outcome> outcomes_in(const Step& step) {
  std::vector<step_outcome> outcomes;
  outcomes.reserve(static_cast<std::size_t>(step.outcomes_size()));
  std::ranges::transform(step.outcomes(), std::back_inserter(outcomes), view_of);
  if (step.has_signal() && !outcomes.empty())
    outcomes.front().number = step.signal();
  return outcomes;
}

/// Whether the code after the recorded steps must not run: it has crashed or hung, or it has never run and is of no interest.
bool ends_at_last_step(const workflow_wire::Run& run, replay_purpose purpose) {
  if (purpose == replay_purpose::turn)
    return false;
  return run.status() == workflow_wire::STOPPED ? run.reason().starts_with(suspended_run_text)
                                                : purpose == replay_purpose::inspection;
}

class replayer final : public flow_steps {
public:
  replayer(const workflow_definition& flow, std::string_view key, const run_store& stored,
           std::uint64_t now_ms, replay_purpose purpose)
      : flow_(flow), key_(key), level_(level_of(stored.call())), purpose_(purpose), rows_(stored.call().rows),
        run_(stored.run()), journal_(stored), now_ms_(now_ms), reached_ms_(run_.restarted_ms()),
        caller_(&run_.caller()), budget_(run_, level_),
        cancel_waits_(run_.cancel_requested() && !run_.cancel_delivered()) {}

  [[nodiscard]] replay_result run() && {
    const terminate_scope noexcept_guard{[this] { leave_noexcept_function(); },
                                         level_ >= noexcept_steps_level};
    const detail::encoding_scope as_it_began{{.keeps_order = run_.is_strict()}};
    call_with_way_out();
    if (lacks_memory_)
      throw std::bad_alloc{};
    if (next_ < run_.steps() && result_.how != ending::waits && result_.how != ending::stopped &&
        result_.how != ending::thrown) {
      result_.how = ending::stopped;
      result_.text = recorded_text() + ", but this program ends before it.";
    }
    if (run_.is_strict())
      settle_work();
    settle_attributes();
    return std::move(result_);
  }

  std::vector<step_outcome> take(const step_request& wanted) override {
    if (has_left_ && std::uncaught_exceptions() > uncaught_before_)
      return std::vector<step_outcome>(wanted.count);  // in a destructor, which must not throw
    if (has_left_) {
      has_swallowed_ = true;
      leave(result_.how);
    }
    if (!journal_.has_started(wanted.subjects, next_))
      stop("A started_step is empty, or belongs to another run.");
    if (wanted.count == 0 || (wanted.kind == step_kind::wait_all && journal_.are_seen(wanted.subjects)))
      return {};
    if (next_ >= run_.steps())
      return outcomes_of(begin(wanted));
    const auto& step = journal_.state_at(next_);
    if (!repeats(wanted, step, flow_.is_schedule))
      stop(recorded_text() + ", but this program does " + describe_step(step_for(wanted)) + " there.");
    if (next_ >= run_.accepted_steps() &&
        (requires_same_messages_ ||
         (purpose_ == replay_purpose::check && result_.changed_message.empty() && !flow_.is_schedule)))
      compare_messages(wanted, step);
    if (purpose_ == replay_purpose::inspection && wanted.encode)
      show_messages(wanted, step);
    if (next_ + 1 == run_.steps() && ends_at_last_step(run_, purpose_))
      wait();
    produce_effects(wanted, step);
    if (step.ended_ms() == 0 && !step.is_started())
      wait();
    return outcomes_of(journal_.entry_at(next_));
  }

  [[nodiscard]] step_outcome started_outcome(std::int32_t position) override {
    if (has_left_)
      return {};
    auto outcome = view_of(journal_.state_at(static_cast<std::size_t>(position)).outcomes(0));
    outcome.failure = ledger_.hand_out(static_cast<std::uint32_t>(position));
    return outcome;
  }

  [[nodiscard]] std::vector<step_outcome> interrupted_outcomes() const override {
    return interrupted_ != nullptr ? outcomes_in(*interrupted_) : std::vector<step_outcome>{};
  }

  [[noreturn]] void restart(const std::string& type, std::string input) override {
    if (type != flow_.input_type)
      stop("restart_with needs the workflow's input, " + flow_.input_type + ", and has got " + type + ".");
    if (input.size() > limits::run_bytes_max)
      stop("The input of restart_with exceeds 1 MiB.");
    if (run_.cancel_requested())
      leave(ending::cancelled, run_.cancel_reason());
    leave(ending::restarted, std::move(input));
  }

  [[noreturn]] void refuse_outcome() override {
    stop("The result of step " + std::to_string(next_) +
         " does not have the type that this program expects.");
  }

  void set_status(std::string_view text) override {
    if (!has_left_)
      result_.note = text.substr(0, limits::run_text_bytes_max);
  }
  void set_status_value(std::string type, std::string encoded) override {
    // A release may add the call, and must then store what the members of an earlier one do.
    if (has_left_ || level_ < run_control_level)
      return;
    if (encoded.size() > limits::status_value_bytes_max)
      stop("The value of set_status_value exceeds 16 KiB.");
    result_.status_type = std::move(type);
    result_.status_value = std::move(encoded);
  }
  void set_attribute(std::string_view name, std::string_view value) override {
    // As in `set_status_value`. The run gets the attribute in its first replay after the upgrade.
    if (has_left_ || level_ < run_search_level)
      return;
    if (auto fault = fault_of_attribute(name, value); !fault.empty())
      stop(std::move(fault));
    if (!result_.attributes) {
      result_.attributes.emplace();
      for (const auto& kept : run_.attributes())
        result_.attributes->emplace(kept.name(), kept.value());
    }
    if (value.empty())
      result_.attributes->erase(std::string{name});
    else
      (*result_.attributes)[std::string{name}] = value;
  }
  void set_retention(double time_ms) override {
    if (!has_left_)
      result_.retention_ms = std::clamp<std::uint64_t>(whole_ms(time_ms), 1, timer_delay_max_ms);
  }
  void require_same_messages() override { requires_same_messages_ = true; }
  void discard_signals(std::string type) override {
    if (!has_left_ && !std::ranges::contains(result_.discarded_signals, type))
      result_.discarded_signals.push_back(std::move(type));
  }

  [[nodiscard]] std::optional<std::string_view> memo() const override {
    return level_ >= strict_runs_level ? std::optional<std::string_view>{run_.memo()} : std::nullopt;
  }
  void set_memo(std::string bytes) override { result_.memo = std::move(bytes); }
  [[nodiscard]] std::optional<std::string> time_zone(const std::string& name) override {
    result_.wanted_time_zone = name;
    return stored_time_zone(rows_, name).transform([](const auto& zone) { return zone.SerializeAsString(); });
  }

  void log(std::string text) override {
    if (result_.lines.size() < limits::log_lines_of_call_max)
      result_.lines.push_back(std::move(text));
  }

  /// An earlier replay has ended in the last recorded step.
  [[nodiscard]] bool is_past_journal() const override { return next_ >= run_.steps() && !has_left_; }
  [[nodiscard]] bool allows_missing_fields() const override { return level_ >= field_defaults_level; }
  [[nodiscard]] std::string_view key() const override { return key_; }
  [[nodiscard]] std::uint32_t version() const override { return run_.version(); }
  [[nodiscard]] std::int64_t now_ms() const override { return static_cast<std::int64_t>(reached_ms_); }
  [[nodiscard]] prng& random() override {
    if (!random_)
      random_ = run_.has_secret() ? secret_generator(rows_, "run" + ordered_key(run_.id())) : prng{run_.id()};
    return *random_;
  }
  [[nodiscard]] caller_info caller() const override {
    return {static_cast<caller_info::kind>(caller_->kind()), caller_->name(),
            caller_->has_key() ? std::optional{caller_->key()} : std::nullopt};
  }

private:
  /// See `jump_out`. It has no variables, which a jump could leave undefined.
  void call_with_way_out() {
    if (setjmp(way_out_) == 0)
      call_function();
  }

  [[gnu::noinline]] void call_function() {
    try {
      auto result = flow_.run(journal_.input(), *this);
      has_swallowed_ = has_left_;
      if (result.size() > limits::outcome_bytes_max)
        end(ending::stopped, "The workflow's result exceeds 64 KiB.");
      end(ending::returned, std::move(result));
    } catch (const flow_interrupt&) {
      ENSURE(has_left_, "a step of another run has interrupted this one");
    } catch (const cancelled& e) {
      has_swallowed_ = has_left_;
      end(ending::cancelled, e.reason.substr(0, limits::run_text_bytes_max));
    } catch (const task_failure& e) {
      has_swallowed_ = has_left_;
      if (!std::exchange(has_left_, true))
        stop_at(ledger_.describe(e.position, run_.steps()), "has used up its attempts");
    } catch (const rejection& e) {
      has_swallowed_ = has_left_;
      end(ending::rejected, std::string{std::string_view{e.what()}.substr(0, limits::run_text_bytes_max)});
    } catch (...) {
      has_swallowed_ = has_left_;
      end_with_exception();
    }
  }

  /// Keeps a run from ending while it has started work, or a failure that its function has not examined.
  void settle_work() {
    if (result_.how == ending::stopped || result_.how == ending::thrown)
      return;
    if (has_swallowed_) {
      result_.how = ending::stopped;
      result_.text =
          "The workflow catches the exception with which a step waits, and would so ignore a cancellation. "
          "Catch std::exception instead of using catch (...).";
      return;
    }
    result_.ignored = ledger_.ignored();
    if (result_.how == ending::waits)
      return;
    const auto gives_up = result_.how == ending::rejected || result_.how == ending::cancelled;
    result_.finishing = ledger_.open_work(gives_up);
    if (auto failure =
            gives_up || !result_.finishing.empty() ? std::nullopt : ledger_.any_failure(run_.steps()))
      stop_at(std::move(*failure), unexamined_text);
  }

  void stop_at(work_ledger::oversight failure, std::string_view what) {
    const auto& step = journal_.state_at(failure.position);
    const auto outcomes = outcomes_in(step);
    const auto& first = *std::ranges::find(outcomes, false, &step_outcome::succeeded);
    result_.how = ending::stopped;
    result_.text =
        std::format("Step {}, {}, {}: {}. {}", failure.position + 1, describe_step(step), what,
                    first.timed_out ? "timed out" : utf8_prefix(first.body, limits::run_text_bytes_max / 2),
                    failure.repeats.empty() ? "Handle its result or call ignore(), and then retry the run."
                                            : "A retry repeats the step.");
    result_.failure = std::move(failure);
  }

  /// Only the first call counts.
  void end(ending how, std::string text = {}) {
    if (std::exchange(has_left_, true))
      return;
    result_.how = how;
    result_.text = std::move(text);
  }

  /// \pre an exception is being handled
  void end_with_exception() {
    if (!has_left_)
      result_.exception = std::current_exception();
    try {
      throw;
    } catch (const std::bad_alloc&) {
      // Another replica may have enough, so this must not decide anything.
      lacks_memory_ = true;
      end(ending::thrown);
    } catch (const std::exception& e) {
      end(ending::thrown, e.what());
    } catch (...) {
      end(ending::thrown, "an object that is not a std::exception");
    }
  }

  [[noreturn]] void leave(ending how, std::string text = {}) {
    end(how, std::move(text));
    interrupt();
  }

  /// Like `leave`, but without a string to destroy: each destructor on the way restarts the unwinder.
  [[noreturn, gnu::always_inline]] void wait() {
    end(ending::waits);
    interrupt();
  }

  [[noreturn, gnu::always_inline]] void interrupt() {
    if (++interrupts_ <= caught_interrupts_max)
      throw flow_interrupt{};
    // The loop would block every replica for ever.
    jump_out("The workflow catches the exception of a waiting step in a loop. Do not use catch (...).");
  }

  [[noreturn]] void leave_noexcept_function() {
    jump_out("The workflow calls a step, or throws, in a noexcept function or a destructor. Move it out of "
             "there.");
  }

  /// Stops the run where no exception can leave the function. This leaks the function's variables.
  [[noreturn]] void jump_out(const char* why) {
    result_.how = ending::stopped;
    result_.text = why;
    std::longjmp(way_out_, 1);
  }

  [[noreturn]] void stop(std::string why) { leave(ending::stopped, std::move(why)); }

  void settle_attributes() {
    const auto has_stopped = result_.how == ending::stopped || result_.how == ending::thrown;
    // The limit is for the end of a replay, whose earlier calls meet the attributes that later ones have stored.
    const auto are_too_many = result_.attributes && result_.attributes->size() > limits::run_attributes_max;
    if (are_too_many || (has_stopped && next_ < run_.steps()))
      result_.attributes.reset();
    if (are_too_many && !has_stopped) {
      result_.how = ending::stopped;
      result_.text = "A run may have at most 8 attributes.";
    }
  }

  [[nodiscard]] std::string recorded_text() const {
    return "Step " + std::to_string(next_ + 1) + " was " + describe_step(journal_.state_at(next_));
  }

  void compare_messages(const step_request& wanted, const Step& step) {
    if (!wanted.encode || wanted.kind == step_kind::respond || sends_same_messages(wanted, step))
      return;
    auto text = recorded_text() + ", but this program sends another message there.";
    if (requires_same_messages_)
      stop(run_.is_strict() ? text + " Raise the class's version, or retry with --accept-changes."
                            : std::move(text));
    result_.changed_message = std::move(text);
  }

  void show_messages(const step_request& wanted, const Step& step) {
    const auto differs = wanted.kind != step_kind::respond && !sends_same_messages(wanted, step);
    for (std::size_t item = 0; item < wanted.count && !wanted.rejects; ++item) {
      auto body = encode(wanted, item).body;
      shown_bytes_ += body.size();
      if (shown_bytes_ > limits::run_bytes_max)
        return;
      auto& shown = result_.messages.emplace_back();
      shown.set_step(static_cast<std::uint32_t>(next_));
      shown.set_item(static_cast<std::uint32_t>(item));
      shown.set_body(std::move(body));
      shown.set_differs(differs);
    }
  }

  /// A message that is about to be sent again may differ, since that is how a release repairs it.
  bool sends_same_messages(const step_request& wanted, const Step& step) {
    for (std::size_t item = 0; const auto& state : step.items()) {
      if (!state.has_again_ms() && !(step.is_repeated() && state.done()) &&
          digest_of(wanted, item) != state.digest())
        return false;
      ++item;
    }
    if (step.digest() == 0)
      return true;
    std::uint32_t digest = 0;
    for (std::size_t item = 0; item < wanted.count; ++item)
      digest = step_digest(digest, digest_of(wanted, item).value_or(0));
    return digest == step.digest();
  }

  /// Returns nothing if the message cannot be encoded. The recorded one could, so it is another.
  std::optional<std::uint32_t> digest_of(const step_request& wanted, std::size_t item) {
    try {
      const detail::encoding_scope for_digest{run_.is_strict() ? detail::omission::all_defaults
                                                               : detail::omission::none};
      const auto message = wanted.encode(item);
      result_.compared_bytes += message.body.size();
      return message_digest(wanted.target, message);
    } catch (const std::bad_alloc&) {
      lacks_memory_ = true;
      return std::nullopt;
    } catch (...) {
      return std::nullopt;
    }
  }

  std::vector<step_outcome> outcomes_of(const Step& step) {
    const auto position = next_++;
    if (can_wait(step))
      reached_ms_ = std::max(reached_ms_, step.ended_ms());
    if (step.has_caller())
      caller_ = &step.caller();
    if (run_.is_strict())
      ledger_.pass(static_cast<std::uint32_t>(position), step);
    if (step.cancelled()) {
      interrupted_ = &step;
      budget_.begin_undoing();
      throw cancelled{run_.cancel_reason()};
    }
    for (const auto& one : step.outcomes())
      budget_.pass_bytes(one.body().size());
    if (is_wait(step))
      budget_.pass_bytes(journal_.see_ends(step));
    if (step.is_started() || is_wait(step))
      return {{true, false, {}, {}, false, step.is_started() ? position : step.winner()}};
    auto outcomes = outcomes_in(step);
    for (auto& one : outcomes)
      if (!one.succeeded)
        one.failure = ledger_.hand_out(static_cast<std::uint32_t>(position));
    return outcomes;
  }

  /// Returns the new step if the function need not wait for it.
  const Step& begin(const step_request& wanted) {
    if (auto failure = ledger_.dropped_failure(run_.steps())) {
      has_left_ = true;
      stop_at(std::move(*failure), unexamined_text);
      interrupt();
    }
    const auto is_over_limit = budget_.is_exceeded_by(wanted.count);
    if (is_over_limit && !(cancel_waits_ && level_ >= run_control_level)) {
      result_.is_at_limit = budget_.can_grow();
      stop(budget_.limit_text());
    }
    if (auto fault = fault_of_step(flow_, wanted, level_, journal_.open_started()); !fault.empty())
      stop(std::move(fault));
    auto& step = result_.steps.emplace_back(step_for(wanted));
    step.set_began_ms(now_ms_);
    step.set_ended_ms(now_ms_);
    step.set_is_for_questions(is_wait(step) && journal_.are_questions(wanted.subjects));
    step.set_cancelled(cancel_waits_ && (is_over_limit || is_interruptible(step)));
    budget_.add(step);
    cancel_waits_ = cancel_waits_ && !step.cancelled();
    if (step.cancelled() || ends_at_once(wanted, step))
      return step;
    open(wanted, step);
    if (!step.is_started())
      wait();
    journal_.add_started(next_, step);
    return step;
  }

  bool ends_at_once(const step_request& wanted, Step& step) {
    if (step.kind() == Step::SEND || step.kind() == Step::PUBLISH) {
      produce_effect(wanted, step, 0, {});
      if (level_ >= step_digests_level)
        step.set_digest(step_digest(0, result_.effects.back().ticket.digest()));
    } else if (step.kind() == Step::RESPOND) {
      respond(wanted, step);
    } else if (step.kind() == Step::RECEIVE) {
      return journal_.take_signal(step, result_.signals);
    } else if (is_wait(step)) {
      return journal_.decide(step);
    }
    return !step.is_started() && !can_wait(step);
  }

  void open(const step_request& wanted, Step& step) {
    step.clear_ended_ms();
    if (wanted.timeout_ms)
      step.set_due_ms(std::max(now_ms_, (wanted.is_absolute ? 0 : now_ms_) + whole_ms(*wanted.timeout_ms)));
    if (level_ >= run_control_level && step.due_ms() > now_ms_ + timer_delay_max_ms)
      stop("A timer may be due in at most 10 years.");
    step.set_cancels_abandoned(
        wanted.cancels_abandoned.value_or(run_.is_strict() && step.kind() == Step::CALL));
    if (!wanted.result_type.empty())
      step.set_result_type(wanted.result_type);
    if (!wanted.queue.empty())
      step.set_queue(std::string{wanted.queue});
    step.set_attempts_max(wanted.attempts_max);
    step.set_pause_ms(whole_ms(wanted.pause_ms));
    step.set_heartbeat_ms(std::min(whole_ms(wanted.heartbeat_ms.value_or(0)), timer_delay_max_ms));
    for (std::size_t item = 0; item < wanted.count && !is_wait(step); ++item) {
      if (wanted.encode)
        produce_effect(wanted, step, item, {});
      note_sent(*step.add_items(),
                wanted.encode ? result_.effects.back().ticket : effect_wire::Ticket::default_instance());
      step.mutable_items()->rbegin()->set_is_queued(step.kind() == Step::PERFORM &&
                                                    level_ >= task_queues_level);
      if (step.kind() == Step::CALL && item < shown_keys_max)
        step.add_keys(shortened(result_.effects.back().message.key.value_or("")));
    }
  }

  /// A signal that was plain when it came has no sender that waits.
  void respond(const step_request& wanted, Step& step) {
    effect_wire::Outcome response;
    response.set_kind(wanted.rejects ? effect_wire::Outcome::REJECTED : effect_wire::Outcome::OK);
    response.set_body(encode(wanted, 0).body);
    step.set_result_type(wanted.result_type);
    if (wanted.rejects)
      response.set_body(response.body().substr(0, limits::run_text_bytes_max));
    if (response.body().size() > limits::signal_response_bytes_max)
      stop("The response to a signal exceeds 63 KiB.");
    if (!wanted.signal)
      return;
    step.set_signal(*wanted.signal);
    result_.responses.emplace_back(*wanted.signal, std::move(response));
  }

  outgoing_message encode(const step_request& wanted, std::size_t item) {
    try {
      return wanted.encode(item);
    } catch (...) {
      // A replay does not encode, so the function must not see this exception.
      end_with_exception();
    }
    leave(result_.how);
  }

  void produce_effects(const step_request& wanted, const Step& open) {
    for (std::size_t item = 0; const auto& state : open.items()) {
      if (state.has_again_ms() && state.again_ms() <= now_ms_)
        produce_effect(wanted, open, item, state);
      ++item;
    }
  }

  void produce_effect(const step_request& wanted, const Step& step, std::size_t item,
                      const Step::Item& state) {
    auto& effect = result_.effects.emplace_back();
    effect.message = encode(wanted, item);
    effect.message.actor = {};
    effect.kind = wanted.kind;
    effect.target = wanted.target;
    effect.result_type = wanted.result_type;
    effect.ticket.set_run(run_.id());
    effect.ticket.set_step(static_cast<std::uint32_t>(next_));
    effect.ticket.set_item(static_cast<std::uint32_t>(item));
    effect.ticket.set_attempt(state.attempt());
    effect.ticket.set_digest(run_.is_strict() ? digest_of(wanted, item).value_or(0)
                                              : message_digest(effect.target, effect.message));
    effect.wait = caller_->wait() != 0 ? caller_->wait() : run_.caller().wait();
    if (level_ >= strict_runs_level)
      effect.how.set_joins(static_cast<effect_wire::Ask::Existing>(wanted.joins));
    if (step.kind() == Step::PERFORM && level_ >= task_queues_level) {
      if (auto fault = fault_of_task_options(wanted); !fault.empty())
        stop(std::move(fault));
      effect.queue = queue_of(step);
      effect.group = wanted.group;
      effect.priority = wanted.priority;
      effect.is_suspect = state.was_lost() && state.attempt() + 1 == step.attempts_max();
    }
    if (!run_.is_strict())
      return;
    if (step.kind() == Step::PERFORM)
      effect.ticket.set_first_digest(state.first_digest() != 0 ? state.first_digest()
                                                               : effect.ticket.digest() | 1U);
    effect.how.set_reports_late(step.kind() == Step::ASK || step.cancels_abandoned());
    effect.how.set_deadline_ms(effect.how.reports_late() ? step.due_ms() : 0);
  }

  const workflow_definition& flow_;
  std::string_view key_;
  std::uint32_t level_;
  replay_purpose purpose_;
  const store_view& rows_;
  const workflow_wire::Run& run_;
  run_journal journal_;
  work_ledger ledger_{journal_};
  std::uint64_t now_ms_;

  std::size_t next_ = 0;      ///< the number of steps that the function has passed
  std::uint64_t reached_ms_;  ///< when the last of them that can wait has ended
  const workflow_wire::Caller* caller_;
  std::optional<prng> random_;
  step_budget budget_;
  bool cancel_waits_;
  const Step* interrupted_ = nullptr;  ///< has thrown `cancelled`
  bool requires_same_messages_ =
      run_.is_strict() && !flow_.is_schedule && purpose_ != replay_purpose::inspection;
  std::size_t shown_bytes_ = 0;

  replay_result result_;
  bool has_left_ = false;  ///< `result_` is decided
  bool lacks_memory_ = false;
  bool has_swallowed_ = false;  ///< the function has gone on after an interruption
  int interrupts_ = 0;
  int uncaught_before_ = std::uncaught_exceptions();
  std::jmp_buf way_out_{};
};

}  // namespace

replay_result replay_run(const workflow_definition& flow, std::string_view key, const run_store& stored,
                         std::uint64_t now_ms, replay_purpose purpose) {
  ENSURE(stored.exists() && (!has_ended(stored.run()) || purpose == replay_purpose::inspection),
         "only an unfinished run can be replayed");
  if (stored.run().steps() == 0 && ends_at_last_step(stored.run(), purpose))
    return {};
  return replayer{flow, key, stored, now_ms, purpose}.run();
}

}  // namespace quorate
