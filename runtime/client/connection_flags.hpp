// SPDX-License-Identifier: BSD-3-Clause
// The connection options of the quorate command, for programs that use CLI11 and the C++ client.
#pragma once

#include "runtime/client/client.hpp"

namespace quorate {

/// `app` is a CLI::App. After parsing, pass `settings` to client_options::from.
template <class App>
void add_connection_flags(App& app, connection_settings& settings) {
  // A variable that was not set must not select another cluster or other credentials.
  const auto not_empty = [](const std::string& value) {
    return std::string{value.empty() ? "must not be empty" : ""};
  };
  app.add_option("--endpoints", settings.endpoints,
                 "Find the nodes through these HTTP endpoints: URLs or host:port (QUORATE_ENDPOINTS)")
      ->check(not_empty);
  app.add_option("--nodes", settings.nodes,
                 "Connect to these peer addresses instead (host:port,...); default 127.0.0.1:7101")
      ->check(not_empty);
  app.add_option("--cluster", settings.cluster,
                 "Set the cluster name; default: that of the endpoints, or demo");
  app.add_option("-K,--config", settings.curl_config,
                 "Read the CA and credentials from a curl config file (QUORATE_CURL_CONF)")
      ->check(not_empty);
  app.add_option("--token-file", settings.token_file, "Authenticate with a token (QUORATE_TOKEN_FILE)")
      ->check(not_empty);
  app.add_option("--identity", settings.identity,
                 "Use the files of an identity such as certs/alice (QUORATE_IDENTITY)")
      ->check(not_empty);
}

}  // namespace quorate
