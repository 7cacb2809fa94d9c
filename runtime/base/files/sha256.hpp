// SPDX-License-Identifier: BSD-3-Clause
// SHA-256 of data that comes in pieces.
#pragma once

#include "actors/ensure.hpp"

#include <openssl/evp.h>

#include <memory>
#include <string>
#include <string_view>

namespace quorate {

class sha256 {
public:
  static constexpr std::size_t bytes = 32;

  sha256() { check(state_ ? EVP_DigestInit_ex(state_.get(), EVP_sha256(), nullptr) : 0); }

  sha256& add(std::string_view piece) {
    check(EVP_DigestUpdate(state_.get(), piece.data(), piece.size()));
    return *this;
  }
  /// Call it once.
  [[nodiscard]] std::string finish() {
    std::string sum(bytes, '\0');
    check(EVP_DigestFinal_ex(state_.get(), reinterpret_cast<unsigned char*>(sum.data()), nullptr));
    return sum;
  }

private:
  static void check(int result) { ENSURE(result == 1, "OpenSSL cannot compute a SHA-256"); }

  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> state_{EVP_MD_CTX_new(), &EVP_MD_CTX_free};
};

}  // namespace quorate
