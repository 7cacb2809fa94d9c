// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/arrival.hpp"

#include "runtime/encoding/protobuf_wire.hpp"
#include "runtime/machines/kv/batch.hpp"
#include "runtime/machines/kv/large_requests.hpp"
#include "runtime/machines/kv/plain_put.hpp"
#include "runtime/machines/kv/refusals.hpp"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>

namespace quorate::kvs {

namespace {

using google::protobuf::Descriptor;
using google::protobuf::io::CodedInputStream;

/// Of a request, at all depths. The largest transaction has about 20,000, and a step of an import 40,000.
constexpr std::size_t request_fields_max = 65'536;
/// Protobuf's parser refuses deeper messages.
constexpr int message_depth_max = 100;

/// Counts the fields of a serialized message, including those that a later one would replace.
/// Source: https://protobuf.dev/programming-guides/encoding/
class field_counter {
public:
  explicit field_counter(std::string_view message)
      : in_(reinterpret_cast<const std::uint8_t*>(message.data()), static_cast<int>(message.size())) {}

  void allow_large() {
    fields_max_ = large_request_fields_max;
    txn_parts_max_ = large_txn_parts_max;
  }

  [[nodiscard]] status check(const Descriptor* type) {
    count_message(type, 0);
    if (txn_parts_ > txn_parts_max_)
      return refusal_for(refusal_reason::too_many_operations);
    if (fields_ > fields_max_)
      return failure{errc::too_large, "A request to the key-value store is limited to " +
                                          std::to_string(fields_max_) + " fields: split it."};
    return std::nullopt;
  }

private:
  enum wire_type : std::uint32_t { varint, fixed64, with_length, group_start, group_end, fixed32 };

  /// These return false when counting ends, because of an excess or because the parser will fail there.
  bool count_message(const Descriptor* type, int depth) {
    // The parser keeps a group as an unknown field, whatever the numbers of the fields in it.
    auto open_groups = 0;
    while (const auto tag = in_.ReadTag()) {
      open_groups += (tag & 7) == group_start ? 1 : (tag & 7) == group_end ? -1 : 0;
      if (++fields_ > fields_max_ || !count_field(open_groups == 0 ? type : nullptr, tag, depth))
        return false;
    }
    return in_.ConsumedEntireMessage();
  }

  bool count_field(const Descriptor* type, std::uint32_t tag, int depth) {
    std::uint64_t number = 0;
    switch (tag & 7) {
    case varint:
      if (type == txn_type_ && tag >> 3 == msg::Txn::kLargeFieldNumber)
        allow_large();
      return in_.ReadVarint64(&number);
    case fixed64:
      return in_.Skip(8);
    case fixed32:
      return in_.Skip(4);
    case with_length:
      return count_content(type, static_cast<int>(tag >> 3), depth);
    case group_start:
    case group_end:
      return true;
    default:
      return false;
    }
  }

  bool count_content(const Descriptor* type, int field_number, int depth) {
    int bytes = 0;
    if (!in_.ReadVarintSizeAsInt(&bytes))
      return false;
    const auto* field = type != nullptr ? type->FindFieldByNumber(field_number) : nullptr;
    const auto* nested = field != nullptr ? field->message_type() : nullptr;
    if (nested == nullptr)
      return in_.Skip(bytes);
    if ((type == txn_type_ && ++txn_parts_ > txn_parts_max_) || depth == message_depth_max)
      return false;
    const auto outer = in_.PushLimit(bytes);
    const auto complete = count_message(nested, depth + 1);
    in_.PopLimit(outer);
    return complete;
  }

  CodedInputStream in_;
  const Descriptor* txn_type_ = msg::Txn::descriptor();
  std::size_t fields_ = 0;
  int txn_parts_ = 0;
  std::size_t fields_max_ = request_fields_max;
  int txn_parts_max_ = txn_parts_max;
};

bool is_large_txn(std::string_view command) {
  return encoding::number_in(encoding::bytes_in(command, msg::Command::kTxnFieldNumber),
                             msg::Txn::kLargeFieldNumber) != 0;
}

}  // namespace

status check_size(const Descriptor* type, std::string_view message) {
  // A field has at least two bytes.
  if (message.size() <= 2 * static_cast<std::size_t>(txn_parts_max))
    return std::nullopt;
  return field_counter{message}.check(type);
}

status check_command(std::string_view command) {
  if (parse_plain_put(command))
    return std::nullopt;
  if (auto wrong = check_size(msg::Command::descriptor(), command))
    return wrong;
  msg::Command parsed;
  if (!parsed.ParseFromArray(command.data(), static_cast<int>(command.size())))
    return unreadable_command();
  switch (parsed.what_case()) {
  case msg::Command::kPut:
    return check_shape(parsed.put());
  case msg::Command::kDeleteRange:
    return check_key(parsed.delete_range().key());
  case msg::Command::kTxn:
    return check_shape(parsed.txn());
  case msg::Command::kIncrement:
    return check_key(parsed.increment().key());
  case msg::Command::kGrant:
    return check_shape(parsed.grant(), true);
  case msg::Command::kKeepAlive:
    return check_shape(parsed.keep_alive());
  case msg::Command::kKeepHistory:
    return check_shape(parsed.keep_history());
  case msg::Command::kAdvance:
    return advance_of_client();
  case msg::Command::WHAT_NOT_SET:
    return unknown_command();
  case msg::Command::kCompact:
  case msg::Command::kRevoke:
  case msg::Command::kImportStep:
    break;
  }
  return std::nullopt;
}

status parse_query(std::string_view bytes, msg::Query& out) {
  if (auto wrong = check_size(msg::Query::descriptor(), bytes))
    return wrong;
  if (!out.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return invalid("The key-value store cannot parse this query.");
  if (auto wrong = check_size(msg::Command::descriptor(), out.again().command()))
    return wrong;
  if (!is_large_txn(out.again().command()))
    return check_size(msg::Answer::descriptor(), out.again().answer());
  field_counter answer{out.again().answer()};
  answer.allow_large();
  return answer.check(msg::Answer::descriptor());
}

}  // namespace quorate::kvs
