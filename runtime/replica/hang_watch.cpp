// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/hang_watch.hpp"
#include "runtime/messages/handler_lines.hpp"

#include "actors/fatal_storage_error.hpp"
#include "actors/handler_guard.hpp"

namespace quorate {

namespace {

constexpr std::string_view handler_timed_out = "has exceeded cluster.timeouts.handler";

}  // namespace

void hang_watch::tick(duration batch_running_for, duration interval) {
  auto call =
      program_.crashes && batch_running_for >= interval ? program_.crashes->running(group_) : std::nullopt;
  running_for_ = call && call_ && call->is(*call_) && call->is_in_probe == call_->is_in_probe
                     ? running_for_ + interval
                     : duration{};
  call_ = std::move(call);
  if (program_.handler_timeout > duration{} && running_for_ >= program_.handler_timeout)
    abort_command(handler_timed_out);
}

void hang_watch::tick_queries(duration interval) const {
  if (!program_.crashes)
    return;
  program_.crashes->age_queries(interval);
  if (program_.handler_timeout > duration{})
    abort_queries(program_.handler_timeout, handler_timed_out);
}

std::optional<noted_call> hang_watch::slow_call() const {
  return running_for_ >= std::chrono::seconds{1} ? call_ : std::nullopt;
}

void hang_watch::abort(std::string_view cause) const {
  abort_command(cause);
  if (program_.crashes && group_ == group_id{0})
    abort_queries(crash_notes::slow_query_min, cause);
}

void hang_watch::abort_queries(duration age_min, std::string_view cause) const {
  const auto queries = program_.crashes->mark_queries_older_than(age_min);
  if (queries.empty())
    return;
  const auto& call = queries.front().call;
  fatal_storage_error(describe_call(call.actor, call.message, {}) + " " + std::string{cause} +
                      "; the query is refused after a restart" + key_note(call.key));
}

void hang_watch::abort_command(std::string_view cause) const {
  const auto slow = slow_call();
  const auto current = slow ? program_.crashes->running(group_) : std::nullopt;
  if (!slow || !current || !current->is(*slow) || current->is_in_probe != slow->is_in_probe ||
      !program_.crashes->mark_running(group_))
    return;
  fatal_storage_error(describe_call(slow->actor, slow->message, {}) + " " + std::string{cause} +
                      ", at index " + std::to_string(slow->index.value) + " of group " +
                      std::to_string(group_.value) + "; the call is refused after a restart" +
                      key_note(slow->key));
}

}  // namespace quorate
