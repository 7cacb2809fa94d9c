// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/large_delete.hpp"

#include "runtime/etcd/api/wire.hpp"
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

/// Of a delete, or of a transaction whose executed branch is one.
kvs::msg::DeleteAnswer& deletion_in(kvs::msg::Answer& answer) {
  return answer.txn().responses().empty()
             ? *answer.mutable_delete_range()
             : *answer.mutable_txn()->mutable_responses(0)->mutable_delete_range();
}

/// Sends one command for each part, one at a time. The replicas authorize each.
/// Invariant: a key is deleted only if it is unchanged since the first part, or, below feature level 7, if the
/// transaction's comparisons still have the same result.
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
    range_ = branch.empty() ? first.delete_range() : branch[0].delete_range();
    range_.set_parts(kvs::msg::DeleteRange::NEXT);
    range_.set_max_mod_revision(total_.revision());
    // A store that names no next key ignores that bound.
    if (deletion().next_key().empty())
      *guard_.mutable_compare() = first.txn().compare();
    continue_after(deletion());
  }

private:
  [[nodiscard]] kvs::msg::DeleteAnswer& deletion() { return deletion_in(total_); }

  void continue_after(const kvs::msg::DeleteAnswer& part) {
    if (!part.next_key().empty())
      range_.set_key(part.next_key());
    send_part();
  }

  [[nodiscard]] std::string next_command() const {
    kvs::msg::Command next;
    if (guard_.compare().empty()) {
      *next.mutable_delete_range() = range_;
    } else {
      auto& txn = *next.mutable_txn() = guard_;
      *(total_.txn().succeeded() ? txn.add_success() : txn.add_failure())->mutable_delete_range() = range_;
    }
    return next.SerializeAsString();
  }

  void send_part() {
    if (call_->ended())
      return;
    if (node_.server().draining())
      return give_up("the node is stopping");
    auto request = node_.store_request(request_kind::write, next_command());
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
    if (part.has_txn() && part.txn().succeeded() != total_.txn().succeeded())
      return give_up("the result of its comparisons has changed");
    retries_ = 0;
    const auto& deleted = deletion_in(part);
    deletion().set_deleted(deletion().deleted() + deleted.deleted());
    if (deleted.more())
      return continue_after(deleted);
    deletion().clear_more();
    deletion().clear_next_key();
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
  kvs::msg::DeleteRange range_;
  kvs::msg::Txn guard_;  ///< the comparisons that each part repeats, if any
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
