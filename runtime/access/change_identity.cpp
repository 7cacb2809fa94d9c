// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/access/change_identity.hpp"

#include "runtime/access/rules.hpp"

namespace quorate {

std::optional<change_identity> identity_of_change(std::string_view bytes, std::uint32_t level) {
  access::Change change;
  if (!change.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) || change.add_token().login())
    return std::nullopt;
  if (level >= lasting_revocation_level && !change.has_add_token()) {
    change.clear_made_ms();
    change.clear_needs_password();
    return change_identity{change.SerializeAsString()};
  }
  if (!change.has_add_token())
    return change_identity{std::string{bytes}};
  const auto& token = change.add_token();
  return change_identity{
      "token\n" + token.user() + "\n" + token.label(),
      "This idempotency key has already created the token " + std::to_string(token.number()) +
          ", whose secret is shown only once. If the secret is lost, delete that token and "
          "create another with a new key."};
}

}  // namespace quorate
