// SPDX-License-Identifier: BSD-3-Clause
// Compares the settings that are fixed at bootstrap, and describes the first difference.
// Internal header: it may change in any release.
#pragma once

#include "actors/messages.pb.h"

namespace quorate {

/// The members' names, sorted, for a message.
[[nodiscard]] std::string founder_names(const wire::Founding& list);

/// The first difference between two specs that nodes of one cluster must agree on, as a sentence; empty if there is none.
[[nodiscard]] std::string founding_difference(const wire::Founding& ours, const wire::Founding& theirs);
/// Why two nodes in etcd mode cannot bootstrap one cluster; empty if they can.
[[nodiscard]] std::string origin_difference(const wire::Founding& ours, const wire::Founding& theirs);
/// Why a node with the spec `ours` cannot join the cluster that was bootstrapped with `theirs`; empty if it can.
[[nodiscard]] std::string joining_difference(const wire::Founding& ours, const wire::Founding& theirs);

}  // namespace quorate
