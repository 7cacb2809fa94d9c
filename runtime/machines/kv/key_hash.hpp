// SPDX-License-Identifier: BSD-3-Clause
// A checksum of the live keys, for comparing members.
#pragma once

#include "runtime/machines/kv/reading.hpp"

namespace quorate::kvs {

/// Answers a HashQuery. The result does not depend on the row layout.
/// \pre check_revision accepts the query's revision
[[nodiscard]] msg::HashAnswer hash_keys(const msg::HashQuery& asked, const store_view& rows, const head& h);

}  // namespace quorate::kvs
