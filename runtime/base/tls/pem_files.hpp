// SPDX-License-Identifier: BSD-3-Clause
// Owning pointers to OpenSSL objects, and their PEM files. Internal to runtime/base/tls.
#pragma once

#include "actors/errors.hpp"
#include "runtime/base/tls/certificates.hpp"

#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <sys/types.h>

#include <cstdio>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace quorate::pem {

inline constexpr std::chrono::hours authority_valid{24 * 365 * 10};
/// Appended to a CA's path, it names the previous CA during a rotation.
inline constexpr std::string_view earlier = ".old";

template <auto Free>
struct freed_by {
  template <class T>
  void operator()(T* object) const {
    static_cast<void>(Free(object));
  }
};
using own_key = std::unique_ptr<EVP_PKEY, freed_by<EVP_PKEY_free>>;
using own_certificate = std::unique_ptr<X509, freed_by<X509_free>>;
using own_file = std::unique_ptr<std::FILE, freed_by<std::fclose>>;

[[nodiscard]] failure unwritten(const std::string& file);
[[nodiscard]] failure no_certificate(const std::string& path);

/// Replaces a file atomically with what `write` produces. `write` returns whether it succeeded.
[[nodiscard]] status replace_file(const std::string& path, mode_t mode,
                                  const std::function<bool(std::FILE*)>& write);

/// Returns the objects in a file up to the first unreadable one. `read` is one of the PEM_read functions.
template <class Own, class Read>
[[nodiscard]] std::vector<Own> read_all(const std::string& path, Read read) {
  std::vector<Own> out;
  const own_file file{std::fopen(path.c_str(), "re")};
  while (file) {
    Own one{read(file.get(), nullptr, nullptr, nullptr)};
    if (!one)
      break;
    out.push_back(std::move(one));
  }
  return out;
}

/// Returns the first certificate in a file, or null.
[[nodiscard]] own_certificate read_certificate(const std::string& path);

/// The first certificate of a CA file, and its key.
struct signer {
  own_certificate certificate;
  own_key key;
};

/// Reads `ca`.pem and `ca`.key, and checks that they belong together.
[[nodiscard]] std::variant<signer, failure> read_signer(const std::string& ca);

/// False also if either is null.
[[nodiscard]] bool is_signed_by(X509* certificate, X509* issuer);

/// Returns the identity and the hosts among a certificate's alternative names.
[[nodiscard]] certificate_request request_of(X509* certificate);

/// Returns the common name in `name`; empty if there is none.
[[nodiscard]] std::string common_name(const X509_NAME* name);

}  // namespace quorate::pem
