// SPDX-License-Identifier: BSD-3-Clause
// Answers the queries of the key-value store.
#pragma once

#include "actors/state_machine.hpp"
#include "runtime/machines/kv/reading.hpp"

namespace quorate::kvs {

[[nodiscard]] inline machine_answer refusal_answer(const failure& why) {
  return {why.code, why.message};
}

/// The view's notes of unfinished lists may take `list_bytes_max` afterwards. Throws `damaged`.
[[nodiscard]] machine_answer answer_query(const msg::Query& asked, const store_view& rows,
                                          std::size_t list_bytes_max);

/// Reads the leases from `rows`, and the revision and the clock from `h`. Throws `damaged`.
[[nodiscard]] machine_answer answer_lease_query(const msg::LeaseQuery& asked, const store_view& rows,
                                                const head& h);

}  // namespace quorate::kvs
