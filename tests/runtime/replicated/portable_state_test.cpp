// SPDX-License-Identifier: BSD-3-Clause
// Values that differ between processors unless the build prevents it. tests/portability/arm.sh runs this file on Arm.
#include "actors/crc32c.hpp"
#include "actors/hash.hpp"
#include "quorate/codec.hpp"

#include <doctest/doctest.h>

#include <limits>

namespace quorate::testing::portable_state_test {

TEST_CASE("a char above 127 is stored as a negative number") {
  const std::vector<char> value{'a', '\xc3', '\xa9'};
  const std::string stored = "\x03\xc2\x01\x79\xad\x01";
  CHECK(encode_value(value) == stored);
  CHECK(decode_value<std::vector<char>>(stored) == value);
}

TEST_CASE("a product is rounded before it is added") {
  const volatile double factor = 1 + 0x1p-30;
  CHECK(factor * factor - 1 == 0x1p-29);
}

TEST_CASE("a computed NaN has one encoding") {
  const volatile double infinity = std::numeric_limits<double>::infinity();
  CHECK(encode_value(infinity * 0) == std::string{"\0\0\0\0\0\0\xf8\x7f", 8});
}

TEST_CASE("the CRC instruction agrees with the table at every length and alignment") {
  CHECK(crc32c("123456789") == 0xe3069283);
  std::string bytes;
  for (std::uint32_t size = 0; size < 70; ++size) {
    for (std::size_t offset = 0; offset < size; ++offset) {
      const auto part = std::string_view{bytes}.substr(offset);
      REQUIRE(crc32c(part, size) == quorate::detail::crc32c_portable(part, size));
    }
    bytes.push_back(static_cast<char>(37 * size + 200));
  }
}

TEST_CASE("keys have fixed shards") {
  std::uint64_t digest = 1;
  for (std::uint32_t shards = 1; shards <= 1000; ++shards)
    digest = quorate::detail::hash_word(digest, jump_hash(digest, shards));
  CHECK(digest == 0x5cb41a741c4bb69dULL);
}

}  // namespace quorate::testing::portable_state_test
