// SPDX-License-Identifier: BSD-3-Clause
// What was read from the files of a tls_context at one moment.
#pragma once

#include "runtime/base/tls/tls_context.hpp"

#include <ctime>
#include <set>

struct evp_pkey_st;
struct ssl_st;
struct x509_store_st;
struct stack_st_X509;

namespace quorate {

class etcd_certificates;

/// Who a certificate says that its owner is in this cluster, "node/n2"; or the end of a sentence that says why it is nobody's.
[[nodiscard]] std::variant<std::string, failure> identity_of(x509_st* certificate,
                                                             const std::string& cluster);

/// Lets ALPN select h2 on this accepted connection, in preference to http/1.1.
void allow_http2(ssl_st* connection);

/// Returns whether a peer whose chain is valid is accepted. The second argument holds its intermediates.
using peer_check = std::function<bool(x509_st* certificate, stack_st_X509* between)>;
/// Runs `check` during the handshake, so that a refused peer gets an alert. `check` must outlive the connection.
void check_peer_with(ssl_st* connection, peer_check* check);

/// How every token begins (runtime/base/secrets/passwords.hpp), and how long one can be.
inline constexpr std::string_view token_begin = "qt_";
inline constexpr std::size_t token_bytes_max = 128;

/// Certificates, keys and revocations that fit together. Never changed: new files make another one.
class tls_material {
public:
  using result = std::variant<std::shared_ptr<const tls_material>, failure>;

  /// Errors: one sentence that begins with the file.
  [[nodiscard]] static result load(const tls_files& files, const std::string& cluster);
  ~tls_material();
  tls_material(const tls_material&) = delete;
  tls_material& operator=(const tls_material&) = delete;

  [[nodiscard]] ssl_ctx_st* context() const { return context_; }
  [[nodiscard]] const std::string& identity() const { return identity_; }
  /// See tls_files.
  [[nodiscard]] const std::string& token() const { return token_; }
  /// When the first certificate in this process's chain expires.
  [[nodiscard]] std::time_t ends() const { return ends_; }
  /// See tls_context.
  [[nodiscard]] const std::vector<certificate_expiry>& expiries() const { return expiries_; }
  [[nodiscard]] bool is_revoked(std::string_view id) const { return revoked_.contains(id); }
  /// See identity_of.
  [[nodiscard]] std::variant<std::string, failure> identity_in(x509_st* certificate) const {
    return identity_of(certificate, cluster_);
  }
  /// The same, but with a separate user CA, a certificate without a spiffe URI is that of "user/<common name>".
  /// It is that of `unnamed_certificate` if that name is unusable, or is one that the user CA cannot sign for.
  [[nodiscard]] std::variant<std::string, failure> identity_or_common_name_in(x509_st* certificate) const;
  /// Null outside etcd mode.
  [[nodiscard]] const etcd_certificates* etcd() const { return etcd_.get(); }
  /// \pre `etcd()` is not null
  [[nodiscard]] std::string etcd_identity_in(x509_st* certificate, stream_side side) const;
  /// Why somebody's certificate is not good for who it says he is; empty: it is. `known`: his connection is there already, and time alone does
  /// not end it.
  [[nodiscard]] std::string fault_of(x509_st* certificate, stack_st_X509* between,
                                     const std::string& identity, bool known) const;

private:
  explicit tls_material(std::string cluster);
  /// Why the certificate is not one of the cluster's own CA; empty if it is.
  [[nodiscard]] std::string cluster_fault_of(x509_st* certificate, stack_st_X509* between, bool known) const;
  /// Whether the user CA may sign for this identity.
  [[nodiscard]] bool is_for_users_ca(const std::string& identity) const;
  /// Fills `outside_keys_`.
  void find_outside_keys(const tls_files& files);

  ssl_ctx_st* context_;
  x509_store_st* nodes_ = nullptr;  ///< who signs nodes' certificates; null: whoever is in the context
  x509_store_st* users_ = nullptr;
  /// The keys of the user CA. If the cluster's root has signed it, its chains are valid for `nodes_` too.
  std::vector<std::shared_ptr<evp_pkey_st>> outside_keys_;
  std::shared_ptr<etcd_certificates> etcd_;
  bool users_ca_admin_ = false;
  std::string cluster_;
  std::string identity_;
  std::string token_;
  std::time_t ends_ = 0;
  std::vector<certificate_expiry> expiries_;
  std::set<std::string, std::less<>> revoked_;
};

}  // namespace quorate
