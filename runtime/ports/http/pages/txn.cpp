// SPDX-License-Identifier: BSD-3-Clause
// POST /txn: transactions of the key-value store.
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/read_only.hpp"
#include "runtime/ports/http/pages/json_body.hpp"
#include "runtime/ports/http/pages/kv_conditions.hpp"
#include "runtime/ports/http/pages/kv_json.hpp"
#include "runtime/ports/http/pages/pages.hpp"

namespace quorate::pages {

namespace {

http_answer txn_response(const kvs::msg::TxnAnswer& answer, std::int64_t revision) {
  http_answer out;
  append_txn_answer(out.body, answer, revision);
  return out;
}

http_answer read_only_txn_answer(std::string_view body) {
  kvs::msg::TxnAnswer answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())))
    return unreadable_answer();
  return txn_response(answer, answer.revision());
}

}  // namespace

page_result post_txn(const page_request& asked, const edge_backend& node) {
  if (kv_conditions::present_in(asked.fields))
    return bad_parameter("A transaction does not support conditional headers: use \"compare\".");
  kvs::msg::Txn txn;
  if (const auto fault = read_txn_body(asked.body, txn))
    return body_error_answer(*fault);
  if (const auto wrong = kvs::check_shape(txn))
    return error_answer(wrong->code, wrong->message);
  client_request request;
  if (auto wrong = read_consistency(asked.query, request.kind))
    return std::move(*wrong);
  // Only the log orders a transaction behind the earlier writes of its connection.
  auto ordered = false;
  if (const auto fault = asked.query.read_flag("ordered", ordered))
    return bad_parameter(*fault);
  if (kvs::is_read_only(txn) && !ordered) {
    kvs::msg::Query query;
    *query.mutable_txn() = std::move(txn);
    request.body = bytes_for(key_value_service, query.SerializeAsString(), node);
    return own_request{std::move(request), read_only_txn_answer};
  }
  if (request.kind == request_kind::read_local)
    return bad_parameter("consistency=local needs a transaction that only reads and is not ordered.");
  kvs::msg::Command command;
  *command.mutable_txn() = std::move(txn);
  request.kind = request_kind::write;
  request.body = bytes_for(key_value_service, command.SerializeAsString(), node);
  return request;
}

http_answer txn_answer(std::string_view body, std::string_view) {
  kvs::msg::Answer answer;
  if (!answer.ParseFromArray(body.data(), static_cast<int>(body.size())) || !answer.has_txn())
    return unreadable_answer();
  return txn_response(answer.txn(), answer.revision());
}

}  // namespace quorate::pages
