// SPDX-License-Identifier: BSD-3-Clause
// Finds nodes in an epoch's record.
#pragma once

#include "actors/ids.hpp"
#include "actors/messages.pb.h"

#include <string>

namespace quorate {

/// These return a pointer into `record`, or null if it has no such node.
[[nodiscard]] const wire::Member* member_named(const wire::Epoch& record, const std::string& name);
[[nodiscard]] const wire::Member* observer_named(const wire::Epoch& record, const std::string& name);
[[nodiscard]] const wire::Observer* observer_with_id(const wire::Epoch& record, node_id node);

/// The name of a member or observer, or "#ID" if the record has neither.
[[nodiscard]] std::string name_in_epoch(const wire::Epoch& record, std::uint32_t id);

}  // namespace quorate
