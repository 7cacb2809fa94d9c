// SPDX-License-Identifier: BSD-3-Clause
// Where a bucket is and how to sign for it, from a URL and the AWS CLI's variables.
// Internal header: it may change in any release.
#pragma once

#include "runtime/http_client/address.hpp"
#include "runtime/http_client/client_tls.hpp"

namespace quorate::backups {

struct s3_settings {
  std::string bucket;
  std::string prefix;  ///< empty, or ends in "/"
  std::string region;
  http_client::address server;
  bool bucket_in_host = false;  ///< virtual-host style; `server` then has the bucket's name
  std::shared_ptr<const http_client::client_tls> tls;  ///< null for plain HTTP
  std::string access_key;
  std::string secret_key;
  std::string session_token;
};

/// Takes credentials from variables or a file, never from a metadata service. Throws std::invalid_argument.
/// \pre is_s3_url(url)
[[nodiscard]] s3_settings read_s3_settings(const std::string& url);

}  // namespace quorate::backups
