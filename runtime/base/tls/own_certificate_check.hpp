// SPDX-License-Identifier: BSD-3-Clause
// Checks at load time that other processes will accept this one's certificate. Internal to runtime/base/tls.
#pragma once

#include "runtime/base/tls/tls_context.hpp"

#include <optional>

struct x509_store_st;

namespace quorate {

/// Verifies the certificate in `context` as its peers will: chain, dates, revocation, key strength, usage and
/// a trial handshake. A node must be usable as a server and as a client. `trusted` has the CAs of `ca_file`.
/// Returns the certificates of the chain, the own one first, or a message with the file, cause and remedy.
[[nodiscard]] std::variant<std::vector<certificate_expiry>, failure>
check_own_certificate(ssl_ctx_st* context, x509_store_st* trusted, bool is_node, const std::string& file,
                      const std::string& ca_file);

/// The same for one side of a connection, and without the handshake.
[[nodiscard]] status check_own_chain(ssl_ctx_st* context, x509_store_st* trusted, stream_side side,
                                     const std::string& file, const std::string& ca_file);

[[nodiscard]] certificate_expiry expiry_of(const x509_st* certificate, certificate_role role);

/// Returns the next certificate in a file of user CAs to expire, or the last one if all have expired.
[[nodiscard]] std::optional<certificate_expiry> users_ca_expiry(const std::string& file);

}  // namespace quorate
