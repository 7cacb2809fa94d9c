// SPDX-License-Identifier: BSD-3-Clause
// The record of all certificates that a CA has issued. Internal to runtime/base/tls.
#pragma once

#include "runtime/base/tls/pem_files.hpp"

namespace quorate::pem {

/// Appends a certificate to `ca`.issued, unless it is there already.
/// Durability: the file is synced before this returns.
[[nodiscard]] status record_issued(const std::string& ca, X509* certificate);

/// Returns the recorded certificates, oldest first. An entry that a crash has truncated is skipped; its
/// certificate was never handed out.
[[nodiscard]] std::variant<std::vector<own_certificate>, failure> read_issued(const std::string& ca);

}  // namespace quorate::pem
