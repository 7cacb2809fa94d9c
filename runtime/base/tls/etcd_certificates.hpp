// SPDX-License-Identifier: BSD-3-Clause
// Applies `etcd_tls` with OpenSSL. Internal to runtime/base/tls.
#pragma once

#include "runtime/base/tls/etcd_tls.hpp"
#include "runtime/base/tls/pem_files.hpp"

#include <openssl/ssl.h>

namespace quorate {

/// The part of a `tls_material` that differs in etcd mode.
class etcd_certificates {
public:
  /// Loads the files into `context`. Returns one sentence that names the file or setting. \pre `files.etcd` is set
  [[nodiscard]] status load(SSL_CTX* context, const tls_files& files);

  /// See `check_as_own_peer`. \pre `load` has succeeded with the same arguments
  [[nodiscard]] status verify_own(SSL_CTX* context, const tls_files& files, const std::string& host) const;

  /// Call it after the connection's other settings.
  void prepare(SSL* connection, stream_side side) const;
  /// Why a certificate with a valid chain is refused; empty if it is not.
  [[nodiscard]] std::string fault_of(X509* certificate, STACK_OF(X509) * between) const;
  /// `common_name` is the certificate's only one, or empty.
  [[nodiscard]] std::string identity_of(X509* certificate, const std::string& common_name,
                                        stream_side side) const;
  /// etcd's words for the connection that has just failed, which alerts on logs search for. May be empty.
  [[nodiscard]] std::string log_phrase(stream_side side, bool breaks_rule) const;
  [[nodiscard]] bool verifies() const { return asks_for_certificate_; }
  [[nodiscard]] const std::vector<certificate_expiry>& expiries() const { return expiries_; }

private:
  using own_list = std::unique_ptr<X509_CRL, pem::freed_by<X509_CRL_free>>;

  [[nodiscard]] status load_revocations(const std::string& path);

  etcd_tls rules_;
  bool asks_for_certificate_ = false;
  std::unique_ptr<SSL_CTX, pem::freed_by<SSL_CTX_free>>
      for_dialling_;  ///< only holds that certificate and key
  std::vector<own_list> revocations_;
  std::vector<certificate_expiry> expiries_;
};

}  // namespace quorate
