// SPDX-License-Identifier: BSD-3-Clause
// Certificates that an installer has made for etcd, and the rules that etcd's flags set for them.
#pragma once

#include "runtime/base/tls/certificates.hpp"
#include "runtime/base/tls/tls_context.hpp"

#include <string_view>

namespace quorate {

/// Such certificates have no spiffe:// URI. A client is the user that its common name names. A peer is identified by its hosts.
struct etcd_tls {
  bool is_for_peers = false;
  bool names_users = false;  ///< --client-cert-auth
  /// A peer that connects need not have a certificate for its host, because other rules restrict it.
  bool accepts_any_host = false;
  std::string dial_certificate =
      {};  ///< with `dial_key`: shown when dialling; empty: the same as when accepting
  std::string dial_key = {};
  std::vector<std::string> allowed_names = {};  ///< common names; empty: all
  std::vector<std::string> allowed_hosts = {};  ///< a certificate must be valid for one of them; empty: all
  bool allows_tls_1_2 = true;
  bool allows_tls_1_3 = true;
  std::vector<std::string> cipher_suites = {};  ///< by their IANA names; empty: the default
  /// For --auto-tls and --peer-auto-tls. The other end is then neither verified nor identified.
  std::optional<certificate_request> self_signed = std::nullopt;
};

/// Whether the peer with this byte_stream::principal has a certificate for `host`, an address or name in its canonical spelling.
[[nodiscard]] bool is_peer_for_host(std::string_view principal, const std::string& host);

/// Fails if loading certificates would refuse the cipher suites.
[[nodiscard]] status check_cipher_suites(const etcd_tls& rules);
/// Returns why a member with the same CAs and rules would reject these peer certificates. `host` is that of this member's
/// peer URL; if it is empty, hosts are not checked. \pre `files.etcd` is set
[[nodiscard]] status check_as_own_peer(const tls_files& files, const std::string& host);
/// Returns why a client would reject this server certificate even if it trusts the issuer.
[[nodiscard]] status check_as_server(const tls_files& files);

}  // namespace quorate
