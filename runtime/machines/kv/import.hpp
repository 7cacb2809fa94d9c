// SPDX-License-Identifier: BSD-3-Clause
// Fills the store from an etcd, keeping its revisions. `quorate import-etcd` sends the steps.
#pragma once

#include "actors/errors.hpp"
#include "actors/state_machine.hpp"
#include "runtime/machines/kv/kv.pb.h"
#include "runtime/machines/kv/rows.hpp"

#include <optional>

namespace quorate::kvs {

class batch;

/// Executes one step, or refuses it and changes nothing. The progress is stored with the data, so an import
/// resumes wherever it was interrupted.
/// Invariant: the store's revision never decreases, because watchers and edges rely on that.
[[nodiscard]] std::optional<failure> execute_import(batch& store, const msg::Import& step, msg::Answer& out);

/// Returns the msg::ImportState, or `precondition_failed` with the first key that differs from the query's.
[[nodiscard]] machine_answer query_import(const msg::ImportQuery& query, const store_view& rows,
                                          const head& h);

}  // namespace quorate::kvs
