// SPDX-License-Identifier: BSD-3-Clause
// quorate cert: certificates.
#pragma once

#include <string>
#include <vector>

namespace quorate::cli {

struct certificate_options {
  std::string directory = "certs";
  std::string cluster;
  std::string kind = "node";       ///< or "user"
  std::vector<std::string> names;  ///< "n1" or "n1@host,host"; a user's name as it is
};

/// The path of the files of the node or user `name`, without ".pem" or ".key".
[[nodiscard]] std::string certificate_path(const certificate_options& wanted, const std::string& name);
/// The same, but `name` may also be that of existing files.
[[nodiscard]] std::string existing_certificate_path(const certificate_options& wanted,
                                                    const std::string& name);

/// Makes a certificate for each name; `everything`: the authority first, and the user admin's. Says what it has written, and what to put
/// into the spec. Throws std::runtime_error, and overwrites nothing.
void make_certificates(const certificate_options& wanted, bool everything);

/// renew, revoke and show: for certificates that are there.
void renew_certificates(const certificate_options& wanted);
void revoke_certificates(const certificate_options& wanted);
void show_certificates(const certificate_options& wanted);
/// Another authority beside the old one; or, with `forget`, no old one any more.
void change_authority(const certificate_options& wanted, bool forget);

}  // namespace quorate::cli
