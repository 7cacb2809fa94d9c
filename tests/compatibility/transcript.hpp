// SPDX-License-Identifier: BSD-3-Clause
// Compares what seeded commands do with what they did in the last release.
//
// During a rolling upgrade, two versions execute the same log, and their state hashes cover every write in its order. So at a
// released feature level, a command must write the same bytes in the same order, even if others would give an equal state.
//
// record.sh compiles this folder against the release. It may use only declarations that the release has too.
#pragma once

#include "actors/prng.hpp"
#include "actors/store.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace quorate::testing {

/// The newest feature level of the recorded release.
inline constexpr std::uint32_t recorded_level = 9;

/// A digest of one run. With QUORATE_TRACE=1, each entry is also printed, so that two builds' output can be compared.
class transcript {
public:
  void add(std::string_view label, std::string_view bytes);
  void add(std::string_view label, std::uint64_t number) { add(label, std::to_string(number)); }
  void add(const store_batch& writes);

  [[nodiscard]] std::uint64_t digest() const { return digest_; }

private:
  std::uint64_t digest_ = 0;
};

/// Runs `workload` once for each seed from 1 to `seeds`, and checks each digest against results/`name`.txt.
/// A workload must not draw twice from its generator in one expression, since the order is up to the compiler.
void check_against_release(const std::string& name, std::uint64_t seeds,
                           const std::function<void(prng&, transcript&)>& workload);

}  // namespace quorate::testing
