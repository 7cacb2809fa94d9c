// SPDX-License-Identifier: BSD-3-Clause
// Former names of a node's statistics.
#pragma once

namespace quorate {

using balancer_figures = struct balancer_stats;
using http_figures = struct http_stats;
using replica_figures = struct replica_stats;

}  // namespace quorate
