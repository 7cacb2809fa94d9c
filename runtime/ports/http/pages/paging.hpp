// SPDX-License-Identifier: BSD-3-Clause
// Reads the parameters that select a page of an actor's rows.
#pragma once

#include "runtime/encoding/hex.hpp"
#include "runtime/ports/http/pages/pages.hpp"

namespace quorate::pages {

/// Sets the fields `limit` and `from` of a Protobuf message. Returns the error if a parameter is invalid.
template <class Query>
[[nodiscard]] std::optional<http_answer> read_paging(const http_query& query, std::uint64_t limit_max,
                                                     Query& wanted) {
  std::uint64_t limit = 100;
  if (const auto wrong = query.read("limit", 1, limit_max, limit))
    return bad_parameter(*wrong);
  wanted.set_limit(static_cast<std::uint32_t>(limit));
  if (const auto* from = query.find("from")) {
    auto bytes = encoding::from_hex(*from);
    if (!bytes)
      return bad_parameter(R"(The parameter "from" must be the field "next" of the previous page.)");
    wanted.set_from(std::move(*bytes));
  }
  return std::nullopt;
}

}  // namespace quorate::pages
