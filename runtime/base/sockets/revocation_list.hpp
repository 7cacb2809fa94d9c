// SPDX-License-Identifier: BSD-3-Clause
// Where nodes and clients look for revoked certificates.
#pragma once

#include <unistd.h>

#include <string>

namespace quorate {

/// Returns `named` if it is not empty, or else the file crl.pem beside the CA's file if that exists.
[[nodiscard]] inline std::string revocation_list_for(const std::string& ca, const std::string& named) {
  if (!named.empty() || ca.empty())
    return named;
  const auto beside = ca.substr(0, ca.rfind('/') + 1) + "crl.pem";
  return ::access(beside.c_str(), F_OK) == 0 ? beside : std::string{};
}

}  // namespace quorate
