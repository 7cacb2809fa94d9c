// SPDX-License-Identifier: BSD-3-Clause
// /programs: the members' programs, and the faults of handlers.
#include "runtime/base/sockets/url.hpp"
#include "runtime/messages/program_messages.hpp"
#include "runtime/ports/auth/access_control.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "runtime/ports/http/pages/surveys.hpp"

#include <algorithm>

namespace quorate::pages {

namespace {

http_answer without_programs() {
  return error_answer(http_error::not_found, "This endpoint is not available on this node.");
}

/// `target` makes another node do the same.
page_result pass_to_replicas(const program_request& request, const std::string& target,
                             const page_request& asked, const edge_backend& node) {
  auto is_for_all = false;
  if (const auto wrong = asked.query.read_flag("all_nodes", is_for_all))
    return bad_parameter(*wrong);
  const auto pass_on = [request, admin = node.admin] { admin->repair_programs(request); };
  if (is_for_all)
    return relay_to_others(target, pass_on, asked, node);
  pass_on();
  return http_answer{.body = R"({"status":"success"})"};
}

}  // namespace

page_result get_programs(const page_request& asked, const edge_backend& node) {
  if (!node.data->has_joined())
    return without_programs();
  if (auto survey = survey_if_asked(survey_topic::programs, asked, node))
    return std::move(*survey);
  // A node collects the keys for its administrators, and has them in its own state anyway.
  const auto is_node = asked.who.name.starts_with(node_prefix);
  return http_answer{.body = node.monitor->programs(is_node || may_see_handler_text(asked, node))};
}

bool may_see_handler_text(const page_request& asked, const edge_backend& node) {
  const auto rules = node.data->access()->rules();
  return rules && (!rules->judged() || rules->is_admin(asked.who));
}

page_result abort_slow_calls(const page_request& asked, const edge_backend& node) {
  return pass_to_replicas({program_request::kind::abort}, "/programs/abort", asked, node);
}

page_result force_results(const page_request& asked, const edge_backend& node) {
  return pass_to_replicas({program_request::kind::force}, "/programs/force", asked, node);
}

page_result resume_handlers(const page_request& asked, const edge_backend& node) {
  return pass_to_replicas({program_request::kind::resume}, "/programs/resume", asked, node);
}

page_result name_dispute_winner(const page_request& asked, const edge_backend& node) {
  if (!node.data->has_joined())
    return without_programs();
  const auto* name = asked.query.find("node");
  if (name == nullptr ||
      std::ranges::count(node.monitor->status_of_cluster().nodes, *name, &node_status::name) == 0)
    return bad_parameter("The parameter \"node\" must name a node of the cluster.");
  return pass_to_replicas({program_request::kind::winner, *name},
                          "/programs/winner?node=" + percent_encoded(*name), asked, node);
}

}  // namespace quorate::pages
