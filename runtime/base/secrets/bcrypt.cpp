// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/secrets/bcrypt.hpp"

#include "runtime/base/secrets/passwords.hpp"

#include <crypt.h>

#include <memory>

namespace quorate {

namespace {

std::string crypt_with(const char* setting, const secret_text& password) {
  const auto scratch = std::make_unique<crypt_data>();
  const secret_text terminated{std::string{password.reveal().substr(0, bcrypt_password_bytes_max)} + '\0'};
  const auto* hash = crypt_rn(terminated.reveal().data(), setting, scratch.get(), sizeof(crypt_data));
  return hash == nullptr ? "" : hash;
}

}  // namespace

bool fits_bcrypt(const secret_text& password) {
  return password.reveal().size() <= bcrypt_password_bytes_max && !password.reveal().contains('\0');
}

std::string bcrypt_hash(const secret_text& password, unsigned cost) {
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  const auto* salted = crypt_gensalt_rn("$2b$", cost, nullptr, 0, setting.data(), setting.size());
  return salted == nullptr ? "" : crypt_with(salted, password);
}

bool bcrypt_matches(const std::string& hash, const secret_text& password) {
  return equal_secrets(crypt_with(hash.c_str(), password), hash) && !password.reveal().contains('\0');
}

}  // namespace quorate
