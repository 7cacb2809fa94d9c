// SPDX-License-Identifier: BSD-3-Clause
// Numbers that must differ between copies of one data directory.
#pragma once

#include <cstdint>
#include <random>

namespace quorate {

[[nodiscard]] inline std::uint64_t random_number() {
  std::random_device device;
  return (std::uint64_t{device()} << 32) | device();
}

}  // namespace quorate
