// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/bank/payments_audit.hpp"

#include "runtime/access/workflow_message_names.hpp"
#include "tests/shards/bank/errands.hpp"

#include <map>
#include <set>

namespace quorate::testing::bank::payments {

namespace {

std::int64_t round_of(std::int64_t id) {
  return id - id % ids_per_round;
}

/// The first report that decides a task is its result, and each attempt fails at most once.
struct task_model {
  std::string id;
  std::set<std::int64_t> offered;  ///< attempts
  std::set<std::int64_t> failed;
  std::optional<std::pair<outcome, std::int64_t>> result;
  bool has_ended = false;  ///< its step has, with or without a result

  [[nodiscard]] bool awaits(const Note& report) const {
    return report.other == id && !result && !has_ended && offered.contains(report.number) &&
           !failed.contains(report.number);
  }

  void report(const Note& note) {
    if (note.other != id || result)
      return;
    if (note.how == outcome::failed && offered.contains(note.number))
      failed.insert(note.number);
    if (note.how == outcome::ok)
      result = {outcome::ok, note.value};
    else if (note.how == outcome::rejected || failed.size() == task_attempts)
      result = {outcome::rejected, 0};
  }
};

/// Follows the successive runs of one key.
class key_model {
public:
  key_model(audit_scope scope, verdict& result, std::set<std::int64_t>& settled)
      : scope_(scope), result_(result), settled_(settled) {}

  void add(const dated_note& note) {
    const auto is_awaited = run_ && !run_->ended_ms && run_->task.awaits(note);
    if (note.what == fact::reported && scope_.is_whole && note.is_abandoned == is_awaited)
      result_.fail("abandoned tasks",
                   label(note) + (is_awaited ? " would not be begun" : " would be begun in vain"));
    if (note.what == fact::started && !run_)
      run_ = run{.round = note.id, .version = note.version};
    else if (!run_ && note.what != fact::reported)
      result_.fail("ends", label(note) + " belongs to no run");
    else if (run_ && run_->ended_ms)
      after_end(*run_, note);
    else if (run_ && note.what < fact::started)
      observed(*run_, note);
    else if (run_)
      happened(*run_, note);
  }

  /// `stored` is null if the group lists no run with this key.
  void audit_final_state(const std::string& key, const workflow_wire::Run* stored) const {
    if (!run_ || stored == nullptr) {
      if (run_ || stored != nullptr)
        result_.fail("ends", "the run of " + key + " is lost, or was never started");
      return;
    }
    const auto is_stopped = stored->status() == workflow_wire::STOPPED;
    if (is_stopped && !debit_has_bug(run_->round) && !function_has_bug(run_->round))
      result_.fail("progress", "the run of " + key + " has stopped without a bug: " + stored->reason());
    if (scope_.is_whole && scope_.has_right_clocks && !is_stopped)
      result_.fail("progress", "the run of " + key + " still waits, or has outlived its retention");
  }

private:
  struct run {
    std::int64_t round = 0;
    std::optional<std::uint32_t> version = {};  ///< unknown from a restart until the round's first note
    bool has_begun = false;
    std::int64_t paid = 0;
    std::vector<std::int64_t> signals = {};  ///< that wait
    task_model task = {};
    bool is_cancel_requested = false;
    workflow_wire::Status implied = workflow_wire::COMPLETED;
    std::optional<std::int64_t> ended_ms = {};
  };

  void after_end(const run& ended, const dated_note& note) {
    if (note.what < fact::started || note.what == fact::offered || note.what == fact::ended)
      result_.fail("ends", label(note) + " follows the end of its run");
    if (note.what == fact::signalled)
      result_.fail("signals", label(note) + " was accepted after the end of its run");
    if (note.what == fact::erased)
      return run_.reset();
    if (note.what != fact::woken)
      return;
    if (note.time_ms < ended.ended_ms.value_or(0) + retention.count())
      result_.fail("timers", label(note) + " erases a run before the end of its retention");
    run_.reset();
  }

  /// Handles a message for the run, or an event of the engine.
  void happened(run& open, const dated_note& note) {
    if (note.what == fact::signalled) {
      open.signals.push_back(note.id);
    } else if (note.what == fact::cancel_requested) {
      open.is_cancel_requested = true;
    } else if (note.what == fact::terminate_requested) {
      open.implied = workflow_wire::TERMINATED;
    } else if (note.what == fact::erased) {
      result_.fail("ends", label(note) + " erases a run that has not ended");
    } else if (note.what == fact::reported) {
      open.task.report(note);
    } else if (note.what == fact::offered) {
      if (!open.task.id.empty() && (open.task.id != note.other || open.task.result))
        result_.fail("tasks", label(note) + " changes a task's ID, or offers a finished task");
      if (note.number != std::ssize(open.task.failed))
        result_.fail("tasks", label(note) + " miscounts the failed attempts");
      open.task.id = note.other;
      open.task.offered.insert(note.number);
    } else if (note.what == fact::ended) {
      if (note.number != open.implied ||
          (open.implied == workflow_wire::COMPLETED && note.value != open.paid))
        result_.fail("ends", label(note) + " is not the end that the run's history implies");
      if (open.implied != workflow_wire::TERMINATED)
        settled_.insert(open.round);
      open.ended_ms = note.time_ms;
    }
  }

  /// Handles a note of the run's function.
  void observed(run& open, const dated_note& note) {
    if (round_of(note.id) != open.round || std::exchange(open.has_begun, true) == (note.what == fact::began))
      result_.fail("ends", label(note) + " is of another run, or begins one twice");
    if (open.implied == workflow_wire::TERMINATED)
      result_.fail("ends", label(note) + " follows a termination");
    if (std::exchange(open.version, note.version).value_or(note.version) != note.version)
      result_.fail("versions", label(note) + " has another version than its run began with");
    if (note.how == outcome::timed_out && note.time_ms < note.due_ms)
      result_.fail("timers", label(note) + " has timed out early");
    // In a paused group, a step can end before a cancellation and be noted after it.
    // A call that passes the cancellation on returns the result of a run that has ended before it.
    if (scope_.is_whole && open.is_cancel_requested && note.what >= fact::received &&
        note.what <= (cancels_review(note.id) ? fact::performed : fact::reviewed))
      result_.fail("cancellations", label(note) + " has not been interrupted");
    if (note.what == fact::interrupted && !open.is_cancel_requested)
      result_.fail("cancellations", label(note) + " was never requested");
    if (note.what == fact::received)
      received(open, note);
    if (note.what == fact::performed && (scope_.is_whole || note.how != outcome::timed_out) &&
        open.task.result.value_or(std::pair{outcome::timed_out, std::int64_t{0}}) !=
            std::pair{note.how, note.value})
      result_.fail("tasks", label(note) + " is not the result that the worker's reports imply");
    update_outlook(open, note);
  }

  void received(run& open, const dated_note& note) {
    if (note.how == outcome::timed_out) {
      if (scope_.is_whole && !open.signals.empty())
        result_.fail("signals", label(note) + " has timed out although a signal waits");
    } else if (open.signals.empty() || open.signals.front() != note.value) {
      result_.fail("signals", label(note) + " is not of the oldest waiting signal");
    } else {
      open.signals.erase(open.signals.begin());
    }
  }

  /// Works out how the run has to end.
  void update_outlook(run& open, const Note& note) {
    const auto place = note.id % ids_per_round;
    if (note.what == fact::performed || note.what == fact::interrupted)
      open.task.has_ended = true;
    if (note.what == fact::answered && place == slot::debit && note.how != outcome::ok)
      open.implied = workflow_wire::FAILED;
    if (note.what == fact::answered && place >= slot::first_credit && note.how == outcome::ok)
      open.paid += note.number;
    if (note.what == fact::interrupted || (note.what == fact::restarted && open.is_cancel_requested)) {
      open.implied = workflow_wire::CANCELLED;
    } else if (note.what == fact::restarted) {
      settled_.insert(open.round);
      open = run{.round = open.round + ids_per_round, .signals = std::move(open.signals)};
    }
  }

  audit_scope scope_;
  verdict& result_;
  std::set<std::int64_t>& settled_;  ///< the rounds that hold no money any more
  std::optional<run> run_;
};

using notes_by_id = std::map<std::int64_t, const dated_note*>;

void audit_answer(const dated_note& note, const notes_by_id& bookings, verdict& result) {
  const auto booking = bookings.find(note.id);
  const auto is_booked = booking != bookings.end();
  if (note.how == outcome::ok) {
    const auto detail = note.value % details;
    if (note.value / details != note.id)
      result.fail("late replies", label(note) + " has the response to another question");
    else if (detail == detail_of::wrong_caller)
      result.fail("callers", "the target of " + label(note) + " has seen the wrong caller");
    else if (detail >= detail_of::booked && (!is_booked || booking->second->value != note.value))
      result.fail("questions", label(note) + " has a response that its target has not given");
  } else if (note.how != outcome::timed_out) {
    const auto has_cause = note.how == outcome::rejected ? is_closed(note.other) : debit_has_bug(note.id);
    if (is_booked || !has_cause)
      result.fail("questions", label(note) + " has failed without this cause, or has taken effect");
  }
}

/// Returns the bookings. Adds the moves between accounts to `settled`.
notes_by_id audit_questions(std::span<const group_notes> groups, std::set<std::int64_t>& settled,
                            verdict& result) {
  notes_by_id questions;
  notes_by_id bookings;
  notes_by_id answers;
  for (const auto& group : groups)
    for (const auto& note : group.notes) {
      if (note.what == fact::asked)
        questions.emplace(note.id, &note);
      if (note.what == fact::booked && !bookings.emplace(note.id, &note).second)
        result.fail("questions", label(note) + " was executed twice");
      if ((note.what == fact::answered || note.what == fact::reviewed) &&
          !answers.emplace(note.id, &note).second)
        result.fail("questions", label(note) + " is a second answer");
    }
  for (const auto& [id, answer] : answers)
    audit_answer(*answer, bookings, result);
  for (const auto& [id, question] : questions) {
    if (!answers.contains(id))
      result.fail("questions", label(*question) + " has no answer");
    settled.insert(round_of(id));
  }
  return bookings;
}

/// No payment waits any more, so each review that hangs has been left.
void audit_review(const workflow_wire::Report& review, verdict& result) {
  const auto id = std::stoll(review.key());
  const auto is_cancelled = review.run().status() == workflow_wire::CANCELLED;
  if (review.callers() > 0 && review_hangs(id))
    result.fail("called runs", "the review " + review.key() + " counts a caller that no longer waits");
  if (cancels_review(id) ? review_hangs(id) && !is_cancelled : is_cancelled)
    result.fail("called runs", "the review " + review.key() + " has not been treated as its call has asked");
}

void audit_group(const group_notes& group, const std::function<key_model&(const std::string&)>& model_of,
                 verdict& result) {
  std::int64_t balance = 0;
  for (const auto& note : group.notes) {
    if (!note.has_right_caller)
      result.fail("callers", label(note) + " has seen the wrong caller");
    balance += note.what == fact::booked ? note.number : 0;
    if (note.is_of_payment)
      model_of(note.key).add(note);
  }
  if (balance != group.balance)
    result.fail("money", "a group's balance is not the sum of its bookings");
}

void audit_dead_letters(const group_notes& group, audit_scope scope, verdict& result) {
  const auto is_terminated = [&](const std::string& key) {
    return std::ranges::any_of(group.notes, [&](const dated_note& note) {
      return note.what == fact::terminate_requested && note.key == key;
    });
  };
  // A signal is rejected if its key has no run, and a terminated run misses the answers to its questions.
  for (const auto& letter : group.dead.letters())
    if (letter.type() != message_name<Approve>() && letter.to().actor() != errand_name &&
        (letter.type() != workflow_messages::answer || (scope.is_whole && !is_terminated(letter.to().key()))))
      result.fail("questions", "there is a dead letter of the type " + letter.type());
}

}  // namespace

void audit_payments(std::span<const group_notes> groups, audit_scope scope, verdict& result) {
  std::set<std::int64_t> settled;
  std::map<std::string, key_model> models;
  const auto model_of = [&](const std::string& key) -> key_model& {
    return models.try_emplace(key, scope, result, settled).first->second;
  };
  std::map<std::string, const workflow_wire::Run*> stored;
  for (const auto& group : groups) {
    audit_group(group, model_of, result);
    for (const auto& report : group.payments.runs()) {
      stored[report.key()] = &report.run();
      model_of(report.key());
    }
  }
  // A restored group asks again, and loses the answers since its backup.
  if (scope.is_whole) {
    for (const auto& group : groups)
      for (const auto& review : group.reviews.runs())
        if (scope.has_right_clocks)
          audit_review(review, result);
    std::map<std::int64_t, std::int64_t> sums;
    for (const auto& [id, booking] : audit_questions(groups, settled, result))
      sums[round_of(id)] += booking->number;
    for (const auto round : settled)
      if (sums[round] != 0)
        result.fail("money",
                    "the bookings of " + std::to_string(round) + " add up to " + std::to_string(sums[round]));
  }
  for (const auto& group : groups)
    audit_dead_letters(group, scope, result);
  for (const auto& [key, model] : models)
    model.audit_final_state(key, stored[key]);
}

}  // namespace quorate::testing::bank::payments
