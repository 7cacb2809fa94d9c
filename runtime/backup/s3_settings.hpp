// SPDX-License-Identifier: BSD-3-Clause
// Where a bucket is and how to sign for it, from a URL and the AWS CLI's variables.
#pragma once

#include "runtime/base/http_client/address.hpp"
#include "runtime/base/http_client/client_tls.hpp"

#include <map>
#include <optional>

namespace quorate::backups {

struct s3_keys {
  std::string access_key;
  std::string secret_key;
  std::string session_token;
  friend bool operator==(const s3_keys&, const s3_keys&) = default;
};

/// How to exchange an OpenID Connect token for temporary keys.
struct web_identity {
  std::string token_file;
  std::string role;
  std::string session_name;
  http_client::address server;                         ///< of the Security Token Service (STS)
  std::shared_ptr<const http_client::client_tls> tls;  ///< null for plain HTTP

  /// Throws std::invalid_argument.
  [[nodiscard]] std::string read_token() const;
};

struct s3_settings {
  std::string bucket;
  std::string prefix;  ///< empty, or ends in "/"
  std::string region;
  http_client::address server;
  bool bucket_in_host = false;  ///< virtual-host style; `server` then has the bucket's name
  std::shared_ptr<const http_client::client_tls> tls;  ///< null for plain HTTP
  s3_keys keys;                                        ///< at the start; empty with `identity`
  std::string keys_file;                               ///< empty unless `keys` come from it
  std::string profile;
  std::optional<web_identity> identity;
  std::map<std::string, std::string> encryption_fields;  ///< headers for requests that create an object
  std::size_t part_bytes = 0;                            ///< 0: parts grow with the file
};

/// Reads a section of a credentials file, and its region if `region` is given. Throws std::invalid_argument.
[[nodiscard]] s3_keys read_s3_keys(const std::string& file, const std::string& profile,
                                   std::string* region = nullptr);

/// Null for plain HTTP. Throws std::invalid_argument if AWS_CA_BUNDLE is unusable.
[[nodiscard]] std::shared_ptr<const http_client::client_tls> s3_tls_for(const http_client::address& server);

/// Throws std::invalid_argument unless `url` has a valid bucket and prefix. \pre is_s3_url(url)
void check_s3_url(const std::string& url);

/// Takes credentials from variables, a web identity or a file, in this order. Sends no request. Throws std::invalid_argument.
/// \pre is_s3_url(url)
[[nodiscard]] s3_settings read_s3_settings(const std::string& url);

}  // namespace quorate::backups
