// SPDX-License-Identifier: BSD-3-Clause
// The former name of a sync role's setup.
#pragma once

#include "sync/contract.hpp"

namespace quorate::sync {

using pull_setup = sync_setup;

}  // namespace quorate::sync
