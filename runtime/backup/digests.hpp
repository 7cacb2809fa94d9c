// SPDX-License-Identifier: BSD-3-Clause
// The hashes and random bytes that backups need, from OpenSSL.
#pragma once

#include <string>
#include <string_view>

namespace quorate::backups {

/// Throws std::runtime_error unless an OpenSSL function has returned 1.
void require_openssl(int result);

[[nodiscard]] inline const unsigned char* bytes_in(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
[[nodiscard]] inline unsigned char* writable_bytes_in(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

[[nodiscard]] std::string sha256_hex(std::string_view bytes);
[[nodiscard]] std::string hmac_sha256(std::string_view key, std::string_view message);
/// Empty if OpenSSL's configuration forbids MD5.
[[nodiscard]] std::string md5_base64(std::string_view bytes);
[[nodiscard]] std::string random_bytes(std::size_t count);

}  // namespace quorate::backups
