// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/schedule.hpp"

#include "actors/utf8_prefix.hpp"
#include "actors/wording.hpp"
#include "runtime/framework/effects/time_zones.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/workflows/schedule_times.hpp"

#include <set>

namespace quorate {

namespace {

constexpr std::size_t schedule_name_bytes_max = 255;
/// The status value has the rule, and must stay below its own limit.
constexpr std::size_t schedule_argument_bytes_max = std::size_t{8} << 10;
constexpr std::size_t failure_bytes_max = 2'048;  ///< a key and a reason have less
/// A time in seconds is far below it.
constexpr std::int64_t earliest_start_ms = 946'684'800'000;
constexpr int missed_times_max = 1'000;
constexpr std::int64_t lateness_max_ms = 60'000;
constexpr std::int64_t zone_wait_ms = 500;
/// Beyond this, changes wait for the end of the scheduled run, so that the schedule stays below its limits of steps and bytes.
constexpr int changes_per_run_max = 100;

/// Throws a `rejection` that says what is wrong with the rule.
schedule_times checked_times(const schedule_rule& rule, const flow_steps& steps) {
  if (rule.name.empty() || rule.name.size() > schedule_name_bytes_max)
    throw rejection{"The name of a schedule must have 1 to 255 bytes."};
  if (rule.argument.size() > schedule_argument_bytes_max)
    throw rejection{"The argument of a schedule may have 8 KiB."};
  if (!std::set<std::string_view>{"skip", "queue", "cancel", "allow"}.contains(rule.overlap))
    throw rejection{"The field overlap must be skip, queue, cancel or allow. It says what becomes of a time "
                    "at which the last run has not ended."};
  if (!std::set<std::string_view>{"latest", "all", "skip"}.contains(rule.missed))
    throw rejection{"The field missed must be latest, all or skip. It says which of the times that have "
                    "passed, as in an outage, start a run."};
  if (rule.missed == "all" && rule.overlap == "skip")
    throw rejection{
        "With missed set to all, overlap must not be skip, which would drop all but the oldest time."};
  if (rule.after_ms != 0 && (rule.after_ms < earliest_start_ms || rule.after_ms > schedule_times::last_ms))
    throw rejection{"The field after_ms must be 0, or milliseconds since 1970 from the year 2000 to 9000."};
  if (rule.last_failure.size() > failure_bytes_max)
    throw rejection{"The field last_failure is the schedule's own; leave it out."};
  if (rule.cron.empty() == (rule.every_ms == 0))
    throw rejection{"A schedule needs either the field cron or every_ms, and not both."};
  if (!rule.time_zone.empty() && (rule.cron.empty() || rule.time_zone.size() > schedule_name_bytes_max))
    throw rejection{"The field time_zone applies only to cron, and may have 255 bytes."};
  if (!rule.time_zone.empty() && !steps.memo())
    throw rejection{"A time zone needs feature level 10; upgrade all nodes and raise the level."};
  return rule.cron.empty() ? schedule_times::every(rule.every_ms) : schedule_times::cron(rule.cron);
}

std::optional<std::string> unknown_time_zone(const schedule_rule& rule) {
  if (rule.time_zone.empty() || read_local_time_zone(rule.time_zone, 0))
    return std::nullopt;
  return "This node knows no time zone " + quorate::quoted(rule.time_zone) +
         ". Use a name such as Europe/Berlin.";
}

std::chrono::sys_time<std::chrono::milliseconds> time_of(std::int64_t time_ms) {
  return std::chrono::sys_time<std::chrono::milliseconds>{std::chrono::milliseconds{time_ms}};
}

}  // namespace

/// One execution of a schedule's function. It handles one time or one change, and restarts while it waits for no run.
/// Invariant: which steps it takes does not depend on the program, so that a release may change the target and `make_input`.
class detail::schedule_round {
public:
  schedule_round(const workflow_schedule& target, const schedule_rule& rule, flow& steps)
      : target_(target), flow_(steps), steps_(steps.steps_), rule_(rule), times_(checked_times(rule, steps_)),
        state_(effect_rows::parse<workflow_wire::ScheduleState>(steps_.memo().value_or(""))) {
    if (state_.handled_ms() != 0)
      return;
    // Below feature level 10, the rule holds the state.
    state_.set_handled_ms(rule_.after_ms != 0 ? rule_.after_ms : now_ms());
    state_.set_last_failure(std::exchange(rule_.last_failure, {}));
    if (rule_.after_ms <= now_ms())
      rule_.after_ms = 0;
  }

  [[noreturn]] void run() {
    // The name is free again once the schedule is cancelled.
    flow_.set_retention({});
    const auto has_new_zone = load_zone();
    show_status();
    if (has_new_zone)
      restart();
    if (const auto due_ms = due_time())
      start(*due_ms);
    else
      wait_for_time_or_change();
    restart();
  }

private:
  [[nodiscard]] std::int64_t now_ms() const { return steps_.now_ms(); }
  [[nodiscard]] bool has_zone() const { return state_.zone().name() == rule_.time_zone; }
  [[nodiscard]] bool has_times() const { return has_zone() && !rule_.paused; }
  [[nodiscard]] std::int64_t next_ms() const { return has_times() ? times_.after(state_.handled_ms()) : 0; }

  [[noreturn]] void restart() {
    show_status();
    if (steps_.memo()) {
      steps_.set_memo(state_.SerializeAsString());
    } else {
      rule_.after_ms = state_.handled_ms();
      rule_.last_failure = state_.last_failure();
    }
    flow_.restart_with(rule_);
  }

  /// Returns whether the group has other offsets than the copy. Those may count only from the next round on.
  [[nodiscard]] bool load_zone() {
    const auto stored = !rule_.time_zone.empty() && steps_.is_past_journal()
                            ? steps_.time_zone(rule_.time_zone)
                            : std::nullopt;
    const auto is_new = stored && *stored != state_.zone().SerializeAsString();
    if (is_new)
      *state_.mutable_zone() = effect_rows::parse<effect_wire::TimeZone>(*stored);
    apply_zone();
    return is_new;
  }

  void apply_zone() {
    if (!has_zone())
      state_.clear_zone();
    std::vector<schedule_times::period> periods;
    for (const auto& one : state_.zone().periods())
      periods.push_back({one.begin_s() * 1'000, std::int64_t{one.offset_s()} * 1'000});
    times_.set_zone(std::move(periods));
  }

  [[nodiscard]] schedule_status status() const {
    return {rule_,           next_ms(),      running_, state_.last_failure(), state_.overlapped(),
            state_.missed(), state_.failed()};
  }

  void show_status() {
    auto text = !running_.empty() ? "waits for " + running_
                : rule_.paused    ? std::string{"paused"}
                : has_zone()      ? "next at " + utc_text(next_ms())
                                  : "waits for a node that knows the time zone " + rule_.time_zone;
    for (const auto& [count, what] :
         {std::pair{state_.overlapped(), " overlapped"}, std::pair{state_.missed(), " missed"},
          std::pair{state_.failed(), " failed"}})
      if (count != 0)
        text += "; " + std::to_string(count) + what;
    flow_.set_status(state_.last_failure().empty() ? text
                                                   : text + "; last failure: " + state_.last_failure());
    flow_.set_status_value(status());
  }

  /// Returns the time that has to start a run now. Those that the rule drops no longer count afterwards.
  [[nodiscard]] std::optional<std::int64_t> due_time() {
    if (!has_times() || next_ms() > now_ms())
      return std::nullopt;
    auto due_ms = times_.up_to(now_ms());
    for (int count = 1; rule_.missed == "all" && count < missed_times_max; ++count) {
      const auto earlier_ms = times_.up_to(due_ms - 1);
      if (earlier_ms <= state_.handled_ms())
        break;
      due_ms = earlier_ms;
    }
    const auto is_too_late = rule_.missed == "skip" && now_ms() - due_ms > lateness_max_ms;
    state_.set_missed(state_.missed() + times_.count(state_.handled_ms(), is_too_late ? due_ms : due_ms - 1));
    state_.set_handled_ms(due_ms);
    show_status();
    return is_too_late ? std::nullopt : std::optional{due_ms};
  }

  /// With a time zone, an idle schedule restarts daily, so that a change of the zone's rules counts in time.
  [[nodiscard]] started_step<void> start_timer() {
    const std::chrono::milliseconds sleep_max =
        std::chrono::days{rule_.time_zone.empty() || !running_.empty() ? 365 : 1};
    return flow_.start_sleep_until(
        time_of(has_zone() ? std::min(next_ms(), now_ms() + sleep_max.count()) : now_ms() + zone_wait_ms));
  }

  void wait_for_time_or_change() {
    std::vector<awaitable> candidates{flow::signal<workflow_schedule::change>()};
    if (!rule_.paused)
      candidates.push_back(start_timer());
    if (flow_.wait_first(candidates) == 0)
      take_change();
  }

  void take_change() {
    const auto wanted = flow_.receive<workflow_schedule::change>();
    auto changed = wanted->rule;
    if (changed.overlap.empty())
      changed.overlap = rule_.overlap;
    if (changed.missed.empty())
      changed.missed = rule_.missed;
    try {
      times_ = checked_times(changed, steps_);
    } catch (const rejection& e) {
      return flow_.reject(wanted, e.what());
    }
    const auto earlier = std::exchange(rule_, std::move(changed));
    rule_.last_failure.clear();
    if (rule_.after_ms == 0)
      rule_.after_ms = earlier.after_ms;
    if (rule_.after_ms != earlier.after_ms)
      state_.set_handled_ms(rule_.after_ms);
    else if (earlier.paused || rule_.cron != earlier.cron || rule_.every_ms != earlier.every_ms ||
             rule_.time_zone != earlier.time_zone)
      state_.set_handled_ms(std::max(now_ms(), rule_.after_ms));
    apply_zone();
    show_status();
    flow_.respond(wanted, status());
  }

  void note_failure(const std::string& key, std::string_view reason) {
    state_.set_last_failure(key + ": " + std::string{utf8_prefix(reason, limits::run_text_bytes_max)});
    state_.set_failed(state_.failed() + 1);
    flow_.log("a scheduled run has failed: ", state_.last_failure());
  }

  /// Returns why the time can start no run. It takes no step then, and the round ends in the same replay.
  [[nodiscard]] std::optional<std::string> fault_of_input(const scheduled_run& due) const try {
    const auto input = target_.make_input(due);
    const auto is_too_long = input.key.value_or("").size() > limits::actor_key_bytes_max ||
                             input.body.size() + limits::actor_key_bytes_max > limits::run_bytes_max;
    return is_too_long ? std::optional<std::string>{"the input or its key is too long"} : std::nullopt;
  } catch (const rejection& e) {
    return e.what();
  } catch (const std::bad_alloc&) {
    throw;
  } catch (const std::exception& e) {
    // Builds may word it differently, so it must not enter the state.
    flow_.log("the function of the schedule has thrown: ", e.what());
    return "the function of the schedule has thrown an exception, whose text is in the nodes' logs";
  }

  void start(std::int64_t due_ms) {
    const scheduled_run due{rule_.name + '@' + utc_text(due_ms), time_of(due_ms), rule_.argument,
                            std::chrono::local_time<std::chrono::milliseconds>{
                                std::chrono::milliseconds{due_ms + times_.offset_at(due_ms)}}};
    if (const auto fault = steps_.is_past_journal() ? fault_of_input(due) : std::nullopt)
      return note_failure(due.key, *fault);
    const auto awaits_end = rule_.overlap != "allow";
    const step_request wanted{.kind = awaits_end      ? step_kind::call
                                      : steps_.memo() ? step_kind::ask
                                                      : step_kind::send,
                              .target = target_.target,
                              .types = {target_.input_type},
                              .encode = [&](std::size_t) { return target_.make_input(due); },
                              .result_type = awaits_end ? target_.result_type : result_name<bool>(),
                              .cancels_abandoned = false,
                              .joins = run_join::never};
    if (wanted.kind == step_kind::send) {
      steps_.take(wanted);
      return;
    }
    running_ = due.key;
    show_status();
    const auto started = flow_.start<void>(wanted);
    wait_for_run(started);
    running_.clear();
    if (const auto result = flow_.wait(started); result || result.cancelled())
      state_.clear_last_failure();
    else
      note_failure(due.key, result.reason());
    if (rule_.overlap != "skip" || !awaits_end || state_.handled_ms() >= now_ms())
      return;
    state_.set_overlapped(state_.overlapped() +
                          (has_times() ? times_.count(state_.handled_ms(), now_ms()) : 0));
    state_.set_handled_ms(now_ms());
  }

  void wait_for_run(const started_step<void>& started) {
    auto is_cancelled = false;
    for (int changes = 0;;) {
      std::vector<awaitable> candidates{started};
      const auto takes_changes = changes < changes_per_run_max;
      if (takes_changes)
        candidates.push_back(flow::signal<workflow_schedule::change>());
      if (rule_.overlap == "cancel" && has_times() && !is_cancelled)
        candidates.push_back(start_timer());
      const auto winner = flow_.wait_first(candidates);
      if (winner == 0)
        return;
      if (winner == 1 && takes_changes) {
        ++changes;
        take_change();
      } else if (next_ms() <= now_ms()) {
        is_cancelled = true;
        flow_.cancel(started);
      }
    }
  }

  const workflow_schedule& target_;
  flow& flow_;
  flow_steps& steps_;
  schedule_rule rule_;
  schedule_times times_;
  workflow_wire::ScheduleState state_;
  std::string running_;
};

void workflow_schedule::run(const schedule_rule& rule, flow& steps) const {
  detail::schedule_round{*this, rule, steps}.run();
}

replicated_actor detail::define_schedule(std::string name, workflow_schedule instance) {
  std::pair target{instance.target, instance.input_type};
  auto actor = define_workflow(std::move(name), std::move(instance), workflow_schedule::signals{}, true);
  actor.scheduled = std::move(target);
  const auto handler_of = [&](const std::string& type) {
    return std::ranges::find(actor.handlers, type, &message_handler::name);
  };
  handler_of(message_name<schedule_rule>())->check_on_arrival = [](std::string_view bytes) {
    return decode_compatible<schedule_rule>(bytes).and_then(unknown_time_zone);
  };
  handler_of(message_name<change_schedule>())->check_on_arrival = [](std::string_view bytes) {
    return decode_compatible<change_schedule>(bytes).and_then(
        [](const auto& change) { return unknown_time_zone(change.rule); });
  };
  return actor;
}

}  // namespace quorate
