// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/etcd_certificates.hpp"

#include "actors/access.hpp"
#include "actors/user_name.hpp"
#include "actors/wording.hpp"
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/base/sockets/service_url.hpp"
#include "runtime/base/tls/own_certificate_check.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <tuple>

namespace quorate {

namespace {

/// A peer's principal is `node_prefix` and its hosts, with commas. No host is spelt like this.
constexpr std::string_view any_peer_host = "*";

using own_ssl_context = std::unique_ptr<SSL_CTX, pem::freed_by<SSL_CTX_free>>;

failure unusable(const std::string& what) {
  const auto* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return {errc::bad_config, what + (reason == nullptr ? "" : std::string{": "} + reason)};
}

status use_key_pair(SSL_CTX* context, const std::string& certificate, const std::string& key) {
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });
  if (SSL_CTX_use_certificate_chain_file(context, certificate.c_str()) != 1)
    return unusable(certificate + " holds no usable certificate");
  if (SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context) != 1)
    return unusable(key + " is not the unencrypted key of " + certificate);
  return std::nullopt;
}

status use_cipher_suites(SSL_CTX* context, const std::vector<std::string>& names) {
  std::string up_to_tls_1_2;
  for (const auto& name : names) {
    // Go also knows these without their hash.
    const auto standard = name.ends_with("_POLY1305") ? name + "_SHA256" : name;
    const std::string_view own = OPENSSL_cipher_name(standard.c_str());
    // OpenSSL may be built without these, and then never chooses them.
    const auto is_obsolete = name.contains("_3DES_") || name.contains("_RC4_");
    if (own == "(NONE)" && !is_obsolete)
      return failure{errc::bad_config, "--cipher-suites: " + quoted(name) + " is not a known cipher suite"};
    // As in etcd, the suites of TLS 1.3 cannot be restricted.
    if (!is_obsolete && !own.starts_with("TLS_"))
      up_to_tls_1_2.append(own).append(":");
  }
  if (!names.empty() && up_to_tls_1_2.empty())
    SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  else if (!names.empty() && SSL_CTX_set_cipher_list(context, (up_to_tls_1_2 + "!aNULL:!eNULL").c_str()) != 1)
    return unusable("--cipher-suites cannot be used");
  return std::nullopt;
}

std::string peer_principal_of(X509* certificate) {
  std::string hosts;
  for (const auto& given : pem::request_of(certificate).hosts) {
    const std::string wildcard = given.starts_with("*.") ? "*." : "";
    const auto address = ip_address(given);
    if (const auto host = address ? address : host_name(given.substr(wildcard.size())))
      hosts.append(hosts.empty() ? "" : ",").append(wildcard).append(*host);
  }
  return std::string{node_prefix} + hosts;
}

}  // namespace

bool is_peer_for_host(std::string_view principal, const std::string& host) {
  const auto name = host.substr(0, host.size() - (host.ends_with('.') ? 1 : 0));
  const auto dot = name.find('.');
  const auto wildcard = dot == std::string::npos || ip_address(name) ? name : "*" + name.substr(dot);
  return principal.starts_with(node_prefix) &&
         std::ranges::any_of(
             comma_separated(principal.substr(node_prefix.size())),
             [&](const std::string& one) { return one == any_peer_host || one == name || one == wildcard; });
}

status check_cipher_suites(const etcd_tls& rules) {
  const own_ssl_context context{SSL_CTX_new(TLS_method())};
  return context ? use_cipher_suites(context.get(), rules.cipher_suites) : unusable("TLS cannot be used");
}

status check_as_own_peer(const tls_files& files, const std::string& host) {
  const own_ssl_context context{SSL_CTX_new(TLS_method())};
  etcd_certificates loaded;
  const auto failed = context ? loaded.load(context.get(), files) : unusable("TLS cannot be used");
  return failed ? failed : loaded.verify_own(context.get(), files, host);
}

status check_as_server(const tls_files& files) {
  const own_ssl_context context{SSL_CTX_new(TLS_method())};
  if (auto failed = context ? use_key_pair(context.get(), files.certificate, files.key)
                            : unusable("TLS cannot be used"))
    return failed;
  // The clients' CAs are unknown, so the file's last certificate stands for them. If that is not an issuer, the first does.
  auto* trusted = SSL_CTX_get_cert_store(context.get());
  X509_STORE_set_flags(trusted, X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_add_cert(trusted, SSL_CTX_get0_certificate(context.get()));
  STACK_OF(X509)* between = nullptr;
  SSL_CTX_get0_chain_certs(context.get(), &between);
  if (const auto count = sk_X509_num(between); count > 0)
    X509_STORE_add_cert(trusted, sk_X509_value(between, count - 1));
  return check_own_chain(context.get(), trusted, stream_side::accepted, files.certificate, "clients");
}

status etcd_certificates::load(SSL_CTX* context, const tls_files& files) {
  rules_ = *files.etcd;
  asks_for_certificate_ =
      !rules_.self_signed && (rules_.is_for_peers || rules_.names_users || !files.ca.empty());
  ERR_clear_error();
  SSL_CTX_set_min_proto_version(context, rules_.allows_tls_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(context, rules_.allows_tls_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION);
  // Go trusts every certificate in the file, also an intermediate without its root.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
  if (files.ca.empty() && asks_for_certificate_)
    SSL_CTX_set_default_verify_paths(context);
  else if (!files.ca.empty() && SSL_CTX_load_verify_file(context, files.ca.c_str()) != 1)
    return unusable(files.ca + " holds no certificates");
  auto failed = use_cipher_suites(context, rules_.cipher_suites);
  if (!failed)
    failed = use_key_pair(context, files.certificate, files.key);
  if (!failed && !rules_.dial_certificate.empty()) {
    for_dialling_.reset(SSL_CTX_new(TLS_method()));
    failed = for_dialling_ ? use_key_pair(for_dialling_.get(), rules_.dial_certificate, rules_.dial_key)
                           : unusable("TLS cannot be used");
  }
  if (!failed && !files.crl.empty())
    failed = load_revocations(files.crl);
  if (failed)
    return failed;
  // With a self-signed certificate neither side verifies anything, so no date matters.
  if (!rules_.self_signed)
    expiries_ = {expiry_of(SSL_CTX_get0_certificate(context), certificate_role::own)};
  if (auto authority = rules_.self_signed ? std::nullopt : users_ca_expiry(files.ca)) {
    authority->role = rules_.is_for_peers ? certificate_role::ca : certificate_role::users_ca;
    expiries_.push_back(std::move(*authority));
  }
  ERR_clear_error();
  return std::nullopt;
}

status etcd_certificates::verify_own(SSL_CTX* context, const tls_files& files,
                                     const std::string& host) const {
  const std::array shown{std::tuple{stream_side::accepted, context, files.certificate},
                         for_dialling_
                             ? std::tuple{stream_side::dialled, for_dialling_.get(), rules_.dial_certificate}
                             : std::tuple{stream_side::dialled, context, files.certificate}};
  // Hosts come first, because a member with other CAs requires them too.
  for (const auto& [side, holder, file] : shown) {
    const auto other_side = side == stream_side::dialled ? stream_side::accepted : stream_side::dialled;
    if (!host.empty() &&
        !is_peer_for_host(identity_of(SSL_CTX_get0_certificate(holder), {}, other_side), host))
      return failure{errc::bad_config, std::string{file}
                                           .append(": it lacks the advertised host ")
                                           .append(host)
                                           .append("; issue a certificate that has it")};
  }
  auto* trusted = SSL_CTX_get_cert_store(context);
  const auto authority = files.ca.empty() ? "the system's CAs" : files.ca;
  for (const auto& [side, holder, file] : shown) {
    if (auto failed = check_own_chain(holder, trusted, side, file, authority))
      return failed;
    STACK_OF(X509)* between = nullptr;
    SSL_CTX_get0_chain_certs(holder, &between);
    if (const auto fault = fault_of(SSL_CTX_get0_certificate(holder), between); !fault.empty())
      return failure{errc::bad_config, std::string{file}.append(": ").append(fault)};
  }
  return std::nullopt;
}

status etcd_certificates::load_revocations(const std::string& path) {
  revocations_ = pem::read_all<own_list>(path, PEM_read_X509_CRL);
  if (const pem::own_file file{std::fopen(path.c_str(), "re")}; file && revocations_.empty())
    if (own_list binary{d2i_X509_CRL_fp(file.get(), nullptr)})
      revocations_.push_back(std::move(binary));
  return revocations_.empty() ? status{unusable(path + " contains no certificate revocation list")}
                              : status{};
}

void etcd_certificates::prepare(SSL* connection, stream_side side) const {
  SSL_set_verify(connection,
                 asks_for_certificate_ ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : SSL_VERIFY_NONE,
                 nullptr);
  if (side == stream_side::accepted || !for_dialling_)
    return;
  STACK_OF(X509)* between = nullptr;
  SSL_CTX_get0_chain_certs(for_dialling_.get(), &between);
  SSL_certs_clear(connection);
  SSL_use_cert_and_key(connection, SSL_CTX_get0_certificate(for_dialling_.get()),
                       SSL_CTX_get0_privatekey(for_dialling_.get()), between, 1);
}

std::string etcd_certificates::fault_of(X509* certificate, STACK_OF(X509) * between) const {
  // As in etcd, only the serial number is compared, and the list's issuer is not checked.
  for (int i = -1; i < std::max(sk_X509_num(between), 0); ++i)
    for (const auto& list : revocations_)
      if (X509_REVOKED* entry = nullptr;
          X509_CRL_get0_by_serial(list.get(), &entry,
                                  X509_get0_serialNumber(i < 0 ? certificate : sk_X509_value(between, i))) ==
          1)
        return "certificate revoked";
  const auto name = pem::common_name(X509_get_subject_name(certificate));
  if (!rules_.allowed_names.empty() && std::ranges::count(rules_.allowed_names, name) == 0)
    return "its common name " + quoted(name) + " is not allowed";
  const auto is_for = [certificate](const std::string& host) {
    return X509_check_ip_asc(certificate, host.c_str(), 0) == 1 ||
           X509_check_host(certificate, host.data(), host.size(),
                           X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS,
                           nullptr) == 1;
  };
  return rules_.allowed_hosts.empty() || std::ranges::any_of(rules_.allowed_hosts, is_for)
             ? ""
             : "it is not for an allowed host name";
}

std::string etcd_certificates::log_phrase(stream_side side, bool breaks_rule) const {
  const auto is_alert = ERR_GET_REASON(ERR_peek_last_error()) == SSL_R_SSLV3_ALERT_BAD_CERTIFICATE;
  const std::string cause = breaks_rule ? "; client certificate authentication failed"
                            : is_alert  ? "; remote error: tls: bad certificate"
                                        : "";
  const std::string port = rules_.is_for_peers ? "peer" : "client";
  return side == stream_side::dialled ? cause : "; rejected connection on " + port + " endpoint" + cause;
}

std::string etcd_certificates::identity_of(X509* certificate, const std::string& common_name,
                                           stream_side side) const {
  // A client's certificate has no host either, and may come from the same CA.
  const auto is_like_own = [&] {
    return pem::request_of(certificate).hosts.empty() && for_dialling_ &&
           pem::request_of(SSL_CTX_get0_certificate(for_dialling_.get())).hosts.empty();
  };
  if (rules_.is_for_peers)
    return side == stream_side::accepted && (rules_.accepts_any_host || is_like_own())
               ? std::string{node_prefix}.append(any_peer_host)
               : peer_principal_of(certificate);
  const auto names_user = rules_.names_users && is_user_name(common_name);
  return names_user ? std::string{user_prefix} + common_name : std::string{unnamed_certificate};
}

}  // namespace quorate
