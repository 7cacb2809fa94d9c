// SPDX-License-Identifier: BSD-3-Clause
// The routes that list and count the runs of a workflow.
#include "runtime/encoding/hex.hpp"
#include "runtime/encoding/number.hpp"
#include "runtime/framework/effects/run_search.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/ports/auth/access_control.hpp"
#include "runtime/ports/gateway/edge_backend.hpp"
#include "runtime/ports/http/json_text.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/run_json.hpp"
#include "runtime/ports/http/pages/workflow_calls.hpp"
#include "runtime/shards/shard_scope.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

namespace quorate::pages {

namespace {

using workflow_wire::List;

constexpr std::array<std::string_view, List::Order_ARRAYSIZE> run_order_names{"key", "started", "ended"};

/// What a cursor begins with, so that one of another order is refused.
std::string cursor_tag(List::Order order) {
  return order == List::KEY ? "" : std::string{run_order_names.at(order)} + '-';
}

/// Limits the list to the keys with the prefix that the user may read. If there is none, the list asks for the whole
/// prefix, which the node then refuses.
void add_readable_ranges(workflow_wire::List& list, const page_request& asked, const edge_backend& node) {
  const auto* prefix = asked.query.find("prefix");
  const auto first = std::string{asked.name} + '/' + (prefix == nullptr ? "" : *prefix);
  const auto end = end_of_prefix(first);
  const auto add = [&, skipped = asked.name.size() + 1](const std::string& from, const std::string& to) {
    auto& range = *list.add_ranges();
    range.set_from(from.substr(skipped));
    range.set_to(to.substr(skipped));  // "NAME0", which follows all keys, becomes empty
  };
  if (const auto rules = node.data->access()->rules(); rules && rules->judged())
    for (const auto& granted : rules->readable_ranges(asked.who, actor_service, asked.keyspace)) {
      const auto& from = std::max(granted.from, first);
      const auto& to = granted.to.empty() ? end : std::min(granted.to, end);
      if (from < to)
        add(from, to);
    }
  if (list.ranges().empty())
    add(first, end);
}

// Each of the next four reads some parameters, and returns what is wrong with them.

std::optional<std::string> read_statuses(const http_query& query, List& list) {
  const auto* statuses = query.find("status");
  std::istringstream names{statuses == nullptr ? "" : *statuses};
  for (std::string name; std::getline(names >> std::ws, name, ',');) {
    name.erase(name.find_last_not_of(' ') + 1);
    const auto status = run_status_named(name);
    if (!status)
      return "Unknown status " + in_quotes(name) +
             "; use running, stopped, completed, failed, cancelled or terminated.";
    list.add_statuses(*status);
  }
  return std::nullopt;
}

std::optional<std::string> read_times(const http_query& query, const std::string& name, List::Times& times) {
  for (const auto is_end : {false, true}) {
    const auto parameter = name + (is_end ? "_before_ms" : "_from_ms");
    const auto* text = query.find(parameter);
    if (text == nullptr)
      continue;
    // `http_query::read` would take a duration such as "1h" for a time in 1970.
    std::uint64_t time_ms = 0;
    if (!encoding::parse_number(*text, time_ms))
      return "The parameter " + in_quotes(parameter) + " must be a time in milliseconds since 1970.";
    if (is_end)
      times.set_before_ms(time_ms);
    else
      times.set_from_ms(std::max<std::uint64_t>(time_ms, 1));  // 0 would be no range
  }
  return std::nullopt;
}

std::optional<std::string> read_order(const http_query& query, List& list) {
  const auto* name = query.find("order");
  list.set_order(default_run_order(list));
  if (name == nullptr)
    return std::nullopt;
  const auto index = std::ranges::find(run_order_names, *name) - run_order_names.begin();
  if (index == List::Order_ARRAYSIZE)
    return "Unknown order " + in_quotes(*name) + "; use key, started or ended.";
  list.set_order(static_cast<List::Order>(index));
  return std::nullopt;
}

/// \pre the list has its order
std::optional<std::string> read_cursor(const http_query& query, List& list) {
  const auto* text = query.find("from");
  if (text == nullptr || text->empty())
    return std::nullopt;
  const auto tag = cursor_tag(list.order());
  auto position = text->starts_with(tag) ? encoding::from_hex(text->substr(tag.size())) : std::nullopt;
  if (!position)
    return R"(The parameter "from" must be the field "next" of the previous page, in the same order.)";
  list.set_from(std::move(*position));
  return std::nullopt;
}

void append_run_page(std::string& out, std::string_view workflow, List::Order order,
                     const workflow_wire::Listing& page) {
  out += R"({"runs":[)";
  for (const auto* separator = ""; const auto& report : page.runs())
    append_run(out += std::exchange(separator, ","), workflow, report);
  out += R"(],"next":)";
  out += (page.has_next() ? '"' + cursor_tag(order) + encoding::to_hex(page.next()) + '"' : "null") + '}';
}

/// Connects a search to the rounds of a request.
class search_rounds {
public:
  search_rounds(std::string_view workflow, List list, bool is_for_all_shards)
      : workflow_(workflow), search_(std::move(list)), is_for_all_shards_(is_for_all_shards) {}

  [[nodiscard]] actor_request query() const {
    return workflow_request(workflow_, workflow_messages::list, {}, search_.query());
  }

  [[nodiscard]] std::optional<payload> follow_up(std::string_view body) {
    // A filter that few runs pass then gives a short page, and no timeout.
    constexpr int page_rounds_max = 4;
    const auto pages = is_for_all_shards_ ? split_responses(body) : std::vector{body};
    if (!pages)
      error_ = unreadable_answer();
    else if (const auto failed = search_.take(*pages))
      error_ = error_answer(failed->code, failed->message);
    const auto& list = search_.query();
    const auto has_enough = !list.counts() && (++rounds_ == page_rounds_max || list.check());
    return error_ || search_.is_done() || has_enough ? std::nullopt : std::optional{query().body};
  }

  [[nodiscard]] http_answer answer(std::string_view /*last_round*/) const {
    if (error_)
      return *error_;
    http_answer response;
    if (search_.query().counts())
      append_run_counts(response.body, search_.result());
    else
      append_run_page(response.body, workflow_, search_.query().order(), search_.result());
    return response;
  }

private:
  std::string workflow_;
  run_search search_;
  bool is_for_all_shards_;
  int rounds_ = 0;
  std::optional<http_answer> error_;
};

page_result search_runs(const page_request& asked, const edge_backend& node, bool counts) {
  if (auto refusal = refuse_workflow(asked.name, node))
    return std::move(*refusal);
  List list;
  std::uint64_t limit = 100;
  std::uint64_t task_waited_ms = 0;
  auto check = false;
  for (const auto& wrong :
       {read_statuses(asked.query, list), read_times(asked.query, "started", *list.mutable_started()),
        read_times(asked.query, "ended", *list.mutable_ended()), read_order(asked.query, list),
        read_cursor(asked.query, list), asked.query.read("limit", 1, limits::listed_runs_max, limit),
        asked.query.read_flag("check", check),
        asked.query.read("task_waited_ms", 1, INT64_MAX, task_waited_ms)})
    if (wrong)
      return bad_parameter(*wrong);
  list.set_limit(static_cast<std::uint32_t>(limit));
  list.set_check(check);
  list.set_task_waited_ms(task_waited_ms);
  list.set_counts(counts);
  for (const auto& [name, value] : asked.query.find_all("attribute."))
    add_attribute(*list.mutable_attributes(), name, value);
  if (const auto fault = fault_of_search(list); !fault.empty())
    return bad_parameter(fault);
  add_readable_ranges(list, asked, node);
  list.set_with_steps(!counts && may_read_all_keys(asked, node));
  const auto rounds = std::make_shared<search_rounds>(
      asked.name, std::move(list), !asked.keyspace.empty() && asked.query.find("shard") == nullptr);
  auto call = workflow_call(rounds->query(), std::bind_front(&search_rounds::answer, rounds));
  call.follow_up = std::bind_front(&search_rounds::follow_up, rounds);
  if (auto wrong = read_consistency(asked.query, call.request.kind))
    return std::move(*wrong);
  return call;
}

}  // namespace

page_result get_runs(const page_request& asked, const edge_backend& node) {
  return search_runs(asked, node, false);
}

page_result get_run_count(const page_request& asked, const edge_backend& node) {
  return search_runs(asked, node, true);
}

}  // namespace quorate::pages
