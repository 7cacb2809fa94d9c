// SPDX-License-Identifier: BSD-3-Clause
// Translates the messages of etcd's KV service to those of the key-value store (kv.proto), and back.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::etcd {

enum class kv_message : std::uint8_t { range, put, delete_range, txn, compare, operation };

/// What `append_request` has seen.
struct request_summary {
  bool malformed = false;
  bool too_deep = false;         ///< transactions are nested beyond the store's limit
  bool empty_operation = false;  ///< a transaction has an operation of no known kind
  bool invalid_sort = false;
  bool keeps_state = false;  ///< a put has `ignore_value` or `ignore_lease`
  std::size_t writes = 0;    ///< puts and deletions
  std::size_t ranges = 0;
  std::size_t serializable_ranges = 0;

  [[nodiscard]] bool is_serializable() const { return ranges > 0 && serializable_ranges == ranges; }
};

/// Appends the fields of `request` that the store shares with etcd. All others are dropped at every depth,
/// because the store has fields of its own from number 100 on.
[[nodiscard]] request_summary append_request(std::string& out, kv_message kind, std::string_view request);

// These append the fields of etcd's response that follow its header.

void append_range_response(std::string& out, std::string_view range_answer);
void append_put_response(std::string& out, std::string_view put_answer);
void append_delete_response(std::string& out, std::string_view delete_answer);
void append_txn_response(std::string& out, std::string_view txn_answer);

}  // namespace quorate::etcd
