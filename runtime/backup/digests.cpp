// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/backup/digests.hpp"

#include "runtime/base/files/sha256.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/encoding/hex.hpp"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/md5.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <stdexcept>

namespace quorate::backups {

void require_openssl(int result) {
  if (result == 1)
    return;
  const auto* reason = ERR_reason_error_string(ERR_get_error());
  throw std::runtime_error{std::string{"OpenSSL has failed: "} +
                           (reason != nullptr ? reason : "unknown reason")};
}

std::string sha256_hex(std::string_view bytes) {
  return encoding::to_hex(sha256{}.add(bytes).finish());
}

std::string hmac_sha256(std::string_view key, std::string_view message) {
  std::string code(SHA256_DIGEST_LENGTH, '\0');
  const auto* result = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), bytes_in(message),
                            message.size(), writable_bytes_in(code), nullptr);
  require_openssl(result != nullptr ? 1 : 0);
  return code;
}

std::string md5_base64(std::string_view bytes) {
  std::string digest(MD5_DIGEST_LENGTH, '\0');
  if (EVP_Digest(bytes.data(), bytes.size(), writable_bytes_in(digest), nullptr, EVP_md5(), nullptr) == 1)
    return encoding::to_base64(digest);
  ERR_clear_error();
  return {};
}

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  require_openssl(RAND_bytes(writable_bytes_in(bytes), static_cast<int>(count)));
  return bytes;
}

}  // namespace quorate::backups
