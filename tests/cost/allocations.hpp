// SPDX-License-Identifier: BSD-3-Clause
// Counts the calls of `operator new`.
#pragma once

#include <cstdint>
#include <string>

namespace quorate::testing::cost {

/// While it is the innermost scope, this thread's allocations are added to `counter`, or ignored if that is null.
/// Nothing is counted under a sanitizer, which has its own `operator new`.
class allocation_scope {
public:
  explicit allocation_scope(std::uint64_t* counter);
  ~allocation_scope();
  allocation_scope(const allocation_scope&) = delete;
  allocation_scope& operator=(const allocation_scope&) = delete;

private:
  std::uint64_t* outer_;
};

/// Names the compiler, libraries and build type, on which the number of allocations depends.
[[nodiscard]] std::string toolchain();

}  // namespace quorate::testing::cost
