// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/bank/errands_audit.hpp"

#include "tests/shards/bank/errands.hpp"

#include <set>

namespace quorate::testing::bank::payments {

namespace {

struct errand_history {
  std::set<std::int64_t> inputs;  ///< that were accepted
  std::multiset<std::int64_t> signals;
  std::multiset<std::int64_t> dead_signals;
  bool has_dead_answer = false;
  std::optional<dated_note> end;

  [[nodiscard]] bool ended_as(workflow_wire::Status status) const { return end && end->number == status; }
};

std::map<std::string, errand_history> errand_histories(std::span<const group_notes> groups) {
  std::map<std::string, errand_history> runs;
  for (const auto& group : groups) {
    for (const auto& note : group.errand_notes) {
      auto& run = runs[note.key];
      if (note.what == fact::started)
        run.inputs.insert(note.id);
      else if (note.what == fact::signalled)
        run.signals.insert(note.id);
      else if (note.what == fact::ended)
        run.end = note;
    }
    for (const auto& letter : group.dead.letters()) {
      if (letter.to().actor() != errand_name)
        continue;
      if (letter.type() == message_name<Approve>())
        runs[letter.to().key()].dead_signals.insert(decode_value<Approve>(letter.body()).value().id);
      else
        runs[letter.to().key()].has_dead_answer = true;
    }
  }
  return runs;
}

}  // namespace

std::map<std::string, std::uint64_t> audit_errands(std::span<const group_notes> groups, verdict& result) {
  const auto runs = errand_histories(groups);
  std::set<std::int64_t> booked;
  for (const auto& group : groups)
    for (const auto& note : group.notes)
      if (note.what == fact::booked)
        booked.insert(note.id);
  std::map<std::string, std::uint64_t> checked;
  for (const auto& [key, run] : runs) {
    const auto check = [&](const std::string& name, bool applies, bool holds) {
      checked["errands: " + name] += applies ? 1U : 0U;
      if (applies && !holds)
        result.fail(name, "the errand " + key + " has dropped something");
    };
    const auto what = chore_of(key);
    const auto called = runs.find(key + '+');
    const auto is_completed = run.ended_as(workflow_wire::COMPLETED);
    check("failed steps", what == chore::drops_failure, !is_completed);
    check("open work", what == chore::leaves_call_open && is_completed,
          called != runs.end() && called->second.ended_as(workflow_wire::COMPLETED));
    check("unread signals", run.end && !run.signals.empty(), run.signals == run.dead_signals);
    if (called != runs.end())
      check("cancelled calls", run.ended_as(workflow_wire::CANCELLED),
            called->second.ended_as(workflow_wire::CANCELLED));
    if (what == chore::asks_hastily && is_completed)
      check("late effects", booked.contains(booking_of(key)) && run.end.value().value == 1,
            run.has_dead_answer);
  }
  // Last, because a run that ignores another rule ignores this one too.
  for (const auto& [key, run] : runs)
    if (run.inputs.size() > 1)
      result.fail("inputs", "the errand " + key + " has accepted two inputs");
  return checked;
}

}  // namespace quorate::testing::bank::payments
