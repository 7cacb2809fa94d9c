// SPDX-License-Identifier: BSD-3-Clause
// Puts and gets single keys through a node's etcd port, for the histories of kv_clients.
#pragma once

#include "tests/harness/process/grpc_client.hpp"
#include "tests/harness/process/http_client.hpp"

#include <optional>

namespace quorate::testing {

/// What a client has learnt from one request.
struct key_reply {
  enum class fate : std::uint8_t {
    executed,
    refused,  ///< it was not executed and never will be
    unknown,
    unexpected,  ///< no failure explains the response
  };
  fate what = fate::unknown;
  std::int64_t revision = 0;              ///< of an executed put
  std::optional<std::string> value = {};  ///< of an executed get
  std::string error = {};
};

/// One call at a time. After `patience` without a response it reconnects.
class etcd_key_client {
public:
  etcd_key_client(const endpoint& node, std::chrono::milliseconds timeout,
                  std::chrono::milliseconds patience);

  [[nodiscard]] key_reply put(const std::string& key, const std::string& value);
  [[nodiscard]] key_reply get(const std::string& key);

private:
  [[nodiscard]] key_reply call(std::string_view path, const std::string& request, std::string& response);

  grpc_client client_;
  std::size_t connection_;
  std::chrono::milliseconds patience_;
};

}  // namespace quorate::testing
