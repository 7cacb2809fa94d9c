// SPDX-License-Identifier: BSD-3-Clause
// The connection settings that the CLI, the C++ client and the samples share.
#pragma once

#include <string>
#include <vector>

namespace quorate::http_client {

/// How a client verifies the cluster and authenticates itself. Empty fields are not used.
struct credentials {
  std::string ca = {};           ///< PEM file with the trusted CAs
  std::string certificate = {};  ///< PEM file with the client's certificate and its intermediates
  std::string key = {};          ///< PEM file with the private key; empty: it is in `certificate`
  std::string crl = {};          ///< PEM file with revocation lists
  std::string token = {};        ///< the token itself
  std::string token_file = {};   ///< the file that `token` came from, unless a curl config file held it
  std::string user = {};         ///< "name:password"

  /// The value of the Authorization header, or nothing. A token has precedence over a password.
  [[nodiscard]] std::string authorization() const;
};

/// Reads `cacert`, `cert`, `key`, `crlfile`, `user`, `oauth2-bearer` and a bearer `header` from a config file
/// of curl, and ignores other options. A relative path is looked up in the working directory, as curl does,
/// and then beside the config file. `crlfile` defaults to crl.pem beside `cacert`. Throws std::invalid_argument, also if a file that it names is unreadable.
[[nodiscard]] credentials read_curl_config(const std::string& file);

/// Returns the trimmed lines of a UTF-8 file of at most 1 MiB. Throws std::invalid_argument.
[[nodiscard]] std::vector<std::string> read_settings_lines(const std::string& file);

/// Returns the first line that is neither blank nor a comment, without white space, quotes or "Bearer ".
/// Throws std::invalid_argument.
[[nodiscard]] std::string read_token_file(const std::string& file);

/// The identity "certs/alice" means alice.pem and alice.key, or else alice.token, with ca.pem and an optional
/// crl.pem in the same folder. Throws std::invalid_argument.
[[nodiscard]] credentials read_identity(const std::string& identity);

/// What the user has chosen. An empty field falls back to its environment variable.
struct choices {
  std::string endpoints = {};    ///< QUORATE_ENDPOINTS
  std::string curl_config = {};  ///< QUORATE_CURL_CONF
  std::string token_file = {};   ///< QUORATE_TOKEN_FILE
  std::string identity = {};     ///< QUORATE_IDENTITY
};

/// Returns the list for parse_addresses: the choice, or the environment's, or `fallback`.
[[nodiscard]] std::string chosen_endpoints(const choices& chosen,
                                           const std::string& fallback = "127.0.0.1:8101");

/// Loads the credentials. A choice has precedence over the environment, and at the same level an identity over a
/// curl config file. A token file adds its token to either, but one from the environment not to an identity. Throws std::invalid_argument.
[[nodiscard]] credentials chosen_credentials(const choices& chosen);

}  // namespace quorate::http_client
