// SPDX-License-Identifier: BSD-3-Clause
// Gives the name `running_node` the meaning that it had in the second release.
#pragma once

#include "compat/node/legacy_node.hpp"

// In a namespace of its own, because runtime/server/running_node.hpp declares a class of this name.
namespace quorate {
inline namespace second_release {

using running_node = legacy_node;

}  // namespace second_release
}  // namespace quorate
