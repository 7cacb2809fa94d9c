// SPDX-License-Identifier: BSD-3-Clause
// Decides who the first members are.
#pragma once

#include "runtime/etcd/mode/bootstrap.pb.h"
#include "runtime/etcd/mode/settings.hpp"
#include "runtime/spec/cluster_spec.hpp"

namespace quorate::etcd_mode {

/// The path of etcd's database in a data directory.
[[nodiscard]] std::string database_in(const std::string& data_dir);
/// Changes when that file is written or replaced. Empty if there is none.
[[nodiscard]] std::string database_stamp(const std::string& data_dir);
/// Whether that file is readable, and has the revision that `plan` has imported or no writes at all.
[[nodiscard]] bool is_imported(const std::string& data_dir, const Bootstrap& plan);

/// The peer URLs that the flags advertise for this member.
[[nodiscard]] std::vector<std::string> own_urls_of(const settings& resolved);

/// As in etcd, the members in a data directory override the flags. Changes nothing. Throws `bad_setting`, also if etcd's
/// log has writes that its database lacks.
[[nodiscard]] Bootstrap plan_bootstrap(const settings& resolved);

/// Adds the peers to a result of `spec_of`. A node that joins is no founder, so it can never bootstrap a cluster.
void apply_members(const Bootstrap& plan, cluster_spec& spec);

}  // namespace quorate::etcd_mode
