// SPDX-License-Identifier: BSD-3-Clause
// Grants that allow only some message types of replicated actors, workflows and pools.
#pragma once

#include "runtime/access/access.pb.h"

#include <string>
#include <string_view>

namespace quorate {

/// The feature level from which a grant may name messages.
inline constexpr std::uint32_t message_grants_level = 8;

/// `Grant::service` of such a grant, which stands for the service "actors".
inline constexpr std::uint32_t message_grant_service = 3;

namespace limits {
inline constexpr int messages_of_grant_max = 64;
}  // namespace limits

/// Such a grant has `message_verbs` instead of `verbs`, so it allows nothing to code that does not know about
/// messages, and no replica stores it below `message_grants_level`.
[[nodiscard]] inline bool is_message_grant(const access::Grant& grant) {
  return grant.verbs().empty() && !grant.messages().empty();
}

[[nodiscard]] bool has_message_grant(const access::Role& role);

/// Returns the grant's verbs, whether or not it names messages. They do not say what it allows by themselves.
[[nodiscard]] inline const google::protobuf::RepeatedField<std::uint32_t>&
stated_verbs(const access::Grant& grant) {
  return is_message_grant(grant) ? grant.message_verbs() : grant.verbs();
}

/// Whether this is a message grant for the type with this full name. A name without a namespace or package
/// matches in any of them, except that of the workflows' built-in messages.
[[nodiscard]] bool names_message(const access::Grant& grant, std::string_view message);

/// Returns what is wrong with a grant that has `messages` or `message_verbs`, or an empty string.
[[nodiscard]] std::string message_grant_fault(const access::Grant& grant);

}  // namespace quorate
