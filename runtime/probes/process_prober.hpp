// SPDX-License-Identifier: BSD-3-Clause
// Runs the probes of a node in child processes.
#pragma once

#include "actors/call_prober.hpp"

#include <memory>

namespace quorate {

/// When a probe is first needed, the prober starts this program again as a helper; see probe_parent.hpp. If that fails, or the helper has
/// another `build_id` than `build`, it logs why, and has no probes for a while.
/// \pre prepare_self_restart has been called before the first probe
[[nodiscard]] std::shared_ptr<call_prober> make_process_prober(std::uint64_t build);

}  // namespace quorate
