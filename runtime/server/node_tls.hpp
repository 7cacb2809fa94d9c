// SPDX-License-Identifier: BSD-3-Clause
// Loads a node's certificates.
#pragma once

#include "runtime/base/log/node_logger.hpp"
#include "runtime/base/tls/tls_context.hpp"
#include "runtime/spec/cluster_spec.hpp"

namespace quorate {

/// The paths of `cluster.tls` for this node.
[[nodiscard]] tls_files tls_files_of(const cluster_spec& spec, const std::string& node);

/// Returns the TLS context that the spec describes for this node, or null if the spec has no TLS.
[[nodiscard]] tls_context::result tls_context_of(const cluster_spec& spec, const std::string& node);

/// Fails if the certificate has expired and that disables the node, and warns if it expires soon. The line begins with `owner`.
[[nodiscard]] status check_expiry(const certificate_expiry& expiry, const std::string& owner,
                                  node_logger& log);

}  // namespace quorate
