// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/access/token_table.hpp"

#include "actors/ensure.hpp"

namespace quorate {

namespace {

token_kind kind_of_token(const access::Token& token) {
  return token.login() ? token_kind::login : token_kind::api;
}

}  // namespace

void token_table::set(std::uint64_t number, access::Token token) {
  erase(number);
  const auto logins = count(token.user(), token_kind::login);
  by_owner_.set({token.user(), kind_of_token(token), token.expires_ms(), number}, {});
  by_expiry_.set({token.expires_ms(), number}, {});
  recount_logins(token.user(), logins);
  by_number_.set(number, std::move(token));
  ENSURE(by_owner_.size() == size() && by_expiry_.size() == size(), "an index of tokens is incomplete");
}

void token_table::erase(std::uint64_t number) {
  const auto* token = find(number);
  if (token == nullptr)
    return;
  const auto logins = count(token->user(), token_kind::login);
  by_owner_.erase(owner_probe{token->user(), kind_of_token(*token), token->expires_ms(), number});
  by_expiry_.erase(std::pair<std::uint64_t, std::uint64_t>{token->expires_ms(), number});
  recount_logins(token->user(), logins);
  by_number_.erase(number);
  ENSURE(by_owner_.size() == size() && by_expiry_.size() == size(), "an index keeps an erased token");
}

void token_table::recount_logins(const std::string& user, std::size_t before) {
  by_logins_.erase(std::pair<std::size_t, std::string>{SIZE_MAX - before, user});
  if (const auto logins = count(user, token_kind::login); logins > 0)
    by_logins_.set({SIZE_MAX - logins, user}, {});
}

std::size_t token_table::count(std::string_view user, token_kind kind) const {
  const auto next_kind = static_cast<token_kind>(static_cast<std::uint8_t>(kind) + 1);
  return by_owner_.rank(owner_probe{user, next_kind, 0, 0}) - by_owner_.rank(owner_probe{user, kind, 0, 0});
}

token_table::numbers token_table::first_to_expire(std::string_view user, token_kind kind, std::size_t most,
                                                  std::uint64_t latest_ms) const {
  numbers out;
  const owner_probe last{user, kind, latest_ms, UINT64_MAX};
  by_owner_.visit_from(by_owner_.rank(owner_probe{user, kind, 0, 0}), [&](const auto& key, std::monostate) {
    if (out.size() == most || last < key)
      return false;
    out.push_back(std::get<3>(key));
    return true;
  });
  return out;
}

std::size_t token_table::expiring_before(std::uint64_t number) const {
  const auto* token = find(number);
  ENSURE(token != nullptr, "the token " + std::to_string(number) + " does not exist");
  const auto kind = kind_of_token(*token);
  return by_owner_.rank(owner_probe{token->user(), kind, token->expires_ms(), number}) -
         by_owner_.rank(owner_probe{token->user(), kind, 0, 0});
}

token_table::numbers token_table::expired_at(std::uint64_t latest_ms) const {
  numbers out;
  by_expiry_.visit_from(0, [&](const auto& key, std::monostate) {
    if (key.first <= latest_ms)
      out.push_back(key.second);
    return key.first <= latest_ms;
  });
  return out;
}

std::string token_table::busiest_user() const {
  std::string user;
  by_logins_.visit_from(0, [&](const auto& key, std::monostate) {
    user = key.second;
    return false;
  });
  return user;
}

}  // namespace quorate
