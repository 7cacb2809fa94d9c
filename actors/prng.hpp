// SPDX-License-Identifier: BSD-3-Clause
// Seeded randomness, the same on every machine.
#pragma once

#include <array>
#include <bit>
#include <cstdint>

namespace quorate {

/// A small generator whose sequence depends on the seed alone.
/// Source: D. Blackman, S. Vigna, "Scrambled Linear Pseudorandom Number Generators" (2021), xoshiro256**,
/// seeded by splitmix64.
class prng {
public:
  explicit prng(std::uint64_t seed = 1) {
    for (auto& word : state_) {
      seed += 0x9e3779b97f4a7c15ULL;
      auto z = seed;
      z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ULL;
      z = (z ^ (z >> 27)) * 0x94d049bb133111ebULL;
      word = z ^ (z >> 31);
    }
  }

  using key = std::array<std::uint64_t, 4>;
  using keyed_function = std::uint64_t (*)(const key&, std::uint64_t position);
  /// Takes its numbers from a cryptographic function instead, so that they reveal neither the key nor one another.
  prng(const key& secret, keyed_function draw) : state_(secret), draw_(draw) {}

  [[nodiscard]] std::uint64_t next() {
    if (draw_ != nullptr) [[unlikely]]
      return draw_(state_, drawn_++);
    const auto result = std::rotl(state_[1] * 5, 7) * 9;
    const auto t = state_[1] << 17;
    state_[2] ^= state_[0];
    state_[3] ^= state_[1];
    state_[1] ^= state_[2];
    state_[0] ^= state_[3];
    state_[2] ^= t;
    state_[3] = std::rotl(state_[3], 45);
    return result;
  }

  /// Uniform in [0, bound); 0 where bound is 0.
  [[nodiscard]] std::uint64_t below(std::uint64_t bound) {
    return static_cast<std::uint64_t>((static_cast<unsigned __int128>(next()) * bound) >> 64);
  }

  /// Uniform in [low, high].
  [[nodiscard]] std::uint64_t between(std::uint64_t low, std::uint64_t high) {
    return low + below(high - low + 1);
  }

  /// True in `percent` of 100 cases (fractions allowed).
  [[nodiscard]] bool chance(double percent) {
    return static_cast<double>(next() >> 11) * 0x1.0p-53 * 100.0 < percent;
  }

private:
  key state_{};
  keyed_function draw_ = nullptr;
  std::uint64_t drawn_ = 0;
};

}  // namespace quorate
