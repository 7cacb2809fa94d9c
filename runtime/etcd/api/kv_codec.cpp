// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/kv_codec.hpp"

#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/limits.hpp"

#include <array>

namespace quorate::etcd {

namespace {

class request_copier {
public:
  explicit request_copier(std::string& out) : out_(out) {}

  void copy(kv_message kind, std::string_view message) {
    if (kind == kv_message::txn && ++depth_ > kvs::txn_depth_max) {
      summary_.too_deep = true;
      return;
    }
    const auto size_before = out_.size();
    auto serializable = false;
    field_reader in{message};
    while (in.next()) {
      if (kind == kv_message::range && in.field() == serializable_field)
        serializable = in.number() != 0;
      else
        copy_field(kind, in);
    }
    summary_.malformed |= in.malformed();
    summary_.empty_operation |= kind == kv_message::operation && out_.size() == size_before;
    summary_.writes += kind == kv_message::put || kind == kv_message::delete_range ? 1 : 0;
    summary_.ranges += kind == kv_message::range ? 1 : 0;
    summary_.serializable_ranges += serializable ? 1 : 0;
    depth_ -= kind == kv_message::txn ? 1 : 0;
  }

  [[nodiscard]] const request_summary& summary() const { return summary_; }

private:
  static constexpr std::uint32_t serializable_field = 7;

  void copy_field(kv_message kind, const field_reader& in) {
    using namespace kvs::msg;
    const auto field = static_cast<int>(in.field());
    switch (kind) {
    case kv_message::range:
      if (field == Range::kSortOrderFieldNumber || field == Range::kSortTargetFieldNumber) {
        const int last = field == Range::kSortOrderFieldNumber ? int{Range::DESCEND} : int{Range::VALUE};
        summary_.invalid_sort |= in.number() < 0 || in.number() > last;
      }
      return copy_if(field <= Range::kMaxCreateRevisionFieldNumber, in);
    case kv_message::put:
      summary_.keeps_state |= field >= Put::kIgnoreValueFieldNumber && in.number() != 0;
      return copy_if(field <= Put::kIgnoreLeaseFieldNumber, in);
    case kv_message::delete_range:
      return copy_if(field <= DeleteRange::kPrevKvFieldNumber, in);
    case kv_message::compare:
      return copy_if(field <= Compare::kLeaseFieldNumber || field == Compare::kRangeEndFieldNumber, in);
    case kv_message::txn:
      if (field <= Txn::kFailureFieldNumber)
        copy_nested(field == Txn::kCompareFieldNumber ? kv_message::compare : kv_message::operation, in);
      return;
    case kv_message::operation:
      constexpr std::array kinds{kv_message::range, kv_message::put, kv_message::delete_range,
                                 kv_message::txn};
      if (field <= Op::kTxnFieldNumber)
        copy_nested(kinds[in.field() - 1], in);
    }
  }

  void copy_if(bool known, const field_reader& in) {
    if (known)
      out_ += in.whole();
  }

  void copy_nested(kv_message kind, const field_reader& in) {
    summary_.malformed |= !in.is_bytes();
    append_message(out_, in.field(), [&] { copy(kind, in.bytes()); });
  }

  std::string& out_;
  request_summary summary_;
  int depth_ = 0;
};

/// Appends one ResponseOp. Its header has only the revision, and that of a nested transaction is empty.
void append_operation_response(std::string& out, std::string_view op_answer) {
  using kvs::msg::OpAnswer;
  constexpr std::array appenders{append_range_response, append_put_response, append_delete_response,
                                 append_txn_response};
  const auto revision = number_in(op_answer, OpAnswer::kRevisionFieldNumber);
  for (field_reader in{op_answer}; in.next();) {
    const auto field = static_cast<int>(in.field());
    if (field < OpAnswer::kRangeFieldNumber || field > OpAnswer::kTxnFieldNumber)
      continue;
    const auto kind = in.field() - OpAnswer::kRangeFieldNumber;
    append_message(out, kind + 1, [&] {
      append_message(out, 1,
                     [&] { append_number(out, 3, field == OpAnswer::kTxnFieldNumber ? 0 : revision); });
      appenders[kind](out, in.bytes());
    });
  }
}

}  // namespace

request_summary append_request(std::string& out, kv_message kind, std::string_view request) {
  request_copier copier{out};
  copier.copy(kind, request);
  return copier.summary();
}

void append_range_response(std::string& out, std::string_view range_answer) {
  using kvs::msg::RangeAnswer;
  out.reserve(out.size() + range_answer.size());
  for (field_reader in{range_answer}; in.next();) {
    if (in.field() == RangeAnswer::kEntriesFieldNumber)
      append_key_value(out, 2, in.bytes());
    else if (in.field() == RangeAnswer::kMoreFieldNumber || in.field() == RangeAnswer::kCountFieldNumber)
      out += in.whole();
  }
}

void append_put_response(std::string& out, std::string_view put_answer) {
  if (const auto previous = bytes_in(put_answer, kvs::msg::PutAnswer::kPreviousFieldNumber);
      !previous.empty())
    append_key_value(out, 2, previous);
}

void append_delete_response(std::string& out, std::string_view delete_answer) {
  using kvs::msg::DeleteAnswer;
  for (field_reader in{delete_answer}; in.next();) {
    if (in.field() == DeleteAnswer::kDeletedFieldNumber)
      append_number(out, 2, in.number());
    else if (in.field() == DeleteAnswer::kPreviousFieldNumber)
      append_key_value(out, 3, in.bytes());
  }
}

void append_txn_response(std::string& out, std::string_view txn_answer) {
  using kvs::msg::TxnAnswer;
  for (field_reader in{txn_answer}; in.next();) {
    if (in.field() == TxnAnswer::kSucceededFieldNumber)
      append_number(out, 2, in.number());
    else if (in.field() == TxnAnswer::kResponsesFieldNumber)
      append_message(out, 3, [&] { append_operation_response(out, in.bytes()); });
  }
}

}  // namespace quorate::etcd
