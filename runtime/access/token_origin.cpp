// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/access/token_origin.hpp"

#include <algorithm>
#include <set>

namespace quorate {

namespace {

/// Returns the tokens for which `is_root` holds, and the descendants of these and of `first_numbers`.
template <class IsRoot>
token_table::numbers with_descendants(const token_table& tokens, std::set<std::uint64_t> first_numbers,
                                      IsRoot is_root) {
  tokens.all().for_each([&](std::uint64_t, const access::Token& token) {
    if (is_root(token))
      first_numbers.insert(first_number_of(token));
  });
  const auto is_revoked = [&](std::uint64_t first_number) { return first_numbers.contains(first_number); };
  token_table::numbers found;
  tokens.all().for_each([&](std::uint64_t number, const access::Token& token) {
    if (is_revoked(first_number_of(token)) || std::ranges::any_of(token.ancestors(), is_revoked))
      found.push_back(number);
  });
  return found;
}

}  // namespace

void set_origin(access::Token& made, std::string_view user, const access::Token* parent) {
  made.clear_ancestors();
  made.set_creator(std::string{user});
  if (parent == nullptr)
    return;
  made.add_ancestors(first_number_of(*parent));
  made.mutable_ancestors()->MergeFrom(parent->ancestors());
  made.set_certificate(parent->certificate());
  if (!parent->creator().empty())
    made.set_creator(parent->creator());
}

token_table::numbers family_of(const token_table& tokens, std::uint64_t number) {
  return with_descendants(tokens, {number},
                          [&](const access::Token& token) { return token.number() == number; });
}

token_table::numbers tokens_from(const token_table& tokens, std::string_view user) {
  return with_descendants(tokens, {}, [&](const access::Token& token) {
    return token.user() == user || token.creator() == user;
  });
}

}  // namespace quorate
