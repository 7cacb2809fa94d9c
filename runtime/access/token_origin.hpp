// SPDX-License-Identifier: BSD-3-Clause
// Which credential has created a token, so that revoking the one revokes the other.
#pragma once

#include "runtime/access/token_table.hpp"

namespace quorate {

namespace limits {
inline constexpr int token_ancestors_max = 16;
}  // namespace limits

/// The number that a token keeps through its rotations.
[[nodiscard]] inline std::uint64_t first_number_of(const access::Token& token) {
  return token.first_number() != 0 ? token.first_number() : token.number();
}

/// Records that the credential of `user` creates `made`: the token `parent`, or if that is null a password or the certificate that `made`
/// names. A token lists all its ancestors, so the logout or expiry of one of them breaks no link.
void set_origin(access::Token& made, std::string_view user, const access::Token* parent);

/// Returns the token with this number, its successor after a rotation, and all that they have created. The first may be gone.
[[nodiscard]] token_table::numbers family_of(const token_table& tokens, std::uint64_t number);
/// Returns the tokens of a user, and those that the user's credentials have created for others.
[[nodiscard]] token_table::numbers tokens_from(const token_table& tokens, std::string_view user);

}  // namespace quorate
