// SPDX-License-Identifier: BSD-3-Clause
// A workflow that starts another one at an interval, or by a cron expression. Each of its runs is one schedule.
//
//   auto reports = quorate::make_schedule<report>("reports", "report", [](const quorate::scheduled_run& due) {
//     return WriteReport{due.key, due.argument};
//   });
//   cluster.call(cluster.workflow<quorate::workflow_schedule>("reports"),
//                quorate::schedule_rule{.name = "daily", .cron = "0 6 * * *", .overlap = "queue", .missed = "all"});
//
// `change_schedule` replaces a rule, `cancel_run` ends it, and its status value is a `schedule_status`. All commands need
// `admin` and feature level 9.
#pragma once

#include "quorate/cluster_access.hpp"

namespace quorate {

/// Creates a schedule, unless it has this name already. It needs either `cron` or `every_ms`, and both `overlap` and `missed`.
struct schedule_rule {
  std::string name;           ///< 1 to 255 bytes
  std::string cron = {};      ///< minute, hour, day of the month, month and day of the week
  std::int64_t every_ms = 0;  ///< at the multiples of this since 1970; from 1 s to 365 days
  /// What becomes of a time at which the last run has not ended: "skip" drops it, "queue" starts it after that run, "cancel"
  /// also cancels that run, and "allow" starts it at once.
  std::string overlap = {};
  /// Which of several times that have passed start a run: the "latest", "all" of the last 1,000, or with "skip" only one that is
  /// at most a minute late.
  std::string missed = {};
  bool paused = false;
  std::string argument = {};  ///< for scheduled_run; up to 8 KiB
  /// The start date: only later times count. 0 stands for now, and in a change for the earlier rule's date.
  std::int64_t after_ms = 0;
  std::string last_failure =
      {};  ///< below feature level 10, the schedule keeps schedule_status::last_failure here
  std::string time_zone =
      {};  ///< of `cron`, such as "Europe/Berlin"; by default UTC. It needs feature level 10.
  QUORATE_FIELDS(schedule_rule, name, cron, every_ms, overlap, missed, paused, argument, after_ms,
                 last_failure, time_zone)
  QUORATE_DEFAULTS(cron, every_ms, overlap, missed, paused, argument, after_ms, last_failure, time_zone)
};

/// Replaces the rule of the schedule with this name. The response is its new `schedule_status`.
struct change_schedule {
  schedule_rule rule;
  QUORATE_FIELDS(change_schedule, rule)
};

struct schedule_status {
  schedule_rule rule;  ///< it can be edited and sent back
  std::int64_t next_ms =
      0;  ///< the first time that it has not handled; 0 while it is paused, or loads its time zone
  std::string running = {};  ///< the key of the run that it waits for
  /// The key of the last time and why that has failed; empty if it has not.
  std::string last_failure = {};
  // Since it was created, from feature level 10 on:
  std::uint64_t overlapped = 0;  ///< the times that `overlap` has dropped
  std::uint64_t missed = 0;      ///< those that `missed` has dropped
  std::uint64_t failed = 0;      ///< those that have started no run, or whose run has not completed
  QUORATE_FIELDS(schedule_status, rule, next_ms, running, last_failure, overlapped, missed, failed)
  QUORATE_DEFAULTS(overlapped, missed, failed)
};

/// The argument of the function that makes the input of a scheduled run.
struct scheduled_run {
  std::string key;  ///< for the input: the schedule's name and the time, as in "daily@2027-01-05T06:00:00Z"
  std::chrono::sys_time<std::chrono::milliseconds> time;
  std::string argument;
  std::chrono::local_time<std::chrono::milliseconds> local_time = {};  ///< in the rule's time zone
};

}  // namespace quorate

CAF_BEGIN_TYPE_ID_BLOCK(quorate_schedules, first_custom_type_id + 995)
CAF_ADD_TYPE_ID(quorate_schedules, (quorate::schedule_rule))
CAF_ADD_TYPE_ID(quorate_schedules, (quorate::change_schedule))
CAF_ADD_TYPE_ID(quorate_schedules, (quorate::schedule_status))
CAF_END_TYPE_ID_BLOCK(quorate_schedules)

namespace quorate {

/// The class of the workflow that `make_schedule` defines.
struct workflow_schedule {
  using change = awaited_signal<change_schedule, schedule_status>;
  using signals = messages<change>;
  static std::string key(const schedule_rule& rule) { return rule.name; }
  static std::string key(const change_schedule& wanted) { return wanted.rule.name; }

  void run(const schedule_rule& rule, flow& steps) const;

  std::string target;
  std::string input_type;
  std::string result_type;
  std::function<outgoing_message(const scheduled_run&)> make_input;
};

namespace detail {

template <>
struct handle_of<workflow<workflow_schedule>>
    : typed_handle<workflow<workflow_schedule>, message_list<schedule_rule, change_schedule>> {};

[[nodiscard]] replicated_actor define_schedule(std::string name, workflow_schedule instance);

}  // namespace detail

/// Defines the workflow `name`, whose schedules start the workflow `target`, which is a Flow. `make_input` takes a
/// `scheduled_run`, and must be deterministic. If it throws, that time counts as failed. A node refuses a program without `target`.
template <class Flow, class MakeInput>
[[nodiscard]] replicated_actor make_schedule(std::string name, const std::string& target,
                                             MakeInput make_input) {
  using input = detail::input_t<Flow>;
  return detail::define_schedule(
      std::move(name), {target, message_name<input>(), detail::result_name<detail::result_t<Flow>>(),
                        [make_input](const scheduled_run& due) {
                          return detail::message_for<Flow>({}, input{make_input(due)});
                        }});
}

}  // namespace quorate
