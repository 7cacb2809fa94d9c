// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/encoding/base64.hpp"
#include "runtime/encoding/hex.hpp"

#include <doctest/doctest.h>

#include <utility>

namespace quorate::encoding::encoding_test {

TEST_CASE("base64 matches the test vectors of RFC 4648") {
  for (const auto& [bytes, text] : {std::pair{"", ""},
                                    {"f", "Zg=="},
                                    {"fo", "Zm8="},
                                    {"foo", "Zm9v"},
                                    {"foob", "Zm9vYg=="},
                                    {"fooba", "Zm9vYmE="},
                                    {"foobar", "Zm9vYmFy"},
                                    {"\xfb\xff\xfe", "+//+"}}) {
    CHECK(to_base64(bytes) == text);
    CHECK(from_base64(text) == bytes);
  }
}

TEST_CASE("every byte survives base64 and hex") {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte) {
    bytes += static_cast<char>(byte);
    CHECK(from_base64(to_base64(bytes)) == bytes);
    CHECK(from_hex(to_hex(bytes)) == bytes);
  }
  CHECK(to_hex("\x01\xab") == "01ab");
  CHECK(from_hex("01AB") == "\x01\xab");
}

TEST_CASE("malformed base64 and hex are refused") {
  for (const auto* text : {"Zg", "Zg=", "Z===", "====", "Zg==Zg==", "Zm9\n", "Zm-_", "Zm9\xff", "Zh=="})
    CHECK(!from_base64(text));
  for (const auto* text : {"a", "0g", "g0", "-1", "+1", " 1", "0x"})
    CHECK(!from_hex(text));
}

}  // namespace quorate::encoding::encoding_test
