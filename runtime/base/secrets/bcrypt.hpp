// SPDX-License-Identifier: BSD-3-Clause
// Password hashes that etcd can read and write.
#pragma once

#include "runtime/base/secrets/secret_text.hpp"

#include <string>

namespace quorate {

inline constexpr std::size_t bcrypt_password_bytes_max = 72;

[[nodiscard]] inline bool is_bcrypt_hash(std::string_view hash) {
  return hash.starts_with("$2") && hash.size() == 60;
}
/// Whether a hash covers the whole password: it is short enough, and has no zero byte.
[[nodiscard]] bool fits_bcrypt(const secret_text& password);
/// Slow, so not for an event loop. Empty if it fails. \pre `fits_bcrypt`, and `cost` is 4 to 31
[[nodiscard]] std::string bcrypt_hash(const secret_text& password, unsigned cost);
[[nodiscard]] bool bcrypt_matches(const std::string& hash, const secret_text& password);

}  // namespace quorate
