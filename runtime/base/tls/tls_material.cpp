// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/tls/tls_material.hpp"

#include "actors/access.hpp"
#include "actors/user_name.hpp"
#include "runtime/base/tls/certificate_serial.hpp"
#include "runtime/base/tls/etcd_certificates.hpp"
#include "runtime/base/tls/name_encoding.hpp"
#include "runtime/base/tls/own_certificate_check.hpp"
#include "runtime/base/tls/pem_files.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <limits>
#include <string_view>

namespace quorate {

namespace {

constexpr std::string_view scheme = "spiffe://";
constexpr std::string_view built_in_admin = "user/admin";
/// For TLS 1.2: forward secrecy and authenticated encryption, as TLS 1.3 has them.
constexpr const char* tls_1_2_ciphers = "ECDHE+AESGCM:ECDHE+CHACHA20";

/// OpenSSL's own words for what went wrong last.
std::string last_error() {
  const auto code = ERR_peek_last_error();
  ERR_clear_error();
  const auto* words = code == 0 ? nullptr : ERR_reason_error_string(code);
  return words == nullptr ? "unknown TLS error" : words;
}

failure bad(const std::string& what) {
  return {errc::bad_config, what};
}

status check_key_file(const std::string& path) {
  struct stat about = {};
  if (::stat(path.c_str(), &about) != 0)
    return bad(path + " cannot be read: " + std::strerror(errno));
  // A group may have it where nobody but the administrator decides who is in it.
  const auto group = (about.st_mode & S_IRWXG) != 0 && about.st_uid != 0;
  if ((about.st_mode & S_IRWXO) == 0 && !group)
    return std::nullopt;
  char mode[8];
  std::snprintf(mode, sizeof mode, "%04o", static_cast<unsigned>(about.st_mode & 07777));
  return bad(path + " can be read by others (mode " + mode + "): chmod 600");
}

/// A list of revocations that is missing or old is no reason to keep everybody out: an outage by calendar is worse.
int judge_revocations(int good, X509_STORE_CTX* asked) {
  const auto why = X509_STORE_CTX_get_error(asked);
  if (good == 0 && (why == X509_V_ERR_UNABLE_TO_GET_CRL || why == X509_V_ERR_CRL_HAS_EXPIRED ||
                    why == X509_V_ERR_CRL_NOT_YET_VALID)) {
    X509_STORE_CTX_set_error(asked, X509_V_OK);
    return 1;
  }
  return good;
}

status add_revocations(X509_STORE* store, const std::string& path) {
  auto* lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
  if (lookup == nullptr || X509_load_crl_file(lookup, path.c_str(), X509_FILETYPE_PEM) < 1)
    return bad(path + " contains no certificate revocation list: " + last_error());
  X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
  X509_STORE_set_verify_cb(store, judge_revocations);
  return std::nullopt;
}

status add_authority(X509_STORE* store, const std::string& path) {
  if (X509_STORE_load_locations(store, path.c_str(), nullptr) != 1)
    return bad(path + " holds no certificates: " + last_error());
  return std::nullopt;
}

/// Clients may name what they want to speak: it is this, or nothing.
int choose_http(SSL* connection, const unsigned char** out, unsigned char* size, const unsigned char* offered,
                unsigned offered_size, void*) {
  const std::string_view http =
      SSL_get_app_data(connection) == nullptr ? "\x08http/1.1" : "\x02h2\x08http/1.1";
  unsigned char* chosen = nullptr;
  if (SSL_select_next_proto(&chosen, size, reinterpret_cast<const unsigned char*>(http.data()),
                            static_cast<unsigned>(http.size()), offered,
                            offered_size) != OPENSSL_NPN_NEGOTIATED)
    return SSL_TLSEXT_ERR_NOACK;
  *out = chosen;
  return SSL_TLSEXT_ERR_OK;
}

std::string text_of_asn1(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)),
          static_cast<std::size_t>(ASN1_STRING_length(text))};
}

/// Returns the URIs among a certificate's alternative names.
std::vector<std::string> uris_of(X509* certificate) {
  auto* names =
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::vector<std::string> out;
  for (int i = 0; i < sk_GENERAL_NAME_num(names); ++i)
    if (const auto* name = sk_GENERAL_NAME_value(names, i); name->type == GEN_URI)
      out.push_back(text_of_asn1(name->d.uniformResourceIdentifier));
  GENERAL_NAMES_free(names);
  return out;
}

bool has_spiffe_uri(X509* certificate) {
  return std::ranges::any_of(uris_of(certificate),
                             [](const std::string& uri) { return uri.starts_with(scheme); });
}

/// Returns the subject's common name; empty unless it has exactly one.
std::string only_common_name(X509* certificate) {
  const auto* subject = X509_get_subject_name(certificate);
  const auto first = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (first < 0 || X509_NAME_get_index_by_NID(subject, NID_commonName, first) >= 0)
    return {};
  unsigned char* text = nullptr;
  const auto size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, first)));
  if (size < 0)
    return {};
  std::string name{reinterpret_cast<const char*>(text), static_cast<std::size_t>(size)};
  OPENSSL_free(text);
  return name;
}

int peer_check_index() {
  static const auto index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

int verify_peer(X509_STORE_CTX* asked, void*) {
  if (X509_verify_cert(asked) != 1)
    return 0;
  const auto* connection =
      static_cast<const SSL*>(X509_STORE_CTX_get_ex_data(asked, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const auto* check = static_cast<const peer_check*>(SSL_get_ex_data(connection, peer_check_index()));
  if (check == nullptr || (*check)(X509_STORE_CTX_get0_cert(asked), X509_STORE_CTX_get0_untrusted(asked)))
    return 1;
  X509_STORE_CTX_set_error(asked, X509_V_ERR_CERT_REJECTED);
  return 0;
}

/// Returns why the certificate is not valid for `trusted`, or an empty string. No CA in its chain may have one of
/// the `barred` keys.
std::string chain_fault_of(X509_STORE* trusted, X509* certificate, STACK_OF(X509) * between, bool ignore_time,
                           const std::vector<std::shared_ptr<EVP_PKEY>>& barred = {}) {
  const std::unique_ptr<X509_STORE_CTX, pem::freed_by<X509_STORE_CTX_free>> asked{X509_STORE_CTX_new()};
  if (!asked || X509_STORE_CTX_init(asked.get(), trusted, certificate, between) != 1)
    return "out of memory";
  if (ignore_time)
    X509_STORE_CTX_set_flags(asked.get(), X509_V_FLAG_NO_CHECK_TIME);
  // A failure here must not be taken for one of the connection.
  ERR_set_mark();
  std::string fault;
  if (X509_verify_cert(asked.get()) != 1)
    fault = X509_verify_cert_error_string(X509_STORE_CTX_get_error(asked.get()));
  auto* chain = X509_STORE_CTX_get0_chain(asked.get());
  for (int depth = 0; fault.empty() && depth < sk_X509_num(chain); ++depth)
    for (const auto& key : barred)
      if (EVP_PKEY_eq(key.get(), X509_get0_pubkey(sk_X509_value(chain, depth))) == 1)
        fault = "it is signed by the user CA";
  ERR_pop_to_mark();
  return fault;
}

}  // namespace

void check_peer_with(ssl_st* connection, peer_check* check) {
  SSL_set_ex_data(connection, peer_check_index(), check);
}

void allow_http2(ssl_st* connection) {
  SSL_set_app_data(connection, connection);
}

tls_material::tls_material(std::string cluster)
    : context_(SSL_CTX_new(TLS_method())), cluster_(std::move(cluster)) {}

tls_material::~tls_material() {
  SSL_CTX_free(context_);
  X509_STORE_free(nodes_);
  X509_STORE_free(users_);
}

tls_material::result tls_material::load(const tls_files& files, const std::string& cluster) {
  // A client that a global holds still uses OpenSSL after the exit handlers have run.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  const std::shared_ptr<tls_material> out{new tls_material{cluster}};
  auto* context = out->context_;
  if (context == nullptr)
    return bad("TLS cannot be used: " + last_error());
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  SSL_CTX_set_cipher_list(context, tls_1_2_ciphers);
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
  SSL_CTX_set_cert_verify_callback(context, verify_peer, nullptr);
  // No session is taken up again: that would skip the certificates.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_alpn_select_cb(context, choose_http, nullptr);
  if (auto wrong = check_key_file(files.token.empty() ? files.key : files.token);
      wrong && !files.read_token && !files.etcd)
    return std::move(*wrong);
  const auto crl = files.revocations();
  for (const auto& path : {files.ca, files.users_ca, crl, files.certificate, files.key})
    if (!path.empty() && ::access(path.c_str(), R_OK) != 0)
      return bad(path + " cannot be read: " + std::strerror(errno));
  out->revoked_ = revoked_certificate_ids(crl);
  ERR_clear_error();
  if (files.etcd) {
    out->etcd_ = std::make_shared<etcd_certificates>();
    if (auto wrong = out->etcd_->load(context, files))
      return std::move(*wrong);
    out->expiries_ = out->etcd_->expiries();
    out->ends_ = expiry_of(SSL_CTX_get0_certificate(context), certificate_role::own).ends;
    return std::shared_ptr<const tls_material>{out};
  }
  auto* all = SSL_CTX_get_cert_store(context);
  if (auto wrong = add_authority(all, files.ca))
    return std::move(*wrong);
  if (!files.users_ca.empty()) {
    out->nodes_ = X509_STORE_new();
    out->users_ = X509_STORE_new();
    for (const auto& [store, from] : {std::pair{all, files.users_ca}, std::pair{out->nodes_, files.ca},
                                      std::pair{out->users_, files.users_ca}})
      if (auto wrong = add_authority(store, from))
        return std::move(*wrong);
    out->users_ca_admin_ = files.users_ca_admin;
    out->find_outside_keys(files);
  }
  if (!crl.empty())
    for (auto* store : {all, out->nodes_, out->users_})
      if (store != nullptr)
        if (auto wrong = add_revocations(store, crl))
          return std::move(*wrong);
  if (!files.token.empty()) {
    if (files.read_token)
      out->token_ = files.read_token();
    else
      std::getline(std::ifstream{files.token}, out->token_);
    if (!out->token_.starts_with(token_begin) || out->token_.size() > token_bytes_max)
      return bad(files.token + " holds no token: a token starts with " + std::string{token_begin});
    out->ends_ = std::numeric_limits<std::time_t>::max();
    return std::shared_ptr<const tls_material>{out};
  }
  // A node starts without anybody who could be asked.
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });
  if (SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1)
    return bad(files.key + " holds no private key without a passphrase: " + last_error());
  // One that does not fit makes it forget the key.
  if (SSL_CTX_use_certificate_chain_file(context, files.certificate.c_str()) != 1)
    return bad(files.certificate + " holds no certificate that can be used: " + last_error());
  if (SSL_CTX_check_private_key(context) != 1)
    return bad(files.key + " does not belong to " + files.certificate);
  auto* own = SSL_CTX_get0_certificate(context);
  auto identity = out->identity_in(own);
  if (const auto* wrong = std::get_if<failure>(&identity))
    return bad(files.certificate + ": " + wrong->message);
  out->identity_ = std::get<std::string>(std::move(identity));
  const auto is_node = out->identity_.starts_with(node_prefix);
  auto chain = check_own_certificate(context, is_node && out->nodes_ != nullptr ? out->nodes_ : all, is_node,
                                     files.certificate, files.ca);
  if (auto* wrong = std::get_if<failure>(&chain))
    return std::move(*wrong);
  out->expiries_ = std::get<std::vector<certificate_expiry>>(std::move(chain));
  out->ends_ = std::ranges::min(out->expiries_, {}, &certificate_expiry::ends).ends;
  if (auto users = is_node ? users_ca_expiry(files.users_ca) : std::nullopt)
    out->expiries_.push_back(std::move(*users));
  ERR_clear_error();
  return std::shared_ptr<const tls_material>{out};
}

void tls_material::find_outside_keys(const tls_files& files) {
  const auto read = [](const std::string& path) {
    return pem::read_all<pem::own_certificate>(path, PEM_read_X509);
  };
  // The file may repeat the cluster's CA, and the intermediate that signs its nodes.
  auto own = read(files.ca);
  for (auto& one : read(files.certificate))
    own.push_back(std::move(one));
  for (const auto& one : read(files.users_ca)) {
    const std::shared_ptr<EVP_PKEY> key{X509_get_pubkey(one.get()), EVP_PKEY_free};
    const auto has_key = [&](const auto& other) {
      return EVP_PKEY_eq(key.get(), X509_get0_pubkey(other.get())) == 1;
    };
    if (key && std::ranges::none_of(own, has_key))
      outside_keys_.push_back(key);
  }
}

bool tls_material::is_for_users_ca(const std::string& identity) const {
  return users_ != nullptr && !identity.starts_with(node_prefix) &&
         (identity != built_in_admin || users_ca_admin_);
}

std::string tls_material::cluster_fault_of(x509_st* certificate, stack_st_X509* between, bool known) const {
  return chain_fault_of(nodes_ != nullptr ? nodes_ : SSL_CTX_get_cert_store(context_), certificate, between,
                        known, outside_keys_);
}

std::string tls_material::fault_of(x509_st* certificate, stack_st_X509* between, const std::string& identity,
                                   bool known) const {
  if (auto fault = etcd_ ? etcd_->fault_of(certificate, between) : ""; !fault.empty())
    return fault;
  if (users_ == nullptr)
    return cluster_fault_of(certificate, between, known);
  auto users_fault = chain_fault_of(users_, certificate, between, known);
  if (users_fault.empty() && is_for_users_ca(identity))
    return {};
  // Only the user CA names users by their common name.
  if (!users_fault.empty() && !has_spiffe_uri(certificate))
    return users_fault;
  auto cluster_fault = cluster_fault_of(certificate, between, known);
  if (cluster_fault.empty())
    return {};
  if (users_fault.empty())
    return "the user CA cannot sign for " + identity +
           (identity == built_in_admin ? " unless cluster.tls.users-ca-admin is set" : "");
  const std::string_view unknown_ca =
      X509_verify_cert_error_string(X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY);
  return cluster_fault == unknown_ca ? users_fault : cluster_fault;
}

std::string tls_material::etcd_identity_in(x509_st* certificate, stream_side side) const {
  return etcd_->identity_of(certificate, only_common_name(certificate), side);
}

std::variant<std::string, failure> tls_material::identity_or_common_name_in(x509_st* certificate) const {
  if (users_ == nullptr || has_spiffe_uri(certificate))
    return identity_in(certificate);
  const auto name = only_common_name(certificate);
  auto identity = std::string{user_prefix} + name;
  if (!is_user_name(name) || !is_for_users_ca(identity))
    identity = unnamed_certificate;
  return identity;
}

std::variant<std::string, failure> identity_of(x509_st* certificate, const std::string& cluster) {
  const auto uris = uris_of(certificate);
  if (uris.empty() || !uris.back().starts_with(scheme))
    return bad("its certificate has no spiffe:// identity");
  if (uris.size() > 1)
    return bad("its certificate has more than one identity");
  const auto& found = uris.back();
  const auto own = std::string{scheme} + cluster + "/";
  if (!found.starts_with(own))
    return bad("its certificate is for " + found + ", but this cluster is " + std::string{scheme} + cluster);
  const auto who = found.substr(own.size());
  const auto kind = who.substr(0, who.find('/') + 1);
  const auto segment = who.substr(kind.size());
  const auto name = kind == user_prefix ? name_in_uri_segment(segment).value_or("") : segment;
  if ((kind != node_prefix && kind != user_prefix) || segment.find('/') != std::string::npos ||
      !is_user_name(name))
    return bad("its certificate is for " + found + ", which is neither a node nor a user");
  return kind + name;
}

}  // namespace quorate
