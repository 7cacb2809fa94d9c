// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/schedule.hpp"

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
/// Beyond this, changes wait for the end of the scheduled run, so that the schedule stays below its limits of steps and bytes.
constexpr int changes_per_run_max = 100;

/// Throws a `rejection` that says what is wrong with the rule.
schedule_times checked_times(const schedule_rule& rule) {
  if (rule.name.empty() || rule.name.size() > schedule_name_bytes_max)
    throw rejection{"The name of a schedule must have 1 to 255 bytes."};
  if (rule.argument.size() > schedule_argument_bytes_max)
    throw rejection{"The argument of a schedule may have 8 KiB."};
  if (!std::set<std::string_view>{"skip", "queue", "cancel", "allow"}.contains(rule.overlap))
    throw rejection{"The field overlap must be skip, queue, cancel or allow."};
  if (!std::set<std::string_view>{"latest", "all", "skip"}.contains(rule.missed))
    throw rejection{"The field missed must be latest, all or skip."};
  if (rule.missed == "all" && rule.overlap == "skip")
    throw rejection{
        "With missed set to all, overlap must not be skip, which would drop all but the oldest time."};
  if (rule.after_ms != 0 && (rule.after_ms < earliest_start_ms || rule.after_ms > schedule_times::last_ms))
    throw rejection{"The field after_ms must be 0, or milliseconds since 1970 from the year 2000 to 9000."};
  if (rule.last_failure.size() > failure_bytes_max)
    throw rejection{"The field last_failure is the schedule's own; leave it out."};
  if (rule.cron.empty() == (rule.every_ms == 0))
    throw rejection{"A schedule needs either the field cron or every_ms, and not both."};
  return rule.cron.empty() ? schedule_times::every(rule.every_ms) : schedule_times::cron(rule.cron);
}

/// One execution of a schedule's function. It handles one time or one change, and restarts while it waits for no run.
class schedule_round {
public:
  schedule_round(const workflow_schedule& target, const schedule_rule& rule, flow& steps)
      : target_(target), steps_(steps), rule_(rule), times_(checked_times(rule)) {}

  [[noreturn]] void run() {
    // The name is free again once the schedule is cancelled.
    steps_.set_retention({});
    begin_rule();
    if (const auto due_ms = due_time())
      start(*due_ms);
    else
      wait_for_time_or_change();
    steps_.restart_with(rule_);
  }

private:
  [[nodiscard]] std::int64_t now_ms() const { return steps_.now().time_since_epoch().count(); }
  [[nodiscard]] schedule_status status() const {
    schedule_status now{rule_, rule_.paused ? 0 : times_.after(rule_.after_ms), running_, rule_.last_failure};
    now.rule.after_ms = 0;
    now.rule.last_failure.clear();
    return now;
  }

  void show_status() {
    const auto now = status();
    const auto plan = rule_.paused ? "paused" : "next at " + utc_text(now.next_ms);
    steps_.set_status((running_.empty() ? plan : "waits for " + running_) +
                      (now.last_failure.empty() ? "" : "; last failure: " + now.last_failure));
    steps_.set_status_value(now);
  }

  void begin_rule() {
    if (rule_.after_ms == 0)
      rule_.after_ms = now_ms();
    show_status();
  }

  /// Returns the time that has to start a run now. Those that the rule drops no longer count afterwards.
  [[nodiscard]] std::optional<std::int64_t> due_time() {
    auto due_ms = times_.up_to(now_ms());
    if (rule_.paused || due_ms <= rule_.after_ms)
      return std::nullopt;
    for (int count = 1; rule_.missed == "all" && count < missed_times_max; ++count) {
      const auto earlier_ms = times_.up_to(due_ms - 1);
      if (earlier_ms <= rule_.after_ms)
        break;
      due_ms = earlier_ms;
    }
    rule_.after_ms = due_ms;
    show_status();
    return rule_.missed == "skip" && now_ms() - due_ms > lateness_max_ms ? std::nullopt
                                                                         : std::optional{due_ms};
  }

  [[nodiscard]] started_step<void> start_timer() {
    constexpr std::int64_t sleep_max_ms = std::chrono::milliseconds{std::chrono::days{365}}.count();
    const std::chrono::milliseconds due{std::min(status().next_ms, now_ms() + sleep_max_ms)};
    return steps_.start_sleep_until(std::chrono::sys_time<std::chrono::milliseconds>{due});
  }

  void wait_for_time_or_change() {
    std::vector<awaitable> candidates{flow::signal<workflow_schedule::change>()};
    if (!rule_.paused)
      candidates.push_back(start_timer());
    if (steps_.wait_first(candidates) == 0)
      take_change();
  }

  void take_change() {
    const auto wanted = steps_.receive<workflow_schedule::change>();
    try {
      times_ = checked_times(wanted->rule);
    } catch (const rejection& e) {
      return steps_.reject(wanted, e.what());
    }
    const auto earlier = std::exchange(rule_, wanted->rule);
    rule_.last_failure = earlier.last_failure;
    if (rule_.after_ms == 0 && !earlier.paused && rule_.cron == earlier.cron &&
        rule_.every_ms == earlier.every_ms)
      rule_.after_ms = earlier.after_ms;
    begin_rule();
    steps_.respond(wanted, status());
  }

  void start(std::int64_t due_ms) {
    const scheduled_run due{
        rule_.name + '@' + utc_text(due_ms),
        std::chrono::sys_time<std::chrono::milliseconds>{std::chrono::milliseconds{due_ms}}, rule_.argument};
    if (rule_.overlap == "allow")
      return target_.send(steps_, due);
    running_ = due.key;
    show_status();
    const auto started = target_.call(steps_, due);
    wait_for_run(started);
    const auto failure = started.failure();
    rule_.last_failure = failure ? due.key + ": " + *failure : "";
    if (failure)
      steps_.log("a scheduled run has failed: ", rule_.last_failure);
    running_.clear();
    if (rule_.overlap == "skip")
      rule_.after_ms = std::max(rule_.after_ms, now_ms());
  }

  void wait_for_run(const workflow_schedule::started_run& started) {
    auto is_cancelled = false;
    for (int changes = 0;;) {
      std::vector<awaitable> candidates{started.end};
      const auto takes_changes = changes < changes_per_run_max;
      if (takes_changes)
        candidates.push_back(flow::signal<workflow_schedule::change>());
      if (rule_.overlap == "cancel" && !rule_.paused && !is_cancelled)
        candidates.push_back(start_timer());
      const auto winner = steps_.wait_first(candidates);
      if (winner == 0)
        return;
      if (winner == 1 && takes_changes) {
        ++changes;
        take_change();
      } else if (status().next_ms <= now_ms()) {
        is_cancelled = true;
        started.cancel();
      }
    }
  }

  const workflow_schedule& target_;
  flow& steps_;
  schedule_rule rule_;
  schedule_times times_;
  std::string running_;
};

}  // namespace

void workflow_schedule::run(const schedule_rule& rule, flow& steps) const {
  schedule_round{*this, rule, steps}.run();
}

replicated_actor detail::define_schedule(std::string name, workflow_schedule instance) {
  return define_workflow(std::move(name), std::move(instance), workflow_schedule::signals{}, true);
}

}  // namespace quorate
