// SPDX-License-Identifier: BSD-3-Clause
// A node for tests of the HTTP gateway.
#pragma once

#include "runtime/ports/gateway/unjoined_backend.hpp"

namespace quorate {

/// Is healthy, has no cluster, and answers no request.
struct idle_backend : unjoined_backend {
  void submit(std::vector<client_request>) override {}
  [[nodiscard]] health_state health() const override { return {true, {}}; }
};

}  // namespace quorate
