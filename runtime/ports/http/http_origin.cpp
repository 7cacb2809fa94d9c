// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_origin.hpp"

#include "runtime/ports/http/http_loop.hpp"

namespace quorate {

namespace {

/// Whoever is told that a command was not executed sends it again.
http_answer executed_without_result(std::string_view why) {
  return error_answer(http_error::unknown_outcome,
                      "The command was executed, but its result cannot be returned. " + std::string{why});
}

}  // namespace

http_origin::http_origin(http_loop& loop, std::shared_ptr<http_connection> connection, std::uint64_t slot,
                         http_call& call)
    : loop_(loop), connection_(std::move(connection)), slot_(slot), page_(*call.page),
      answer_(std::move(call.answer)), follow_up_(std::move(call.follow_up)), then_(std::move(call.then)),
      authorization_(std::move(call.ignored_authorization)),
      is_from_allowed_origin_(call.is_from_allowed_origin) {
  if (call.request.cancels_on_close)
    connection_->expect_half_close();
}

bool http_origin::is_gone() const {
  return connection_->closed();
}

bool http_origin::has_hung_up() const {
  return connection_->closed() || connection_->half_closed();
}

request_source http_origin::source() const {
  return {connection_->address(), text(page_.methods), std::string{page_.path}};
}

bool http_origin::authenticate(request_guard& guard) const {
  request_fields fields{.is_from_allowed_origin = is_from_allowed_origin_};
  fields.authorization = authorization_ ? authorization_->reveal() : std::string_view{};
  fields.certificate_issued_ms = connection_->certificate_issued_ms();
  return guard.authenticate(credentials_of(fields, connection_->certificate()));
}

void http_origin::deny(const denial& why) {
  connection_->answer(slot_, answer_of(why));
  loop_.touch(connection_);
}

payload http_origin::result_query(const client_request& command, const payload& answer) const {
  if (page_.again == nullptr)
    return {};
  return page_.again(command.body, answer,
                     command.shards.keyspace.empty() ? loop_.backend()
                                                     : backend_of_keyspace(command.shards.machine));
}

std::optional<payload> http_origin::next_round(std::string_view answer) {
  return follow_up_ ? follow_up_(answer) : std::nullopt;
}

bool http_origin::converts(const client_reply& reply) const {
  return reply.code == errc::ok && reply.body.size() > loop_.options().converted_aside_above;
}

void http_origin::convert(const client_reply& reply) {
  converted_ = std::make_unique<http_answer>(response_to(reply));
}

http_answer http_origin::response_to(const client_reply& reply) const {
  if (reply.code != errc::ok)
    return detailed_error_answer(reply.code, reply.body);
  return answer_ ? answer_(reply.body.view()) : answer_of(page_, reply, loop_.options().node);
}

void http_origin::respond(request_result& result) {
  auto& reply = result.reply;
  if (then_ && reply.code == errc::ok && (then_->is_needed == nullptr || then_->is_needed(reply.body.view())))
    return loop_.open_wait({connection_, slot_, then_}, result.request.who, reply.body.view());
  auto response = converted_ ? std::move(*std::exchange(converted_, nullptr)) : response_to(reply);
  if (result.wants_outcome)
    result.outcome = error_code_of(response);
  if (result.is_rebuilt && reply.code != errc::ok && reply.body.empty())
    response = executed_without_result({});
  answer_lease room;
  if (reply.code == errc::ok && (result.is_rebuilt || result.request.kind != request_kind::write)) {
    reply.body = {};  // it counts against the same budget
    const auto bytes = response.body.capacity();
    constexpr std::string_view why = "The node has reached answer_bytes_max.";
    if (auto lease = loop_.channel().lease(bytes)) {
      room = std::move(*lease);
    } else if (result.may_wait && !follow_up_ && bytes <= loop_.options().answers->bytes_max()) {
      result.missing_room = bytes;
      return;
    } else {
      loop_.channel().count_refused();
      response = result.is_rebuilt ? executed_without_result(why) : error_answer(http_error::overloaded, why);
    }
  }
  if (reply.shard)
    response.fields.add(shard_header, std::to_string(*reply.shard));
  connection_->answer(slot_, std::move(response), std::move(room), result.times);
  loop_.touch(connection_);
}

}  // namespace quorate
