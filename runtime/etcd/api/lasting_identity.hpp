// SPDX-License-Identifier: BSD-3-Clause
// Decides whether a call that lasts still has its caller.
#pragma once

#include "runtime/access/rules.hpp"

namespace quorate::etcd {

/// Like access_rules::still, but an API token outlasts a new password, as it does for new calls. Updates `who` in that case.
[[nodiscard]] inline bool keeps_identity(const access_rules& rules, principal& who) {
  const auto* token = who.token == 0 ? nullptr : rules.find_token(who.token);
  if (token != nullptr && !token->login())
    if (const auto current = rules.recognize(who.name, who.token))
      who.generation = current->generation;
  return rules.still(who);
}

}  // namespace quorate::etcd
