// SPDX-License-Identifier: BSD-3-Clause
// The result of a call to every node of a pool. See cluster_access::broadcast.
#pragma once

#include <caf/error.hpp>
#include <caf/expected.hpp>
#include <caf/message.hpp>
#include <caf/sec.hpp>

#include <string>
#include <vector>

namespace quorate {

/// What a broadcast has led to at one node.
struct broadcast_response {
  std::string node;
  caf::error error;    ///< as for a single call (quorate/errors.hpp); none if the handler has responded
  caf::message value;  ///< empty after an error, and for a handler without a response

  /// Returns the handler's response or the error. `Response` is its type in the pool's handle.
  template <class Response>
  [[nodiscard]] caf::expected<Response> get() const {
    if (error)
      return error;
    if (!value.match_elements<Response>())
      return caf::error{caf::sec::unexpected_response};
    return value.get_as<Response>(0);
  }
};

struct broadcast_result {
  std::vector<broadcast_response> nodes;  ///< all that are selected to run the pool, by name
};

}  // namespace quorate
