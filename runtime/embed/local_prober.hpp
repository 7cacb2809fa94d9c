// SPDX-License-Identifier: BSD-3-Clause
// Probes for nodes that share a process with their test.
#pragma once

#include "runtime/node/node_setup.hpp"

namespace quorate {

/// Its probes run on the calling thread, so they survive only a crash that is simulated by an exception.
[[nodiscard]] std::shared_ptr<call_prober> make_local_prober(const node_setup& node);

}  // namespace quorate
