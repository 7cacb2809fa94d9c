// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/certificate_expiry.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <ctime>
#include <memory>

namespace quorate::cli {

std::optional<std::int64_t> earliest_expiry(const std::string& file) {
  const std::unique_ptr<BIO, int (*)(BIO*)> in{BIO_new_file(file.c_str(), "r"), BIO_free};
  std::optional<std::int64_t> earliest;
  while (auto* certificate = in ? PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr) : nullptr) {
    if (std::tm end{}; ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end) == 1)
      earliest = std::min<std::int64_t>(earliest.value_or(INT64_MAX), ::timegm(&end));
    X509_free(certificate);
  }
  ERR_clear_error();
  return earliest;
}

}  // namespace quorate::cli
