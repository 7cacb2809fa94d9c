// SPDX-License-Identifier: BSD-3-Clause
// /programs: the members' programs, and the faults of handlers.
#include "runtime/messages/program_messages.hpp"
#include "runtime/ports/auth/access_control.hpp"
#include "runtime/ports/http/http_options.hpp"
#include "runtime/ports/http/pages/pages.hpp"

#include <algorithm>

namespace quorate::pages {

namespace {

http_answer without_programs() {
  return error_answer(http_error::not_found, "This endpoint is not available on this node.");
}

page_result pass_to_replicas(const program_request& request, const edge_backend& node) {
  node.admin->repair_programs(request);
  return http_answer{.body = R"({"status":"success"})"};
}

}  // namespace

page_result get_programs(const page_request& asked, const edge_backend& node) {
  if (!node.data->has_joined())
    return without_programs();
  return http_answer{.body = node.monitor->programs(may_see_handler_text(asked, node))};
}

bool may_see_handler_text(const page_request& asked, const edge_backend& node) {
  const auto rules = node.data->access()->rules();
  return rules && (!rules->judged() || rules->is_admin(asked.who));
}

page_result abort_slow_calls(const page_request&, const edge_backend& node) {
  return pass_to_replicas({program_request::kind::abort}, node);
}

page_result force_results(const page_request&, const edge_backend& node) {
  return pass_to_replicas({program_request::kind::force}, node);
}

page_result resume_handlers(const page_request&, const edge_backend& node) {
  return pass_to_replicas({program_request::kind::resume}, node);
}

page_result name_dispute_winner(const page_request& asked, const edge_backend& node) {
  if (!node.data->has_joined())
    return without_programs();
  const auto* name = asked.query.find("node");
  if (name == nullptr ||
      std::ranges::count(node.monitor->status_of_cluster().nodes, *name, &node_status::name) == 0)
    return bad_parameter("The parameter \"node\" must name a node of the cluster.");
  return pass_to_replicas({program_request::kind::winner, *name}, node);
}

}  // namespace quorate::pages
