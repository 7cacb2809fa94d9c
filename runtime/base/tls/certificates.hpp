// SPDX-License-Identifier: BSD-3-Clause
// Certificates for a cluster that has none of its own.
#pragma once

#include "actors/errors.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace quorate {

/// Whom a certificate is for.
struct certificate_request {
  std::string identity;            ///< spiffe://demo/node/n1
  std::vector<std::string> hosts;  ///< names and IP addresses under which clients reach it
  std::chrono::hours valid = std::chrono::hours{24 * 365};
  std::chrono::hours begins{0};  ///< from now on
};

/// Makes a new authority of elliptic curve P-256: `path`.pem, and `path`.key, which nobody else can read. Never overwrites: in_use.
[[nodiscard]] status make_authority(const std::string& path, const std::string& name);
/// The name of the authority in `ca`.pem; empty where there is none.
[[nodiscard]] std::string authority_of(const std::string& ca);
/// The same for a certificate that the authority `ca` (.pem and .key) signs. It is recorded in `ca`.issued.
[[nodiscard]] status issue_certificate(const std::string& ca, const std::string& path,
                                       const certificate_request& wanted);
/// Writes a self-signed certificate for `wanted.hosts` and its key, unless both exist and it has not expired.
[[nodiscard]] status provide_self_signed(const std::string& certificate_file, const std::string& key_file,
                                         const certificate_request& wanted);

/// Makes a new key and certificate in place of `path`.pem and .key: for whom it was, and where, for so long again. The old ones are kept as
/// `path`.pem.old and .key.old.
[[nodiscard]] status renew_certificate(const std::string& ca, const std::string& path);
/// The same, and adds `more_hosts` to the certificate.
[[nodiscard]] status renew_with_hosts(const std::string& ca, const std::string& path,
                                      const std::vector<std::string>& more_hosts);
/// Returns the identity and the hosts of the certificate in `file`; both are empty if it has none.
[[nodiscard]] certificate_request read_request(const std::string& file);
/// Drops expired certificates from `ca`.issued, since they need no revocation.
[[nodiscard]] status forget_expired_certificates(const std::string& ca);
/// Writes the list of revocations of `ca`, crl.pem beside it, with nobody in it; what another authority has there stays.
[[nodiscard]] status begin_revocations(const std::string& ca);
/// Nobody accepts this certificate any more who is given `ca`'s list of revocations, crl.pem beside it.
/// Also revokes all earlier certificates of its identity. If `path` is a NAME.pem that no longer exists,
/// revokes all that were issued for NAME.
[[nodiscard]] status revoke_certificate(const std::string& ca, const std::string& path);
/// Whether crl.pem beside `ca` lists the certificate in `path`.
[[nodiscard]] bool is_revoked(const std::string& ca, const std::string& path);
/// Another authority in place of `ca`, which signs from now on. Both are good until `forget_authority`: ca.pem has two certificates.
[[nodiscard]] status replace_authority(const std::string& ca);
/// Whether the newest authority of `ca` has signed it, and not an earlier one or somebody else.
[[nodiscard]] bool is_signed_by_newest(const std::string& ca, const std::string& path);
/// What an earlier authority has signed is good no more.
[[nodiscard]] status forget_authority(const std::string& ca);
/// Whom it is for and until when, in one line; empty where the file is no certificate.
[[nodiscard]] std::string describe_certificate(const std::string& path);

}  // namespace quorate
