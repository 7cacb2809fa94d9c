// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/workflows/run_queries.hpp"

#include "runtime/framework/effects/effect_tables.hpp"
#include "runtime/framework/effects/run_index.hpp"
#include "runtime/framework/effects/run_search.hpp"
#include "runtime/framework/host/actor_placement.hpp"
#include "runtime/framework/workflows/run_finder.hpp"
#include "runtime/framework/workflows/run_journal.hpp"
#include "runtime/framework/workflows/run_tasks.hpp"

#include <algorithm>
#include <cmath>

namespace quorate {

namespace {

constexpr std::size_t examined_runs_max = 4'096;
constexpr int shown_tasks_max = 100;
constexpr std::uint64_t replayed_bytes_max = std::uint64_t{32} << 20;

/// Returns why this program cannot continue the run, or an empty text.
std::string replay_problem(const replay_result& replayed) {
  if (replayed.how == replay_result::ending::thrown)
    return "The workflow throws an exception: " + replayed.text.substr(0, limits::run_text_bytes_max);
  return replayed.how == replay_result::ending::stopped ? replayed.text : std::string{};
}

void set_open_step(workflow_wire::Report& report, const workflow_wire::Step& step) {
  auto& open = *report.mutable_open() = step;
  report.set_open_items(
      static_cast<std::uint32_t>(std::ranges::count(open.items(), false, &workflow_wire::Step::Item::done)));
  open.clear_items();
}

void add_journal(workflow_wire::Report& report, const run_store& stored) {
  const run_journal journal{stored};
  report.mutable_journal()->set_input(std::string{journal.input()});
  for (std::uint32_t position = 0; position < stored.run().steps(); ++position)
    *report.mutable_journal()->add_steps() = journal.state_at(position);
  // Until then, all members must give the response of the last release.
  const auto tasks_max = level_for_queries(stored.call().rows) >= run_search_level ? shown_tasks_max : 0;
  stored.for_each_open_step([&](const workflow_wire::Step& step) {
    for (int item = 0; item < step.items_size(); ++item) {
      if (step.items(item).done())
        continue;
      if (step.kind() == workflow_wire::Step::PERFORM && report.tasks_size() < tasks_max)
        *report.add_tasks() = stored.ticket_of(step, item);
      if (!step.items(item).has_progress())
        continue;
      auto& progress = *report.add_progress();
      progress.set_step(stored.position_of(step));
      progress.set_item(static_cast<std::uint32_t>(item));
      progress.set_text(stored.read_progress(step, item));
    }
  });
}

std::vector<effect_wire::Ticket> queued_tasks_of(const run_store& stored, const workflow_wire::Step& step) {
  constexpr std::size_t count_max = 8;
  std::vector<effect_wire::Ticket> tickets;
  for (int item = 0; item < step.items_size() && tickets.size() < count_max; ++item)
    if (step.items(item).is_queued() && is_unserved(step.items(item)))
      tickets.push_back(stored.ticket_of(step, item));
  return tickets;
}

/// How many of the next `limit` runs of all shards one shard has, in all but a few cases.
std::uint32_t likely_share(std::uint32_t limit, std::uint32_t shards) {
  const auto mean = static_cast<double>(limit) / shards;
  return std::min(limit, static_cast<std::uint32_t>(mean + (2 * std::sqrt(mean))) + 2);
}

workflow_wire::Listing::Index state_of_index(const store_view& rows) {
  if (level_for_queries(rows) < run_search_level)
    return workflow_wire::Listing::ABSENT;
  return read_effects_head(rows).has_run_indexing() ? workflow_wire::Listing::INCOMPLETE
                                                    : workflow_wire::Listing::COMPLETE;
}

class run_lister {
public:
  run_lister(const workflow_definition& flow, const handler_call& call, const workflow_wire::List& wanted)
      : flow_(flow), call_(call), wanted_(wanted), now_ms_(effects_of(call).now_ms()),
        limit_(likely_share(std::clamp(wanted.limit(), 1U, limits::listed_runs_max),
                            wanted.is_shared() ? call.shards : 1)) {}

  [[nodiscard]] workflow_wire::Listing list_from_index() && {
    const auto examines_runs = wanted_.check() || wanted_.task_waited_ms() != 0;
    auto found = find_runs(call_, wanted_, examines_runs ? examined_runs_max : limit_);
    for (auto& position : found.positions) {
      if (is_full()) {
        found.next = std::move(position);
        break;
      }
      if (auto* report = examine(std::string{run_index::key_at(wanted_.order(), position)});
          report != nullptr && wanted_.order() != workflow_wire::List::KEY)
        report->set_position(std::move(position));
    }
    if (found.next)
      page_.set_next(std::move(*found.next));
    return std::move(page_);
  }

  [[nodiscard]] workflow_wire::Listing list_by_key() && {
    auto from = wanted_.from();
    if (wanted_.ranges().empty())
      add_range(from, {});
    for (const auto& range : wanted_.ranges()) {
      from = std::max(from, range.from());
      if (!page_.has_next())
        add_range(from, range.to());
    }
    return std::move(page_);
  }

private:
  [[nodiscard]] bool is_full() const {
    return std::cmp_equal(page_.runs_size(), limit_) || examined_ == examined_runs_max ||
           bytes_ > replayed_bytes_max;
  }

  [[nodiscard]] std::optional<std::string> first_key(const std::string& from) const {
    const auto is_for_tasks = wanted_.task_waited_ms() != 0;
    if (!is_for_tasks && (wanted_.statuses_size() != 1 || wanted_.statuses(0) != workflow_wire::STOPPED))
      return detail::collection::first_entity(call_, from);
    const auto index = is_for_tasks ? run_store::task_index(call_) : run_store::stopped_index(call_);
    auto found = index.scan({}, from, {}, 1, false);
    return found.empty() ? std::nullopt : std::optional{std::move(found.front().first)};
  }

  /// Moves `from` past the keys that it has examined.
  void add_range(std::string& from, const std::string& to) {
    for (auto key = first_key(from); key && (to.empty() || *key < to); key = first_key(from)) {
      if (is_full())
        return page_.set_next(*key);
      examine(*key);
      from = *key + '\0';
    }
  }

  /// Returns the run's report if it has added one.
  workflow_wire::Report* examine(const std::string& key) {
    ++examined_;
    auto of_run = call_;
    of_run.key = key;
    run_store stored{of_run};
    if (!stored.exists() ||
        (!wanted_.statuses().empty() && std::ranges::count(wanted_.statuses(), stored.run().status()) == 0))
      return nullptr;
    std::optional<workflow_wire::Step> task;
    if (wanted_.task_waited_ms() != 0) {
      const auto* oldest = oldest_unserved_task(stored);
      const auto now_ms = static_cast<std::uint64_t>(now_ms_);
      if (oldest == nullptr || now_ms - std::min(now_ms, oldest->began_ms()) < wanted_.task_waited_ms())
        return nullptr;
      task = *oldest;
    }
    const auto queued = task ? queued_tasks_of(stored, *task) : std::vector<effect_wire::Ticket>{};
    std::string problem;
    auto continues = false;
    if (wanted_.check()) {
      if (has_ended(stored.run()))
        return nullptr;
      auto replayed =
          replay_run(flow_, key, stored, static_cast<std::uint64_t>(now_ms_), replay_purpose::check);
      bytes_ += stored.run().bytes() + replayed.compared_bytes;
      problem = replay_problem(replayed);
      continues = problem.empty();
      if (continues)
        problem = std::move(replayed.changed_message);
      if (problem.empty())
        return nullptr;
    }
    auto& report = *page_.add_runs() = report_of(key, std::move(stored.run()), now_ms_);
    report.set_problem(std::move(problem));
    report.set_continues(continues);
    if (task)
      set_open_step(report, *task);
    report.mutable_queued_tasks()->Add(queued.begin(), queued.end());
    if (!lists_steps(wanted_))
      hide_steps(report);
    return &report;
  }

  const workflow_definition& flow_;
  const handler_call& call_;
  const workflow_wire::List& wanted_;
  std::int64_t now_ms_;
  std::uint32_t limit_;
  std::size_t examined_ = 0;
  std::uint64_t bytes_ = 0;
  workflow_wire::Listing page_;
};

}  // namespace

workflow_wire::Report report_of(std::string_view key, workflow_wire::Run run, std::int64_t now_ms) {
  workflow_wire::Report report;
  report.set_key(std::string{key});
  report.set_now_ms(static_cast<std::uint64_t>(now_ms));
  if (run.id() == 0)
    return report;
  if (const auto& steps = run.tail().steps(); !steps.empty() && steps.rbegin()->ended_ms() == 0)
    set_open_step(report, *steps.rbegin());
  for (const auto& step : run.started())
    if (!report.has_open() && std::ranges::contains(run.finishing(), step.position()))
      set_open_step(report, step);
  report.set_callers(static_cast<std::uint32_t>(run.waiters_size()));
  run.clear_tail();
  run.clear_started();
  run.clear_status_value();
  run.clear_waiters();
  run.clear_result();
  // A user who may only write gets a report too. The ID is the seed of the run's random numbers.
  run.clear_id();
  run.clear_call();
  run.clear_caller();
  run.clear_bytes();
  run.clear_signal_bytes();
  run.clear_input_digest();
  run.clear_memo();
  *report.mutable_run() = std::move(run);
  return report;
}

void hide_steps(workflow_wire::Report& report) {
  report.clear_open();
  report.clear_open_items();
  if (report.run().status() == workflow_wire::STOPPED)
    report.mutable_run()->clear_reason();
}

workflow_wire::Report show_stored_run(const workflow_definition& flow, const handler_call& call,
                                      const workflow_wire::Show& wanted) {
  if (!call.key)
    throw rejection{"A message for a workflow needs the key of its run."};
  const run_store stored{call};
  if (wanted.has_task())
    return check_task(stored, wanted.task());
  auto report = report_of(*call.key, stored.run(), effects_of(call).now_ms());
  report.set_event_last(read_effects_head(call.rows).event_last());
  report.set_shard(call.shard);
  if (!stored.exists())
    return report;
  report.mutable_run()->set_result(stored.run().result());
  report.set_input_type(flow.input_type);
  if (wanted.with_steps() || wanted.with_status_value())
    report.mutable_run()->set_status_value(stored.run().status_value());
  if (wanted.with_steps())
    add_journal(report, stored);
  else
    hide_steps(report);
  if (wanted.with_details()) {
    auto replayed = replay_run(flow, *call.key, stored, report.now_ms(), replay_purpose::inspection);
    report.mutable_messages()->Add(replayed.messages.begin(), replayed.messages.end());
    if (!has_ended(stored.run()))
      report.set_problem(replay_problem(replayed));
  }
  return report;
}

workflow_wire::Listing list_stored_runs(const workflow_definition& flow, const handler_call& call,
                                        const workflow_wire::List& wanted) {
  // The permissions were checked for that key alone.
  if (call.key)
    throw rejection{"A list of runs has no key."};
  if (auto fault = fault_of_search(wanted); !fault.empty())
    throw rejection{fault};
  const auto index = state_of_index(call.rows);
  const auto has_index = index == workflow_wire::Listing::COMPLETE;
  workflow_wire::Listing page;
  // The runs with tasks have a smaller index of their own.
  if (!needs_run_index(wanted) && (!has_index || wanted.task_waited_ms() != 0))
    page = run_lister{flow, call, wanted}.list_by_key();
  else if (has_index)
    page = wanted.counts() ? count_runs(call, wanted) : run_lister{flow, call, wanted}.list_from_index();
  page.set_index(index);
  return page;
}

}  // namespace quorate
