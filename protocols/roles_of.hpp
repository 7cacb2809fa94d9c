// SPDX-License-Identifier: BSD-3-Clause
// What `make_roles` of most protocols is.
#pragma once

#include "actors/role_host.hpp"
#include "protocols/contract.hpp"
#include "protocols/role_messages.hpp"

namespace quorate {

/// One of each of these classes, in this order. `find_messages_of` knows these roles.
template <class... Roles>
[[nodiscard]] std::vector<std::unique_ptr<any_role>> roles_of(const protocol_context& context) {
  (static_cast<void>(&detail::listing_of<Roles>), ...);
  std::vector<std::unique_ptr<any_role>> all;
  (all.push_back(std::make_unique<role_host<Roles>>(context)), ...);
  return all;
}

}  // namespace quorate
