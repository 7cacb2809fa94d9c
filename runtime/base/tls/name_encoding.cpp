// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/name_encoding.hpp"

#include "runtime/base/sockets/url.hpp"
#include "runtime/encoding/hex.hpp"

#include <openssl/sha.h>

#include <array>
#include <charconv>

namespace quorate {

namespace {

std::string encoded_except(std::string_view name, std::string_view kept) {
  std::string out;
  for (const auto& c : name)
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || kept.contains(c))
      out += c;
    else
      out += "%" + encoding::to_hex({&c, 1});
  return out;
}

}  // namespace

std::string uri_segment_of(std::string_view name) {
  return encoded_except(name, "-._@");
}

std::optional<std::string> name_in_uri_segment(std::string_view segment) {
  return percent_decoded(segment, false);
}

std::string file_stem_of(std::string_view name) {
  constexpr std::size_t stem_bytes_max = 200;
  constexpr std::size_t digest_bytes = 8;
  const auto dots_mislead = name.starts_with('.') || name.starts_with("ca.") || name.ends_with(".renewed");
  auto stem = encoded_except(name, dots_mislead ? "-_@" : "-._@");
  if (stem.size() <= stem_bytes_max)
    return stem;
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(name.data()), name.size(), digest.data());
  stem.resize(stem_bytes_max - 1 - 2 * digest_bytes);
  return stem + "~" + encoding::to_hex({reinterpret_cast<const char*>(digest.data()), digest_bytes});
}

}  // namespace quorate
