// SPDX-License-Identifier: BSD-3-Clause
// If-Match and If-None-Match for requests on a key.
#pragma once

#include "runtime/machines/kv/kv.pb.h"
#include "runtime/ports/http/http_answer.hpp"

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

namespace quorate::pages {

/// The preconditions of one request. A key's entity tag is its last revision in quotes.
/// Source: RFC 9110, sections 8.8.3 and 13.
class kv_conditions {
public:
  /// Entity tags per header. Each becomes a comparison in a transaction.
  static constexpr std::size_t tags_max = 48;

  /// The value of one header.
  struct tag_list {
    bool any = false;  ///< "*"
    /// Tags that no key can have are left out, and so are weak tags in If-Match.
    std::vector<std::int64_t> revisions = {};
  };

  [[nodiscard]] static bool present_in(const request_fields& fields) {
    return !fields.if_match.empty() || !fields.if_none_match.empty();
  }

  /// Returns the conditions, or a 400 response if a header is malformed or too long.
  [[nodiscard]] static std::variant<kv_conditions, http_answer> parse(const request_fields& fields);

  /// Returns a transaction that executes `change` only if the conditions hold for `key`.
  [[nodiscard]] kvs::msg::Txn guard(std::string_view key, kvs::msg::Op change) const;

  /// Returns the result of the change in the response to such a transaction; null if it was not executed.
  [[nodiscard]] static kvs::msg::OpAnswer* result_in(kvs::msg::TxnAnswer& answer);

  /// Returns the response to a GET unchanged, or 304 or 412 in its place. Errors such as 404 take precedence.
  [[nodiscard]] http_answer apply_to_read(http_answer answer) const;

private:
  std::optional<tag_list> match_;
  std::optional<tag_list> none_match_;
};

}  // namespace quorate::pages
