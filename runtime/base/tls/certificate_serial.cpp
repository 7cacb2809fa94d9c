// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/certificate_serial.hpp"

#include "actors/bytes.hpp"
#include "runtime/base/tls/pem_files.hpp"
#include "runtime/encoding/hex.hpp"

#include <openssl/rand.h>

#include <array>
#include <chrono>
#include <ctime>
#include <format>

namespace quorate {

namespace {

/// Fills the highest byte of the time, so that the number is positive and has its full length.
constexpr std::uint64_t serial_time_tag = std::uint64_t{1} << 56;

std::string_view bytes_of_serial(const ASN1_INTEGER* serial) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(serial)),
          static_cast<std::size_t>(ASN1_STRING_length(serial))};
}

std::string certificate_id(const X509_NAME* issuer, const ASN1_INTEGER* serial) {
  return std::format("{:08x}:{}", X509_NAME_hash_ex(issuer, nullptr, nullptr, nullptr),
                     encoding::to_hex(bytes_of_serial(serial)));
}

}  // namespace

void draw_serial(x509_st* certificate) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  std::array<unsigned char, 12> random{};
  RAND_bytes(random.data(), static_cast<int>(random.size()));
  std::string serial;
  put_big(serial, serial_time_tag | static_cast<std::uint64_t>(now / std::chrono::milliseconds{1}));
  serial.append(random.begin(), random.end());
  ASN1_STRING_set(X509_get_serialNumber(certificate), serial.data(), static_cast<int>(serial.size()));
}

certificate_facts facts_of_certificate(const x509_st* certificate) {
  constexpr std::uint64_t backdated_ms_max = 600'000;
  std::tm begins{};
  ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &begins);
  const auto valid_from_ms = 1'000 * static_cast<std::uint64_t>(std::max<std::time_t>(::timegm(&begins), 0));
  const auto* serial = X509_get0_serialNumber(certificate);
  const auto stated_ms = byte_reader{bytes_of_serial(serial)}.big<std::uint64_t>() ^ serial_time_tag;
  const auto states_time = stated_ms >= valid_from_ms && stated_ms - valid_from_ms <= backdated_ms_max;
  return {states_time ? stated_ms : valid_from_ms, certificate_id(X509_get_issuer_name(certificate), serial)};
}

std::set<std::string, std::less<>> revoked_certificate_ids(const std::string& crl_file) {
  using own_list = std::unique_ptr<X509_CRL, pem::freed_by<X509_CRL_free>>;
  std::set<std::string, std::less<>> ids;
  for (const auto& list : pem::read_all<own_list>(crl_file, PEM_read_X509_CRL)) {
    const auto* entries = X509_CRL_get_REVOKED(list.get());
    for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i)
      ids.insert(certificate_id(X509_CRL_get_issuer(list.get()),
                                X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i))));
  }
  return ids;
}

}  // namespace quorate
