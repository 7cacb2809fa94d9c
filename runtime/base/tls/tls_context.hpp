// SPDX-License-Identifier: BSD-3-Clause
// Encrypted connections whose ends have proven who they are.
#pragma once

#include "actors/errors.hpp"
#include "runtime/base/sockets/byte_stream.hpp"
#include "runtime/base/sockets/revocation_list.hpp"
#include "runtime/base/tls/certificate_expiry.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <variant>
#include <vector>

struct ssl_ctx_st;
struct x509_st;

namespace quorate {

class tls_material;
struct etcd_tls;

/// Files in PEM.
struct tls_files {
  std::string ca;             ///< who signs certificates of this cluster; of several, each may
  std::string certificate;    ///< this process's, and what lies between it and the ca
  std::string key;            ///< its private key, which nobody else may be able to read
  std::string crl = {};       ///< revoked certificates; empty: crl.pem beside `ca`, if there is one
  std::string users_ca = {};  ///< a further CA, which signs only certificates of users
  /// A user's token, which he shows to nodes instead of a certificate: then there is no `certificate` and no `key`.
  std::string token = {};
  /// If set, returns the token in place of the first line of `token`, whose mode is then not checked. Must not throw.
  std::function<std::string()> read_token = {};
  bool users_ca_admin = false;  ///< `users_ca` may sign for the built-in user admin
  std::shared_ptr<const etcd_tls> etcd =
      {};  ///< set in etcd mode, where it replaces the rules of `tls_context`
  [[nodiscard]] bool any() const { return !ca.empty() || !certificate.empty() || !key.empty(); }
  /// The revocation list that counts now; empty if there is none. Etcd mode has no default.
  [[nodiscard]] std::string revocations() const { return etcd ? crl : revocation_list_for(ca, crl); }
};

/// Makes TLS 1.3 of connections. Who somebody is stands in his certificate, as the one URI among its alternative names:
/// spiffe://<cluster>/node/<name> or spiffe://<cluster>/user/<name> (https://github.com/spiffe/spiffe). Nothing of a connection is
/// read by anybody until its other end has proven that. Thread-safe.
///
/// New files count from the next `renew` on: for new connections at once, and each connection that is there looks whether its other
/// end's certificate is still good when something next moves on it. That it has expired meanwhile ends none.
/// Why it is built so: docs/operations/security.md.
class tls_context : public std::enable_shared_from_this<tls_context> {
public:
  /// Why a connection was refused: its address, and the end of a sentence about it.
  using told = std::function<void(const std::string& address, const std::string& why)>;
  using result = std::variant<std::shared_ptr<tls_context>, failure>;

  /// Errors: one sentence that begins with the file.
  [[nodiscard]] static result load(const tls_files& files, const std::string& cluster);
  ~tls_context();
  tls_context(const tls_context&) = delete;
  tls_context& operator=(const tls_context&) = delete;

  /// Who this process is: "node/n1".
  [[nodiscard]] std::string identity() const;
  /// Whether a client that dials this host name or IP address accepts this process's certificate for it.
  [[nodiscard]] bool is_valid_for(std::string host) const;
  /// The time until the first certificate in this process's chain expires; 0 or less once it has.
  [[nodiscard]] std::chrono::seconds left() const;
  /// The certificates of that chain, the own one first, followed by the user CA if there is one.
  [[nodiscard]] std::vector<certificate_expiry> expiries() const;

  /// Whether the revocation list has the certificate with this certificate_facts::id.
  [[nodiscard]] bool is_revoked(std::string_view id) const;

  enum class renewal : std::uint8_t { unchanged, renewed };
  /// Reads the files again where one of them is another one than before. What does not fit together changes nothing.
  [[nodiscard]] std::variant<renewal, failure> renew();

  /// While certificates are required, `streams` and `streams_for_etcd_clients` refuse handshakes without one.
  /// Connections of any kind that were accepted without one earlier are closed after `certificate_grace`.
  void require_client_certificates(bool required);
  /// Lets the response to the request that made certificates mandatory reach its client.
  static constexpr std::chrono::seconds certificate_grace{1};

  /// Whose token this is, as byte_stream::principal is to say it; empty: nobody's.
  using token_judge = std::function<std::string(std::string_view token)>;

  /// Both ends show certificates, and who is dialled is a node. With a judge, who dials may have a token instead: its first line.
  [[nodiscard]] stream_factory streams(told refused, token_judge judge = {});
  /// Of accepted connections: the other end may show no certificate, and is nobody then. One that it shows must be good.
  [[nodiscard]] stream_factory streams_for_anybody(told refused);
  /// The same for the etcd API, with TLS 1.2 too. ALPN prefers h2. A certificate of `users_ca` without a spiffe URI
  /// identifies the user that its common name names, or else `unnamed_certificate`.
  [[nodiscard]] stream_factory streams_for_etcd_clients(told refused);

private:
  friend class tls_stream;

  tls_context(tls_files files, std::string cluster, std::shared_ptr<const tls_material> material);
  /// What counts now, and the how manieth it is.
  [[nodiscard]] std::pair<std::shared_ptr<const tls_material>, std::uint64_t> now() const;
  [[nodiscard]] stream_factory make_streams(told refused, bool anybody, token_judge judge);

  const tls_files files_;
  const std::string cluster_;
  mutable std::mutex mutex_;
  std::shared_ptr<const tls_material> material_;
  std::string seen_;  ///< how the files looked when they were last read
  std::atomic<std::uint64_t> version_{1};
  /// `max` while certificates are optional.
  std::atomic<std::chrono::steady_clock::time_point> certificates_required_since_{
      std::chrono::steady_clock::time_point::max()};
};

}  // namespace quorate
