// SPDX-License-Identifier: BSD-3-Clause
// The weakest permission on keys.
#pragma once

#include "actors/access.hpp"

namespace quorate::kvs {

/// Satisfied by permission for any key at all, which an empty range stands for.
[[nodiscard]] inline access_need any_key(access_verb verb) {
  return {verb, 0, "a", "a"};
}

}  // namespace quorate::kvs
