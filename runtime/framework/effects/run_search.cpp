// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/framework/effects/run_search.hpp"

#include "actors/wording.hpp"
#include "runtime/framework/effects/merged_pages.hpp"

#include <algorithm>

namespace quorate {

using workflow_wire::List;
using workflow_wire::Listing;

bool needs_run_index(const List& list) {
  return list.counts() || list.order() != List::KEY || !list.attributes().empty() ||
         has_time_range(list.started()) || has_time_range(list.ended());
}

List::Order default_run_order(const List& list) {
  if (has_time_range(list.ended()))
    return List::ENDED;
  return has_time_range(list.started()) ? List::STARTED : List::KEY;
}

std::string fault_of_attribute(std::string_view name, std::string_view value) {
  constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
  if (name.empty() || name.size() > limits::attribute_name_bytes_max ||
      name.find_first_not_of(letters) != std::string_view::npos)
    return "The name of an attribute must have 1 to 64 ASCII letters, digits, \"_\", \"-\" or \".\", "
           "unlike " +
           quoted(name.substr(0, 2 * limits::attribute_name_bytes_max)) + ".";
  if (value.size() > limits::attribute_value_bytes_max)
    return "The value of the attribute " + quoted(name) + " exceeds 256 bytes.";
  return {};
}

std::string fault_of_search(const List& list) {
  if (!List::Order_IsValid(list.order()))
    return "The order of runs is unknown.";
  if (!std::ranges::all_of(list.statuses(), workflow_wire::Status_IsValid))
    return "A status of runs is unknown.";
  if (std::cmp_greater(list.attributes_size(), limits::run_attributes_max))
    return "A search may name at most 8 attributes.";
  if (list.counts() && (list.check() || list.task_waited_ms() != 0))
    return "Runs cannot be counted by a check, or by their tasks.";
  for (const auto& attribute : list.attributes()) {
    if (auto fault = fault_of_attribute(attribute.name(), attribute.value()); !fault.empty())
      return fault;
    if (attribute.value().empty())
      return "The attribute " + quoted(attribute.name()) + " needs a value to search for.";
  }
  return {};
}

run_search::run_search(List wanted) : query_(std::move(wanted)) {
  query_.set_is_shared(true);
  if (query_.counts())
    result_.mutable_counts()->Resize(workflow_wire::Status_ARRAYSIZE, 0);
}

status run_search::take(std::span<const std::string_view> responses) {
  Listing all;
  auto index = Listing::COMPLETE;
  for (Listing page; const auto bytes : responses) {
    if (!page.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      return failure{errc::invalid_command, "A shard's list of runs is unreadable."};
    index = std::min(index, page.index());
    all.mutable_counts()->MergeFrom(page.counts());
    add_page(all, page, &Listing::mutable_runs);
  }
  if (index == Listing::ABSENT && needs_run_index(query_))
    return failure{errc::not_spoken,
                   "Searching runs needs feature level 10; upgrade all nodes and raise the level."};
  if (index == Listing::INCOMPLETE && needs_run_index(query_))
    return failure{errc::overloaded,
                   "The runs of the previous release are still being indexed, which waits while timers are "
                   "paused. Try again later, or list the runs by key."};
  if (query_.counts())
    add_counts(all);
  else
    add_runs(std::move(all));
  return {};
}

void run_search::add_counts(const Listing& all) {
  // A shard has not got to the end, so the next round stops where it did.
  if (all.has_next())
    return query_.set_to(all.next());
  for (int at = 0; const auto count : all.counts())
    (*result_.mutable_counts())[at++ % workflow_wire::Status_ARRAYSIZE] += count;
  is_done_ = !query_.has_to();
  query_.set_from(query_.to());
  query_.clear_to();
}

void run_search::add_runs(Listing all) {
  trim_page(all, query_.limit(), &Listing::mutable_runs, [](const auto& run) -> const std::string& {
    return run.position().empty() ? run.key() : run.position();
  });
  const auto found = static_cast<std::uint32_t>(all.runs_size());
  for (auto& run : *all.mutable_runs())
    *result_.add_runs() = std::move(run);
  is_done_ = !all.has_next() || found >= query_.limit();
  result_.clear_next();
  if (all.has_next())
    result_.set_next(all.next());
  query_.set_from(all.next());
  query_.set_limit(query_.limit() - std::min(found, query_.limit()));
  query_.clear_is_shared();
}

}  // namespace quorate
