// SPDX-License-Identifier: BSD-3-Clause
// The spec of a node in etcd mode.
#pragma once

#include "runtime/etcd/mode/settings.hpp"
#include "runtime/spec/cluster_spec.hpp"

namespace quorate::etcd_mode {

/// Returns a spec that lists only this node; `apply_members` adds its peers. It has the keys of --quorate-config, of whose
/// `nodes` only the entry with this node's name counts. Throws `bad_setting`.
[[nodiscard]] cluster_spec spec_of(const flag_values& flags, const settings& resolved,
                                   const known_names& known);

}  // namespace quorate::etcd_mode
