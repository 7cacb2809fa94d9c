// SPDX-License-Identifier: BSD-3-Clause
#include "actors/prng.hpp"
#include "runtime/encoding/utf8.hpp"
#include "runtime/encoding/varint.hpp"

#include <doctest/doctest.h>
#include <google/protobuf/io/coded_stream.h>
#include <nlohmann/json.hpp>

#include <array>

namespace quorate::testing::varint_and_utf8_test {

TEST_CASE("a varint has Protobuf's bytes, and is refused if it is cut short or too long") {
  for (unsigned bits = 0; bits < 64; ++bits) {
    for (const auto value : {(std::uint64_t{1} << bits) - 1, std::uint64_t{1} << bits, UINT64_MAX >> bits}) {
      std::array<std::uint8_t, encoding::varint_bytes_max> expected{};
      auto* const end = google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(value, expected.data());
      std::string bytes;
      encoding::append_varint(bytes, value);
      REQUIRE(bytes == std::string(expected.data(), end));
      REQUIRE(bytes.size() == encoding::varint_size(value));

      const auto followed = bytes + "x";
      std::string_view rest = followed;
      std::uint64_t read = 0;
      REQUIRE(encoding::take_varint(rest, read));
      CHECK(read == value);
      CHECK(rest == "x");
      rest = std::string_view{bytes}.substr(0, bytes.size() - 1);
      CHECK_FALSE(encoding::take_varint(rest, read));
      rest = followed;
      CHECK_FALSE(encoding::take_varint(rest, read, static_cast<unsigned>(bytes.size()) - 1));
    }
  }
}

TEST_CASE("UTF-8 is valid exactly if a JSON parser accepts it") {
  constexpr std::array<unsigned char, 20> boundaries{'a',  0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0,
                                                     0xbf, 0xc0, 0xc1, 0xc2, 0xdf, 0xe0, 0xed,
                                                     0xef, 0xf0, 0xf3, 0xf4, 0xf5, 0xff};
  prng random{1};
  std::size_t long_characters = 0;
  for (auto round = 0; round < 20'000; ++round) {
    std::string text(1 + random.below(4), '\0');
    for (auto& c : text)
      c = static_cast<char>(boundaries.at(random.below(boundaries.size())));
    REQUIRE(encoding::is_well_formed_utf8(text) == nlohmann::json::accept('"' + text + '"'));
    long_characters += encoding::first_character(text).bytes == 4 ? 1 : 0;
  }
  CHECK(long_characters > 0);
}

}  // namespace quorate::testing::varint_and_utf8_test
