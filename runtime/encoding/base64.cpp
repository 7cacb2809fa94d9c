// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/encoding/base64.hpp"

#include <sodium.h>

#include <algorithm>

namespace quorate::encoding {

std::string to_base64(std::string_view bytes) {
  // The library's lengths include the terminating zero.
  std::string text(sodium_base64_encoded_len(bytes.size(), sodium_base64_VARIANT_ORIGINAL) - 1, '\0');
  sodium_bin2base64(text.data(), text.size() + 1, reinterpret_cast<const unsigned char*>(bytes.data()),
                    bytes.size(), sodium_base64_VARIANT_ORIGINAL);
  return text;
}

std::optional<std::string> from_base64(std::string_view text) {
  // libsodium 1.0.18 reads every byte above 127 as a slash.
  if (std::ranges::any_of(text, [](unsigned char byte) { return byte > 127; }))
    return std::nullopt;
  std::string bytes(text.size() / 4 * 3, '\0');
  std::size_t size = 0;
  if (sodium_base642bin(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size(), text.data(),
                        text.size(), nullptr, &size, nullptr, sodium_base64_VARIANT_ORIGINAL) != 0)
    return std::nullopt;
  bytes.resize(size);
  return bytes;
}

}  // namespace quorate::encoding
