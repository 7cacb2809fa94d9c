// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/access/message_grants.hpp"

#include "actors/access.hpp"
#include "actors/user_name.hpp"
#include "actors/wording.hpp"
#include "runtime/access/workflow_message_names.hpp"

#include <algorithm>

namespace quorate {

namespace {

std::string message_name_fault(const std::string& name) {
  if (!is_user_name(name) || name.starts_with(' ') || name.ends_with(' ') ||
      name.find_first_of("*;/[]\"'") != std::string::npos || name.contains("\u00a0"))
    return "A message of a grant must be the name of one type, such as AddItem or shop::AddItem: 1 to 255 "
           "bytes, without wildcards, quotes, separators or control characters.";
  // The others list runs, or need the rights of a consumer or an administrator.
  if (name.starts_with(workflow_messages::prefix) && name != workflow_messages::cancel &&
      name != workflow_messages::show)
    return "A grant cannot name " + quoted(name) +
           ". Of a workflow's built-in messages, it can name quorate.workflow.Cancel and "
           "quorate.workflow.Show.";
  return {};
}

}  // namespace

bool has_message_grant(const access::Role& role) {
  return std::ranges::any_of(role.grants(), is_message_grant);
}

bool names_message(const access::Grant& grant, std::string_view message) {
  if (message.empty() || !is_message_grant(grant))
    return false;
  const auto short_name = message.starts_with(workflow_messages::prefix)
                              ? message
                              : message.substr(message.find_last_of(".:") + 1);
  return std::ranges::any_of(grant.messages(),
                             [&](const std::string& name) { return name == message || name == short_name; });
}

// These texts are stored with the command's result, so changing one needs a new feature level.
std::string message_grant_fault(const access::Grant& grant) {
  const auto is_data_verb = [](std::uint32_t verb) {
    return verb == static_cast<std::uint32_t>(access_verb::read) ||
           verb == static_cast<std::uint32_t>(access_verb::write);
  };
  if (!is_message_grant(grant) || grant.message_verbs().empty() ||
      !std::ranges::all_of(grant.message_verbs(), is_data_verb))
    return "A grant with messages can have only the verbs write, for commands, and read, for queries.";
  if (grant.service() != message_grant_service)
    return "A grant with messages is for the service actors. Omit its service.";
  if (grant.messages_size() > limits::messages_of_grant_max)
    return "A grant is limited to " + std::to_string(limits::messages_of_grant_max) +
           " messages. Add another grant for the rest.";
  for (const auto& name : grant.messages())
    if (auto fault = message_name_fault(name); !fault.empty())
      return fault;
  return {};
}

}  // namespace quorate
