// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/edges/etcd/large_delete.hpp"

#include "runtime/edges/etcd/wire.hpp"
#include "runtime/machines/kv/kv.pb.h"

namespace quorate::etcd {

namespace {

constexpr std::chrono::milliseconds part_retry_interval{50};
/// So many times in a row, a part is sent again after it was not executed.
constexpr int part_retries_max = 100;

bool has_more_parts(std::string_view answer) {
  using namespace kvs::msg;
  const auto response = bytes_in(bytes_in(answer, Answer::kTxnFieldNumber), TxnAnswer::kResponsesFieldNumber);
  const auto deletion = response.empty() ? bytes_in(answer, Answer::kDeleteRangeFieldNumber)
                                         : bytes_in(response, OpAnswer::kDeleteRangeFieldNumber);
  return number_in(deletion, DeleteAnswer::kMoreFieldNumber) != 0;
}

/// Sends one command for each part, one at a time. The replicas authorize each.
class large_delete : public std::enable_shared_from_this<large_delete> {
public:
  large_delete(context& node, grpc_call_ptr call, payload request, principal who, responder respond)
      : node_(node), call_(std::move(call)), request_(std::move(request)), who_(std::move(who)),
        respond_(respond) {}

  void begin(std::string_view first_answer) {
    kvs::msg::Command first;
    const auto command = node_.message_in(request_);
    if (!first.ParseFromArray(command.data(), static_cast<int>(command.size())) ||
        !total_.ParseFromArray(first_answer.data(), static_cast<int>(first_answer.size())))
      return fail(*call_, errors::unreadable_answer);
    const auto& branch = total_.txn().succeeded() ? first.txn().success() : first.txn().failure();
    *next_.mutable_delete_range() = branch.empty() ? first.delete_range() : branch[0].delete_range();
    next_.mutable_delete_range()->set_parts(kvs::msg::DeleteRange::NEXT);
    send_part();
  }

private:
  [[nodiscard]] kvs::msg::DeleteAnswer& deletion() {
    return total_.has_txn() ? *total_.mutable_txn()->mutable_responses(0)->mutable_delete_range()
                            : *total_.mutable_delete_range();
  }

  void send_part() {
    if (call_->ended())
      return;
    if (node_.server().draining())
      return give_up("the node is stopping");
    auto request = node_.store_request(request_kind::write, next_.SerializeAsString());
    request.who = who_;
    request.timeout = node_.timeout_of(*call_);
    node_.submit(std::move(request),
                 [self = shared_from_this()](const client_reply& reply) { self->on_part(reply); });
  }

  void on_part(const client_reply& reply) {
    if (call_->ended())
      return;
    if (reply.code == errc::overloaded && ++retries_ <= part_retries_max)
      return node_.server()
          .after(part_retry_interval, [self = shared_from_this()] { self->send_part(); })
          .detach();
    kvs::msg::Answer part;
    if (reply.code != errc::ok ||
        !part.ParseFromArray(reply.body.view().data(), static_cast<int>(reply.body.size())))
      return give_up(to_string(reply.code));
    retries_ = 0;
    deletion().set_deleted(deletion().deleted() + part.delete_range().deleted());
    if (part.delete_range().more())
      return send_part();
    deletion().clear_more();
    total_.set_revision(part.revision());
    if (total_.has_txn())
      total_.mutable_txn()->mutable_responses(0)->set_revision(part.revision());
    respond_(node_, call_, request_, who_, total_.SerializeAsString());
  }

  /// Keys are gone, so the cause's own error, which may mean "not executed", would be wrong.
  void give_up(std::string_view cause) {
    fail(*call_,
         own_error(grpc_code::unavailable, "the delete was interrupted after at least " +
                                               std::to_string(deletion().deleted()) + " keys (" +
                                               std::string{cause} + "); repeat it to delete the rest"));
  }

  context& node_;
  grpc_call_ptr call_;
  payload request_;
  principal who_;
  responder respond_;
  kvs::msg::Command next_;
  kvs::msg::Answer total_;
  int retries_ = 0;
};

}  // namespace

bool continue_large_delete(context& node, const grpc_call_ptr& call, const payload& request,
                           const principal& who, std::string_view answer, responder respond) {
  if (!has_more_parts(answer))
    return false;
  std::make_shared<large_delete>(node, call, request, who, respond)->begin(answer);
  return true;
}

}  // namespace quorate::etcd
