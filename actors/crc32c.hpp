// SPDX-License-Identifier: BSD-3-Clause
// The checksum of our own files and of RocksDB's write-ahead log.
#pragma once

#include <array>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace quorate {

namespace detail {

#if defined(__x86_64__)
/// With the processor's own instruction: twenty times as fast.
[[nodiscard]] __attribute__((target("sse4.2"))) inline std::uint32_t crc32c_fast(std::string_view bytes,
                                                                                 std::uint32_t before) {
  std::uint64_t crc = ~before;
  const auto* at = bytes.data();
  auto left = bytes.size();
  for (; left >= sizeof(std::uint64_t); left -= sizeof(std::uint64_t), at += sizeof(std::uint64_t)) {
    std::uint64_t word = 0;
    std::memcpy(&word, at, sizeof word);
    crc = __builtin_ia32_crc32di(crc, word);
  }
  auto rest = static_cast<std::uint32_t>(crc);
  for (; left > 0; --left, ++at)
    rest = __builtin_ia32_crc32qi(rest, static_cast<unsigned char>(*at));
  return ~rest;
}
#elif defined(__AARCH64EL__)
/// Reads the CRC32 field of the processor's feature register, which Linux allows since 4.11.
[[nodiscard]] inline bool has_crc_instructions() {
  std::uint64_t features = 0;
  asm volatile("mrs %0, ID_AA64ISAR0_EL1" : "=r"(features));
  return (features >> 16 & 0xf) != 0;
}

/// In assembly, because GCC and Clang enable the intrinsics for one function in different ways.
[[nodiscard]] inline std::uint32_t crc32c_fast(std::string_view bytes, std::uint32_t before) {
  auto crc = ~before;
  for (std::uint64_t word = 0; bytes.size() >= sizeof word; bytes.remove_prefix(sizeof word)) {
    std::memcpy(&word, bytes.data(), sizeof word);
    asm volatile(".arch_extension crc\n crc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(word));
  }
  for (const auto byte : bytes)
    asm volatile(".arch_extension crc\n crc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(byte));
  return ~crc;
}
#endif

[[nodiscard]] inline std::uint32_t crc32c_portable(std::string_view bytes, std::uint32_t before) {
  static constexpr auto table = [] {
    std::array<std::uint32_t, 256> rows{};
    for (std::uint32_t i = 0; i < 256; ++i) {
      auto value = i;
      for (int bit = 0; bit < 8; ++bit)
        value = (value >> 1) ^ ((value & 1) != 0 ? 0x82f63b78U : 0U);
      rows[i] = value;
    }
    return rows;
  }();
  auto crc = ~before;
  for (const auto c : bytes)
    crc = (crc >> 8) ^ table[(crc ^ static_cast<std::uint8_t>(c)) & 0xff];
  return ~crc;
}

}  // namespace detail

/// CRC-32C (Castagnoli) of `bytes`; `before` is the checksum of what comes before them.
[[nodiscard]] inline std::uint32_t crc32c(std::string_view bytes, std::uint32_t before = 0) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("sse4.2"))
    return detail::crc32c_fast(bytes, before);
#elif defined(__AARCH64EL__)
  if (static const bool has_crc = detail::has_crc_instructions(); has_crc)
    return detail::crc32c_fast(bytes, before);
#endif
  return detail::crc32c_portable(bytes, before);
}

}  // namespace quorate
