// SPDX-License-Identifier: BSD-3-Clause
// Passwords and tokens: how they are made, kept and compared.
#pragma once

#include "runtime/base/secrets/secret_text.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

inline constexpr std::size_t password_bytes_min = 8;
inline constexpr std::size_t password_bytes_max = 1'024;

/// Argon2id with 19 MiB and 2 passes, some 50 ms of a core: not for an event loop. Empty where there is no memory for it.
/// Source: OWASP, "Password Storage Cheat Sheet" (2023); RFC 9106.
[[nodiscard]] std::string hash_password(const secret_text& password);
/// The same with a salt derived from `salt_seed`, so that a retried request yields the same hash. The seed
/// must name the user and the request: salts have to be unique, not secret (RFC 9106, section 3.1).
[[nodiscard]] std::string hash_password(const secret_text& password, std::string_view salt_seed);
/// Takes as long whether it matches or not, and where the hash is empty, too: nobody learns whether there is such a user.
[[nodiscard]] bool password_matches(const std::string& hash, const secret_text& password);

/// A random text that speaks for a user: "qt_<number>_<43 characters>". Its hash needs no protection of its own: nobody can
/// guess 32 random bytes.
struct access_token {
  std::uint64_t number =
      0;  ///< by which it is looked up; from 1 on, below 2^53, as all readers of JSON can have it
  secret_text text;
  std::string hash;  ///< SHA-256, 32 bytes
};
[[nodiscard]] access_token make_token();
/// Nothing where the text is no token.
[[nodiscard]] std::optional<access_token> read_token(std::string_view text);

/// What stands behind it in base64 (RFC 4648, section 4); nothing where that is none.
[[nodiscard]] std::optional<secret_text> decode_secret(std::string_view base64);

/// Compares in a time that does not depend on the bytes.
[[nodiscard]] bool equal_secrets(std::string_view a, std::string_view b);

/// A hash under a key that only this process has, to find secrets again that were seen before.
class secret_hasher {
public:
  secret_hasher();
  [[nodiscard]] std::string operator()(std::string_view secret) const;

private:
  std::array<unsigned char, 32> key_{};
};

}  // namespace quorate
