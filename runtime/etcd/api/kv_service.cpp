// SPDX-License-Identifier: BSD-3-Clause
// etcd's KV service.
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/kv_codec.hpp"
#include "runtime/etcd/api/large_range.hpp"
#include "runtime/etcd/api/request_check.hpp"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/arrival.hpp"
#include "runtime/machines/kv/refusals.hpp"

namespace quorate::etcd {

namespace {

constexpr std::chrono::milliseconds sweep_poll_interval{20};

std::int64_t revision_of_command(std::string_view answer) {
  return number_in(answer, kvs::msg::Answer::kRevisionFieldNumber);
}

void execute_body(const rpc& in, request_kind kind, std::string body, responder respond) {
  const auto is_large = in.node.has_large_limits();
  in.node.execute(in.call,
                  {.id = {}, .kind = kind, .key = {}, .body = payload{std::move(body)}, .is_large = is_large},
                  respond);
}

request_kind read_kind_of(const request_summary& summary) {
  return summary.is_serializable() ? request_kind::read_local : request_kind::read;
}

/// Responds with the member `Field` of a kvs::msg::Answer.
template <std::uint32_t Field, void (*Append)(std::string&, std::string_view)>
void respond_to_write(context& node, const grpc_call_ptr& call, const payload&, const principal&,
                      std::string_view answer) {
  if (Field == kvs::msg::Answer::kTxnFieldNumber)
    node.traffic().count_operations(bytes_in(answer, Field));
  node.reply_with(*call, revision_of_command(answer),
                  [answer](std::string& out) { Append(out, bytes_in(answer, Field)); });
}

void execute_write(const rpc& in, kv_message kind, std::uint32_t command_field, responder respond) {
  if (in.request.size() > in.node.store_limits().request_bytes_max())
    return fail(*in.call, errors::too_large);
  auto body = in.node.begin_body(in.request.size());
  request_summary summary;
  append_message(body, command_field, [&] {
    summary = append_request(body, kind, in.request);
    if (kind == kv_message::put && in.request.size() > request_bytes_max)
      append_number(body, kvs::msg::Put::kLargeFieldNumber, 1);
  });
  if (summary.malformed)
    return fail(*in.call, errors::malformed);
  execute_body(in, request_kind::write, std::move(body), respond);
}

void respond_to_range(context& node, const grpc_call_ptr& call, const payload& request, const principal& who,
                      std::string_view answer) {
  using kvs::msg::RangeAnswer;
  if (number_in(answer, RangeAnswer::kTruncatedFieldNumber) != 0)
    return send_large_range(node, call, who,
                            bytes_in(node.message_in(request), kvs::msg::Query::kRangeFieldNumber), answer);
  node.reply_with(*call, number_in(answer, RangeAnswer::kRevisionFieldNumber),
                  [answer](std::string& out) { append_range_response(out, answer); });
}

void respond_to_read_only_txn(context& node, const grpc_call_ptr& call, const payload&, const principal&,
                              std::string_view answer) {
  node.reply_with(*call, number_in(answer, kvs::msg::TxnAnswer::kRevisionFieldNumber),
                  [answer](std::string& out) { append_txn_response(out, answer); });
}

/// Makes the checks that etcd makes for both branches of a transaction.
std::optional<error> check_txn(const request_summary& summary, std::string_view txn) {
  if (summary.malformed)
    return errors::malformed;
  if (summary.invalid_sort)
    return errors::invalid_sort;
  auto failed = summary.too_deep ? kvs::refusal_for(kvs::refusal_reason::nested_too_deeply)
                                 : kvs::check_size(kvs::msg::Txn::descriptor(), txn);
  if (!failed && summary.empty_operation)
    return errors::key_not_found;
  if (!failed && summary.keeps_state) {
    // The store makes all other checks for both branches itself.
    kvs::msg::Txn parsed;
    if (!parsed.ParseFromArray(txn.data(), static_cast<int>(txn.size())))
      return errors::malformed;
    failed = kvs::check_request(parsed);
  }
  return failed ? std::optional{error_of(failed->code, failed->message)} : std::nullopt;
}

/// Finishes the call once this node has erased the history before `compacted`.
void await_sweep(context& node, const grpc_call_ptr& call, const principal& who, std::int64_t compacted,
                 std::int64_t revision) {
  if (call->ended())
    return;
  kvs::msg::Query query;
  query.set_status(true);
  auto request = node.store_request(request_kind::read_local, query.SerializeAsString());
  request.who = who;
  node.submit(std::move(request), [&node, call, who, compacted, revision](const client_reply& reply) {
    // The compaction has succeeded, even if its progress cannot be read.
    if (reply.code != errc::ok ||
        number_in(reply.body.view(), kvs::msg::Status::kSweptFieldNumber) >= compacted)
      return node.reply(*call, revision);
    node.server()
        .after(sweep_poll_interval,
               [&node, call, who, compacted, revision] { await_sweep(node, call, who, compacted, revision); })
        .detach();
  });
}

void respond_after_sweep(context& node, const grpc_call_ptr& call, const payload& request,
                         const principal& who, std::string_view answer) {
  const auto compact = bytes_in(node.message_in(request), kvs::msg::Command::kCompactFieldNumber);
  await_sweep(node, call, who, number_in(compact, kvs::msg::Compact::kRevisionFieldNumber),
              revision_of_command(answer));
}

}  // namespace

void respond_with_header(context& node, const grpc_call_ptr& call, const payload&, const principal&,
                         std::string_view answer) {
  node.reply(*call, revision_of_command(answer));
}

void serve_range(const rpc& in) {
  auto body = in.node.begin_body(in.request.size());
  request_summary summary;
  append_message(body, kvs::msg::Query::kRangeFieldNumber, [&] {
    summary = append_request(body, kv_message::range, in.request);
    append_number(body, kvs::msg::Range::kBytesMaxFieldNumber, range_first_bytes_max);
  });
  if (summary.malformed || summary.invalid_sort)
    return fail(*in.call, summary.malformed ? errors::malformed : errors::invalid_sort);
  execute_body(in, read_kind_of(summary), std::move(body), respond_to_range);
}

void serve_put(const rpc& in) {
  execute_write(in, kv_message::put, kvs::msg::Command::kPutFieldNumber,
                respond_to_write<kvs::msg::Answer::kPutFieldNumber, append_put_response>);
}

void serve_delete_range(const rpc& in) {
  execute_write(in, kv_message::delete_range, kvs::msg::Command::kDeleteRangeFieldNumber,
                respond_to_write<kvs::msg::Answer::kDeleteRangeFieldNumber, append_delete_response>);
}

void serve_txn(const rpc& in) {
  auto body = in.node.begin_body(in.request.size());
  const auto tag_at = body.size();
  request_summary summary;
  append_message(body, kvs::msg::Command::kTxnFieldNumber, [&] {
    if (in.node.has_large_limits())
      append_number(body, kvs::msg::Txn::kLargeFieldNumber, 1);
    summary = append_request(body, kv_message::txn, in.request);
  });
  const auto txn = bytes_in(std::string_view{body}.substr(tag_at), kvs::msg::Command::kTxnFieldNumber);
  if (const auto why = check_txn(summary, txn))
    return fail(*in.call, *why);
  if (in.node.options().is_etcd_mode && has_too_many_operations(txn, in.node.store_limits().txn_ops_max()))
    return fail(*in.call, errors::too_many_ops);
  if (summary.writes == 0) {
    // The field has another number in a query. Both tags are one byte long.
    body[tag_at] = static_cast<char>(kvs::msg::Query::kTxnFieldNumber << 3 | 2);
    return execute_body(in, read_kind_of(summary), std::move(body), respond_to_read_only_txn);
  }
  if (in.request.size() > in.node.store_limits().request_bytes_max())
    return fail(*in.call, errors::too_large);
  execute_body(in, request_kind::write, std::move(body),
               respond_to_write<kvs::msg::Answer::kTxnFieldNumber, append_txn_response>);
}

void serve_compact(const rpc& in) {
  pb::CompactionRequest request;
  if (!in.parse(request))
    return;
  kvs::msg::Command command;
  command.mutable_compact()->set_revision(request.revision());
  in.node.execute(in.call, in.node.store_request(request_kind::write, command.SerializeAsString()),
                  request.physical() ? respond_after_sweep : respond_with_header);
}

}  // namespace quorate::etcd
