// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <quorate/plugins.hpp>

namespace afternoon {

/// For `add_protocol`, for `local_options::ordering`, or for a row of the registry.
[[nodiscard]] quorate::protocol plug();

}  // namespace afternoon
