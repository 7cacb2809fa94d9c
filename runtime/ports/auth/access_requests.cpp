// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/auth/access_requests.hpp"

#include "runtime/ports/auth/authenticator.hpp"

#include <algorithm>

namespace quorate {

token_clock::token_clock() : now_ms(wall_clock_ms), passed_ms(wall_clock_ms) {}

client_request request_for(const access::Change& change) {
  client_request request;
  request.kind = request_kind::write;
  request.about_users = true;
  request.body = payload{change.SerializeAsString()};
  return request;
}

client_request query_for(access::Query::What what, std::uint64_t from) {
  access::Query query;
  query.set_what(what);
  query.set_from(from);
  client_request request;
  request.kind = request_kind::read;
  request.about_users = true;
  request.body = payload{query.SerializeAsString()};
  return request;
}

new_token issue_token(access::Token wanted, std::uint64_t seconds, std::uint64_t latest_ms, bool has_deadline,
                      const token_clock& clock, std::uint64_t replaces) {
  const auto now = clock.now_ms();
  const auto expires_ms = std::min(now + seconds * 1'000, latest_ms);
  auto token = make_token();
  if (has_deadline)
    token = read_token(std::string{token.text.reveal()} + "." + std::to_string(expires_ms)).value_or(token);
  wanted.set_number(token.number);
  wanted.set_hash(token.hash);
  wanted.set_expires_ms(expires_ms);
  access::Change change;
  change.set_made_ms(std::min(now, clock.passed_ms()));
  change.set_replaces(replaces);
  *change.mutable_add_token() = std::move(wanted);
  return {request_for(change), std::move(token), (std::max(expires_ms, now) - now) / 1'000};
}

}  // namespace quorate
