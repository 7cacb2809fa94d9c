// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/http_client/client_tls.hpp"

#include "runtime/base/sockets/ip_address.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

namespace quorate::http_client {

namespace {

constexpr std::size_t record_bytes_max = std::size_t{16} * 1024;

std::string reason_text(unsigned long code) {
  const auto* text = ERR_reason_error_string(code);
  return text == nullptr ? "unknown reason" : text;
}

void require_loaded(bool loaded, const std::string& problem) {
  const auto code = ERR_peek_error();
  ERR_clear_error();
  if (!loaded)
    throw std::invalid_argument{problem + " (" + reason_text(code) + ")"};
}

bool is_listed_as_revoked(X509_STORE_CTX* check, X509* certificate) {
  auto* lists = X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(certificate));
  auto revoked = false;
  for (int i = 0; i < sk_X509_CRL_num(lists); ++i) {
    X509_REVOKED* entry = nullptr;
    revoked = revoked || X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, i), &entry, certificate) == 1;
  }
  sk_X509_CRL_pop_free(lists, X509_CRL_free);
  return revoked;
}

/// Verifies a server's chain, and then looks for each of its CAs in the revocation lists. OpenSSL's CRL_CHECK_ALL
/// would miss an intermediate that is in the CA file, where a partial chain ends, and all CAs above it.
int verify_with_revoked_cas(X509_STORE_CTX* check, void*) {
  if (X509_verify_cert(check) != 1)
    return 0;
  auto* chain = X509_STORE_CTX_get0_chain(check);
  auto revoked = false;
  for (int depth = 0; depth < sk_X509_num(chain); ++depth)
    revoked = revoked || is_listed_as_revoked(check, sk_X509_value(chain, depth));
  constexpr int depth_max = 16;
  auto* top = sk_X509_value(chain, sk_X509_num(chain) - 1);
  std::unique_ptr<X509, void (*)(X509*)> above{nullptr, X509_free};
  for (int depth = 0; !revoked && depth < depth_max && X509_self_signed(top, 0) != 1; ++depth) {
    X509* issuer = nullptr;
    if (X509_STORE_CTX_get1_issuer(&issuer, check, top) != 1)
      break;
    above.reset(issuer);
    top = issuer;
    revoked = is_listed_as_revoked(check, top);
  }
  if (revoked)
    X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
  return revoked ? 0 : 1;
}

/// OpenSSL writes into memory and this class sends the bytes, because OpenSSL's socket writes raise SIGPIPE.
class openssl_stream final : public explained_stream {
public:
  openssl_stream(SSL_CTX* context, const credentials& files, int descriptor, const std::string& host)
      : ssl_(SSL_new(context), SSL_free), files_(files), socket_(descriptor),
        host_(host.substr(0, host.find_last_not_of('.') + 1)) {
    if (!ssl_)
      throw std::bad_alloc{};
    SSL_set_bio(ssl_.get(), BIO_new_socket(descriptor, BIO_NOCLOSE), BIO_new(BIO_s_mem()));
    SSL_set_connect_state(ssl_.get());
    if (host_name(host_)) {
      // SSL_set_tlsext_host_name, without its C cast. RFC 6066 forbids IP addresses here.
      SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host_.data());
      SSL_set_hostflags(ssl_.get(), X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    }
    // Takes names and IP addresses.
    if (SSL_set1_host(ssl_.get(), host_.c_str()) != 1)
      throw std::invalid_argument{host_ + " is neither an IP address nor a host name"};
  }

  transfer read(char* to, std::size_t size) override {
    ERR_clear_error();
    const auto result =
        result_of(SSL_read(ssl_.get(), to, static_cast<int>(std::min(size, record_bytes_max))));
    received_ = received_ || result.bytes > 0;
    static_cast<void>(flush());
    return result;
  }

  transfer write(std::span<const iovec> pieces) override {
    if (encrypted_ == 0 && !pieces.empty() && pieces.front().iov_len > 0) {
      ERR_clear_error();
      const auto size = std::min(pieces.front().iov_len, record_bytes_max);
      const auto result = result_of(SSL_write(ssl_.get(), pieces.front().iov_base, static_cast<int>(size)));
      if (result.what != transfer::outcome::moved)
        return {transfer::outcome::failed};
      encrypted_ = result.bytes;
    }
    const auto flushed = flush();
    return {flushed, flushed == transfer::outcome::moved ? std::exchange(encrypted_, 0) : 0};
  }

  bool finish() override { return socket_.finish(); }
  void abort() override { socket_.abort(); }
  [[nodiscard]] bool ready() const override { return SSL_is_init_finished(ssl_.get()) == 1; }
  [[nodiscard]] std::string rejection() const override { return rejection_; }

private:
  transfer::outcome flush() {
    std::array<char, record_bytes_max> part;
    for (int n = 0; (n = BIO_read(SSL_get_wbio(ssl_.get()), part.data(), static_cast<int>(part.size()))) > 0;)
      unsent_.append(part.data(), static_cast<std::size_t>(n));
    while (!unsent_.empty()) {
      const iovec piece{unsent_.data(), unsent_.size()};
      const auto sent = socket_.write({&piece, 1});
      if (sent.what != transfer::outcome::moved)
        return sent.what;
      unsent_.erase(0, sent.bytes);
    }
    return transfer::outcome::moved;
  }

  transfer result_of(int returned) {
    if (returned > 0)
      return {transfer::outcome::moved, static_cast<std::size_t>(returned)};
    const auto error = SSL_get_error(ssl_.get(), returned);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
      return {transfer::outcome::would_block};
    if (error == SSL_ERROR_SSL && !received_ && rejection_.empty())
      rejection_ = explain(ERR_peek_error());
    ERR_clear_error();
    return {error == SSL_ERROR_ZERO_RETURN ? transfer::outcome::closed : transfer::outcome::failed};
  }

  [[nodiscard]] std::string explain_verification(long result) const {
    switch (result) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return "the server's certificate or its CA has expired: renew it, or check this machine's clock";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "the server's certificate is not yet valid: check this machine's clock";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return "wrong host name: the server's certificate is not valid for " + host_ +
             "; connect to a host that it lists, or issue one for this host";
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return "the server's certificate is signed by an unknown CA, not by " +
             (files_.ca.empty() ? "one of the system's" : files_.ca) +
             ": specify the cluster's CA, as certs/curl.conf does";
    default:
      return std::string{"the server's certificate is not accepted: "} +
             X509_verify_cert_error_string(result);
    }
  }

  [[nodiscard]] std::string explain(unsigned long code) const {
    if (const auto verified = SSL_get_verify_result(ssl_.get()); verified != X509_V_OK)
      return explain_verification(verified);
    const auto own = "the client certificate " + files_.certificate;
    // With TLS 1.3, the server's verdict on the client certificate arrives after the client's handshake is
    // complete.
    switch (ERR_GET_REASON(code)) {
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      return own + " has expired: renew it with quorate cert renew";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
      return own + " is revoked: ask for a new one";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return own + " is signed by an unknown CA: use one that this cluster's CA has issued";
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return "a client certificate is required: specify cert and key, as certs/curl.conf does";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
    case SSL_R_TLSV1_ALERT_DECRYPT_ERROR:
      return "the server rejects " + own + " (" + reason_text(code) +
             "): check its CA, name, dates and key usage; the node's log has the reason";
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
      return std::string{plain_http_server};
    default:
      return ready() || handshake_was_complete() ? "" : "the TLS handshake failed: " + reason_text(code);
    }
  }

  /// An error puts OpenSSL back into the state "in handshake", but its Finished messages remain.
  [[nodiscard]] bool handshake_was_complete() const {
    char unused = 0;
    return SSL_get_finished(ssl_.get(), &unused, 0) > 0 && SSL_get_peer_finished(ssl_.get(), &unused, 0) > 0;
  }

  std::unique_ptr<SSL, void (*)(SSL*)> ssl_;
  const credentials& files_;
  plain_stream socket_;
  std::string host_;
  std::string unsent_;         ///< ciphertext that the socket has not taken yet
  std::size_t encrypted_ = 0;  ///< the caller's bytes in `unsent_`
  bool received_ = false;
  std::string rejection_;
};

SSL_CTX* new_context() {
  // Only the first use of OpenSSL can choose this. See tls_material::load.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  return SSL_CTX_new(TLS_client_method());
}

}  // namespace

client_tls::client_tls(credentials files) : files_(std::move(files)), context_(new_context(), SSL_CTX_free) {
  auto* context = context_.get();
  require_loaded(context != nullptr, "TLS cannot be initialized");
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_read_ahead(context, 1);
  // HTTP's framing detects truncation, and many servers close without close_notify.
  SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_NO_RENEGOTIATION);
  // Never prompt for a passphrase.
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });
  auto* store = SSL_CTX_get_cert_store(context);
  // The CA file may hold an intermediate CA.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  if (files_.ca.empty())
    SSL_CTX_set_default_verify_paths(context);
  else
    require_loaded(SSL_CTX_load_verify_file(context, files_.ca.c_str()) == 1,
                   files_.ca + " holds no CA certificate in PEM format");
  if (!files_.crl.empty()) {
    require_loaded(X509_load_crl_file(X509_STORE_add_lookup(store, X509_LOOKUP_file()), files_.crl.c_str(),
                                      X509_FILETYPE_PEM) > 0,
                   files_.crl + " holds no revocation list in PEM format");
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
    SSL_CTX_set_cert_verify_callback(context, verify_with_revoked_cas, nullptr);
    // As on the nodes, an outdated list still revokes, and neither it nor a missing list locks anybody out.
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, [](int accepted, X509_STORE_CTX* check) {
      const auto error = X509_STORE_CTX_get_error(check);
      if (error != X509_V_ERR_UNABLE_TO_GET_CRL && error != X509_V_ERR_CRL_HAS_EXPIRED &&
          error != X509_V_ERR_CRL_NOT_YET_VALID)
        return accepted;
      X509_STORE_CTX_set_error(check, X509_V_OK);
      return 1;
    });
  }
  if (files_.certificate.empty())
    return;
  const auto& key = files_.key.empty() ? files_.certificate : files_.key;
  require_loaded(SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) == 1,
                 key + " holds no private key in PEM format without a passphrase");
  require_loaded(SSL_CTX_use_certificate_chain_file(context, files_.certificate.c_str()) == 1,
                 files_.certificate + " holds no certificate in PEM format");
  require_loaded(SSL_CTX_check_private_key(context) == 1, key + " does not belong to " + files_.certificate);
}

std::unique_ptr<explained_stream> client_tls::open(int descriptor, const std::string& host) const {
  return std::make_unique<openssl_stream>(context_.get(), files_, descriptor, host);
}

}  // namespace quorate::http_client
