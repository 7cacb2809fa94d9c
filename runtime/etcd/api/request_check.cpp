// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/api/request_check.hpp"

#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/wire.hpp"
#include "runtime/machines/kv/limits.hpp"

#include <algorithm>
#include <array>
#include <google/protobuf/descriptor.h>

namespace quorate::etcd {

namespace {

/// Only transactions nest without bound, two messages for each level. Deeper ones are refused for their depth.
constexpr int checked_depth_max = 2 * (kvs::txn_depth_max + 1);

/// etcd's requests have no fields of fixed size.
bool has_wire_type_of(const google::protobuf::FieldDescriptor& field, const field_reader& in) {
  using type = google::protobuf::FieldDescriptor;
  if (field.cpp_type() == type::CPPTYPE_MESSAGE || field.cpp_type() == type::CPPTYPE_STRING)
    return in.is_bytes();
  if (!field.is_repeated() || !in.is_bytes())
    return in.is_number();
  // Packed varints. The last one must be complete.
  return in.bytes().empty() || static_cast<std::uint8_t>(in.bytes().back()) < 0x80;
}

std::optional<error> check_fields(const google::protobuf::Descriptor& type, std::string_view message,
                                  int depth, std::ptrdiff_t& fields_left) {
  field_reader in{message};
  while (in.next() && --fields_left >= 0) {
    const auto* const field = type.FindFieldByNumber(static_cast<int>(in.field()));
    if (field == nullptr)
      continue;
    if (!has_wire_type_of(*field, in))
      return error{errors::malformed.code, std::string{errors::malformed.text} + ": the field " +
                                               std::string{type.name()} + "." + std::string{field->name()} +
                                               " has the wrong wire type"};
    if (field->message_type() == nullptr || depth == checked_depth_max)
      continue;
    if (auto why = check_fields(*field->message_type(), in.bytes(), depth + 1, fields_left))
      return why;
  }
  return in.malformed() ? std::optional<error>{errors::malformed} : std::nullopt;
}

}  // namespace

std::optional<error> check_request(const google::protobuf::Descriptor& type, std::string_view message,
                                   std::size_t fields_max) {
  auto fields_left = static_cast<std::ptrdiff_t>(fields_max);
  auto why = check_fields(type, message, 0, fields_left);
  if (why || fields_left >= 0)
    return why;
  return &type == pb::TxnRequest::descriptor() ? errors::too_many_ops : errors::too_large;
}

bool has_too_many_operations(std::string_view txn, std::int64_t ops_max) {
  std::array<std::int64_t, pb::TxnRequest::kFailureFieldNumber + 1> counts{};
  for (field_reader in{txn}; in.next();)
    if (in.field() < counts.size())
      ++counts[in.field()];
  const auto left = ops_max - std::ranges::max(counts);
  for (field_reader in{txn}; left >= 0 && in.next();)
    if (in.field() != pb::TxnRequest::kCompareFieldNumber &&
        has_too_many_operations(bytes_in(in.bytes(), pb::RequestOp::kRequestTxnFieldNumber), left))
      return true;
  return left < 0;
}

}  // namespace quorate::etcd
