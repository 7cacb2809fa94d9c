// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/own_certificate_check.hpp"

#include "actors/wording.hpp"
#include "runtime/base/tls/pem_files.hpp"
#include "runtime/encoding/utc_time.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>

namespace quorate {

namespace {

using own_verification = std::unique_ptr<X509_STORE_CTX, pem::freed_by<X509_STORE_CTX_free>>;
using own_connection = std::unique_ptr<SSL, pem::freed_by<SSL_free>>;

std::time_t unix_time(const ASN1_TIME* time) {
  std::tm parts{};
  return ASN1_TIME_to_tm(time, &parts) == 1 ? ::timegm(&parts) : 0;
}

std::string utc_text(const ASN1_TIME* time) {
  return encoding::format_utc("{:%F %T} UTC",
                              std::chrono::sys_seconds{std::chrono::seconds{unix_time(time)}});
}

std::string quoted_name(const X509_NAME* name) {
  return quoted(pem::common_name(name));
}

/// One verification of a context's own certificate.
class chain_check {
public:
  chain_check(SSL_CTX* context, X509_STORE* trusted, int purpose) {
    STACK_OF(X509)* between = nullptr;
    SSL_CTX_get0_chain_certs(context, &between);
    X509_STORE_CTX_init(state_.get(), trusted, SSL_CTX_get0_certificate(context), between);
    X509_STORE_CTX_set_purpose(state_.get(), purpose);
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(state_.get()),
                                     SSL_CTX_get_security_level(context));
    passed_ = X509_verify_cert(state_.get()) == 1;
    usage_ = purpose == X509_PURPOSE_SSL_SERVER ? "serverAuth" : "clientAuth";
  }

  [[nodiscard]] bool passed() const { return passed_; }

  /// \pre passed()
  [[nodiscard]] std::vector<certificate_expiry> expiries() const {
    auto* chain = X509_STORE_CTX_get0_chain(state_.get());
    const auto length = sk_X509_num(chain);
    std::vector<certificate_expiry> out;
    for (int depth = 0; depth < length; ++depth) {
      const auto* one = sk_X509_value(chain, depth);
      using enum certificate_role;
      out.push_back({depth == 0           ? own
                     : depth + 1 < length ? intermediate
                                          : ca,
                     pem::common_name(X509_get_subject_name(one)), usable_until(one)});
    }
    return out;
  }

  /// \pre !passed()
  [[nodiscard]] std::string explain(const std::string& file, const std::string& ca_file) const {
    const auto error = X509_STORE_CTX_get_error(state_.get());
    const std::string reason = X509_verify_cert_error_string(error);
    const auto* culprit = X509_STORE_CTX_get_current_cert(state_.get());
    if (culprit == nullptr)
      return file + " is not accepted by " + ca_file + ": " + reason;
    const auto name = quoted_name(X509_get_subject_name(culprit));
    const auto issuer = quoted_name(X509_get_issuer_name(culprit));
    const auto subject = X509_STORE_CTX_get_error_depth(state_.get()) == 0
                             ? file
                             : file + " depends on the CA " + name + ", which";
    switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return subject + " expired on " + utc_text(X509_get0_notAfter(culprit)) + ": renew it";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return subject + " is not accepted before " + utc_text(X509_get0_notBefore(culprit)) + " (" + reason +
             "): check the clock";
    case X509_V_ERR_INVALID_PURPOSE:
      return subject + " does not allow " + usage_ +
             ": reissue it with this extended key usage and for signing (" +
             "a node needs both serverAuth and clientAuth, a user needs clientAuth)";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
      return ca_file + " contains the intermediate CA " + name + " but not its issuer " + issuer +
             ": append the certificates up to the root CA";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
      return file + " is not signed by " + ca_file + ": its chain leads to " + issuer +
             "; if that is an intermediate CA, append its certificate to " + file;
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      return file + " is not signed by " + ca_file;
    default:
      return subject + " is not accepted by " + ca_file + ": " + reason;
    }
  }

private:
  /// A CA that was renewed with the same key may be trusted twice. The later certificate then takes over.
  [[nodiscard]] std::time_t usable_until(const X509* certificate) const {
    const auto own_end = unix_time(X509_get0_notAfter(certificate));
    auto end = own_end;
    auto* namesakes = X509_STORE_CTX_get1_certs(state_.get(), X509_get_subject_name(certificate));
    for (int i = 0; i < sk_X509_num(namesakes); ++i) {
      const auto* other = sk_X509_value(namesakes, i);
      if (EVP_PKEY_eq(X509_get0_pubkey(other), X509_get0_pubkey(certificate)) == 1 &&
          unix_time(X509_get0_notBefore(other)) <= own_end)
        end = std::max(end, unix_time(X509_get0_notAfter(other)));
    }
    sk_X509_pop_free(namesakes, X509_free);
    return end;
  }

  own_verification state_{X509_STORE_CTX_new()};
  bool passed_ = false;
  const char* usage_ = "";
};

/// Runs a handshake in memory with the certificate at both ends, which finds keys that TLS 1.3 cannot use.
/// Returns OpenSSL's reason if it fails.
std::optional<std::string> trial_handshake_error(SSL_CTX* context) {
  const own_connection client{SSL_new(context)};
  const own_connection server{SSL_new(context)};
  BIO* client_end = nullptr;
  BIO* server_end = nullptr;
  if (!client || !server || BIO_new_bio_pair(&client_end, 0, &server_end, 0) != 1)
    return "out of memory";
  SSL_set_bio(client.get(), client_end, client_end);
  SSL_set_bio(server.get(), server_end, server_end);
  SSL_set_connect_state(client.get());
  SSL_set_accept_state(server.get());
  SSL_set_verify(server.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  // Each turn moves at most the pair's buffer of 17 KiB, and OpenSSL limits a chain to 100 KiB.
  constexpr int turns_max = 32;
  for (int turn = 0; turn < turns_max; ++turn)
    for (auto* side : {client.get(), server.get()}) {
      ERR_clear_error();
      const auto result = SSL_get_error(side, SSL_do_handshake(side));
      if (result == SSL_ERROR_NONE && side == server.get())
        return std::nullopt;
      if (result != SSL_ERROR_NONE && result != SSL_ERROR_WANT_READ && result != SSL_ERROR_WANT_WRITE) {
        const auto* reason = ERR_reason_error_string(ERR_peek_last_error());
        return reason == nullptr ? "unknown reason" : reason;
      }
    }
  return "the handshake does not finish";
}

}  // namespace

std::variant<std::vector<certificate_expiry>, failure>
check_own_certificate(ssl_ctx_st* context, x509_store_st* trusted, bool is_node, const std::string& file,
                      const std::string& ca_file) {
  const chain_check as_client{context, trusted, X509_PURPOSE_SSL_CLIENT};
  if (!as_client.passed())
    return failure{errc::bad_config, as_client.explain(file, ca_file)};
  if (is_node)
    if (auto failed = check_own_chain(context, trusted, stream_side::accepted, file, ca_file))
      return std::move(*failed);
  if (const auto error = trial_handshake_error(context))
    return failure{errc::bad_config, file + " cannot be used with TLS 1.3 (" + *error +
                                         "): reissue it with a P-256, P-384, Ed25519 or RSA key"};
  return as_client.expiries();
}

status check_own_chain(ssl_ctx_st* context, x509_store_st* trusted, stream_side side, const std::string& file,
                       const std::string& ca_file) {
  const chain_check chain{context, trusted,
                          side == stream_side::accepted ? X509_PURPOSE_SSL_SERVER : X509_PURPOSE_SSL_CLIENT};
  return chain.passed() ? status{} : failure{errc::bad_config, chain.explain(file, ca_file)};
}

certificate_expiry expiry_of(const x509_st* certificate, certificate_role role) {
  return {role, pem::common_name(X509_get_subject_name(certificate)),
          unix_time(X509_get0_notAfter(certificate))};
}

std::optional<certificate_expiry> users_ca_expiry(const std::string& file) {
  std::vector<certificate_expiry> all;
  for (const auto& one : pem::read_all<pem::own_certificate>(file, PEM_read_X509))
    all.push_back(expiry_of(one.get(), certificate_role::users_ca));
  if (all.empty())
    return std::nullopt;
  std::ranges::sort(all, {}, &certificate_expiry::ends);
  const auto next = std::ranges::upper_bound(all, std::time(nullptr), {}, &certificate_expiry::ends);
  return next == all.end() ? all.back() : *next;
}

}  // namespace quorate
