// SPDX-License-Identifier: BSD-3-Clause
// Lists and counts the runs of a workflow for a C++ client.
#include "quorate/run_list.hpp"

#include "quorate/cluster_access.hpp"
#include "runtime/framework/effects/run_search.hpp"
#include "runtime/state/store_keys.hpp"

namespace quorate {

namespace {

using workflow_wire::List;

static_assert(static_cast<int>(run_order::ended) == List::Order_MAX);

void set_times(List::Times& times, const time_range& range) {
  // Runs have whole milliseconds. The first one still makes a range, which leaves out the runs without an end.
  const auto to_ms = [](std::chrono::system_clock::time_point time) {
    const auto since_epoch = std::chrono::floor<std::chrono::milliseconds>(time.time_since_epoch());
    return static_cast<std::uint64_t>(std::max<std::int64_t>(since_epoch.count(), 1));
  };
  if (range.from)
    times.set_from_ms(to_ms(*range.from));
  if (range.before)
    times.set_before_ms(to_ms(*range.before));
}

List conditions_of(const run_filter& filter) {
  List list;
  list.add_ranges()->set_from(filter.prefix);
  if (const auto last = filter.prefix.find_last_not_of('\xff'); last != std::string::npos)
    list.mutable_ranges(0)->set_to(store_keys::end_of(filter.prefix.substr(0, last + 1)));
  for (const auto status : filter.statuses)
    list.add_statuses(static_cast<workflow_wire::Status>(status));
  for (const auto& [name, value] : filter.attributes)
    add_attribute(*list.mutable_attributes(), name, value);
  set_times(*list.mutable_started(), filter.started);
  set_times(*list.mutable_ended(), filter.ended);
  list.set_check(filter.check);
  return list;
}

/// `ask_shards` sends a query to every shard.
template <class Ask>
caf::expected<workflow_wire::Listing> search_runs(const std::string& name, const List& list,
                                                  const Ask& ask_shards) {
  if (auto fault = fault_of_search(list); !fault.empty())
    return detail::to_error({errc::invalid_command, std::move(fault)});
  run_search search{list};
  while (!search.is_done()) {
    const auto responses =
        ask_shards(workflow_request(name, workflow_messages::list, {}, search.query()).body.view().substr(1));
    if (!responses)
      return responses.error();
    if (const auto failed = search.take(std::vector<std::string_view>{responses->begin(), responses->end()}))
      return detail::to_error(*failed);
  }
  return search.result();
}

}  // namespace

caf::expected<run_page> cluster_access::list_runs(const std::string& name, const std::string& keyspace,
                                                  const run_filter& filter) {
  if (filter.limit == 0 || filter.limit > limits::listed_runs_max)
    return detail::to_error({errc::invalid_command, "run_filter::limit must be from 1 to 1000"});
  auto list = conditions_of(filter);
  list.set_order(filter.order ? static_cast<List::Order>(*filter.order) : default_run_order(list));
  list.set_from(filter.from);
  list.set_limit(filter.limit);
  list.set_with_steps(true);
  const auto ask_shards = [&](std::string_view query) { return ask_groups(keyspace, query); };
  auto found = search_runs(name, list, ask_shards);
  if (!found && error_cause(found.error()) == to_string(errc::forbidden)) {
    list.clear_with_steps();
    found = search_runs(name, list, ask_shards);
  }
  if (!found)
    return found.error();
  run_page page{{}, found->has_next() ? std::optional{found->next()} : std::nullopt};
  for (const auto& report : found->runs())
    page.runs.push_back(detail::run_info_of(report));
  return page;
}

caf::expected<run_counts> cluster_access::count_runs(const std::string& name, const std::string& keyspace,
                                                     const run_filter& filter) {
  auto list = conditions_of(filter);
  list.set_counts(true);
  const auto found =
      search_runs(name, list, [&](std::string_view query) { return ask_groups(keyspace, query); });
  if (!found)
    return found.error();
  run_counts counts;
  for (int status = 0; const auto count : found->counts()) {
    counts.by_status[static_cast<run_status>(status++)] = count;
    counts.total += count;
  }
  return counts;
}

caf::expected<std::size_t>
cluster_access::for_each_run(const std::string& name, const std::string& keyspace, run_filter filter,
                             const std::function<caf::error(const std::string& key)>& send) {
  std::size_t accepted = 0;
  for (;;) {
    const auto page = list_runs(name, keyspace, filter);
    if (!page)
      return page.error();
    for (const auto& run : page->runs) {
      const auto error = send(run.key);
      if (error && error_cause(error) != to_string(errc::precondition_failed))
        return error;
      accepted += error ? 0U : 1U;
    }
    if (!page->next)
      return accepted;
    filter.from = *page->next;
  }
}

}  // namespace quorate
