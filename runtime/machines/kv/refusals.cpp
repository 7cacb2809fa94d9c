// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/refusals.hpp"

#include "runtime/machines/kv/batch.hpp"

namespace quorate::kvs {

namespace {

/// How the texts begin once an edge has reworded them for display (runtime/messages/stored_texts.cpp).
constexpr std::pair<refusal_reason, std::string_view> shown_refusals[] = {
    {refusal_reason::empty_key, "A key must have 1 to"},
    {refusal_reason::value_too_large, "The combined size of key and value"},
    {refusal_reason::key_not_found, "The key does not exist, so"},
    {refusal_reason::value_provided, "A put that keeps the current value"},
    {refusal_reason::lease_provided, "A put that keeps the current lease"},
    {refusal_reason::duplicate_key, "A transaction must not write the same key"},
    {refusal_reason::too_many_operations, "A transaction is limited to"},
    {refusal_reason::nested_too_deeply, "Transactions may be nested"},
    {refusal_reason::lease_ttl_out_of_range, "The TTL of a lease"},
    {refusal_reason::importing, "The key-value store is closed"}};

status check_kept_parts(const msg::Put& put) {
  if (put.ignore_value() && !put.value().empty())
    return refusal_for(refusal_reason::value_provided);
  if (put.ignore_lease() && (put.lease() != 0 || put.ttl_ms() != 0))
    return refusal_for(refusal_reason::lease_provided);
  return std::nullopt;
}

status check_kept_parts(const msg::Txn& txn) {
  for (const auto* branch : {&txn.success(), &txn.failure()})
    for (const auto& op : *branch)
      if (auto wrong = op.has_txn() ? check_kept_parts(op.txn()) : check_kept_parts(op.put()))
        return wrong;
  return std::nullopt;
}

std::string key_length_text() {
  return "A key has 1 to " + std::to_string(key_bytes_max) + " bytes, and this one has ";
}

}  // namespace

failure refusal_for(refusal_reason reason) {
  using std::to_string;
  switch (reason) {
  case refusal_reason::empty_key:
    return key_length_refusal(0);
  case refusal_reason::value_too_large:
    return {errc::too_large, "A value with its key has at most " + to_string(pair_bytes_max) + " bytes."};
  case refusal_reason::key_not_found:
    return {errc::precondition_failed, "There is no such key, of which something could be kept."};
  case refusal_reason::value_provided:
    return invalid("A put that keeps the value has none of its own.");
  case refusal_reason::lease_provided:
    return invalid("A put that keeps the lease has none of its own.");
  case refusal_reason::duplicate_key:
    return invalid("A transaction writes a key twice.");
  case refusal_reason::too_many_operations:
    return {errc::too_large, "A transaction has at most " + to_string(txn_ops_max) +
                                 " comparisons and operations, with those that are nested in it, and " +
                                 to_string(txn_parts_max) + " in all."};
  case refusal_reason::nested_too_deeply:
    return {errc::too_large, "Transactions are nested at most " + to_string(txn_depth_max) + " deep."};
  case refusal_reason::lease_ttl_out_of_range:
    return invalid("A lease lives for 1 to " + to_string(ttl_ms_max / 1'000) + " seconds.");
  case refusal_reason::importing:
    return {errc::precondition_failed, "The key-value store is closed while an import runs. Complete it with "
                                       "`quorate import-etcd --finish`."};
  case refusal_reason::key_too_long:
  case refusal_reason::other:
    break;
  }
  return invalid("The key-value store refuses this request.");
}

failure key_length_refusal(std::size_t key_bytes) {
  return invalid(key_length_text() + std::to_string(key_bytes) + ".");
}

refusal_reason reason_of(errc code, std::string_view body) {
  for (const auto& [reason, shown] : shown_refusals)
    if (const auto stored = refusal_for(reason);
        stored.code == code && (body == stored.message || body.starts_with(shown)))
      return body.ends_with(" has 0.") || reason != refusal_reason::empty_key ? reason
                                                                              : refusal_reason::key_too_long;
  return code == errc::invalid_command && body.starts_with(key_length_text()) ? refusal_reason::key_too_long
                                                                              : refusal_reason::other;
}

status check_request(const msg::Put& put) {
  if (auto wrong = check_key(put.key()))
    return wrong;
  return check_kept_parts(put);
}

status check_request(const msg::Txn& txn) {
  if (auto wrong = check_shape(txn))
    return wrong;
  return check_kept_parts(txn);
}

}  // namespace quorate::kvs
