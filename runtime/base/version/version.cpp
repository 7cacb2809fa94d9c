// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/version/version.hpp"

// Defined by cmake/commit.cmake.
#ifndef QUORATE_COMMIT
#define QUORATE_COMMIT "unknown"
#endif

namespace quorate {

std::string_view build_commit() {
  return QUORATE_COMMIT;
}

}  // namespace quorate
