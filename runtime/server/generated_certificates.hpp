// SPDX-License-Identifier: BSD-3-Clause
// The certificates that a single node makes for itself, for cluster.security.
#pragma once

#include "runtime/spec/cluster_spec.hpp"

#include <filesystem>

namespace quorate {

/// Points `spec.tls` to the folder "DATA_DIR-certs". Creates that, with a CA and certificates for the node and for admin, if it is missing.
/// Adds `spec.allowed_hosts` to the node's certificate.
[[nodiscard]] status provide_certificates(cluster_spec& spec, const std::filesystem::path& data_dir);

}  // namespace quorate
