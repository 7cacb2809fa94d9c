// SPDX-License-Identifier: BSD-3-Clause
// Lends out a stored state for changes that are then discarded.
#pragma once

#include "actors/store.hpp"

#include <filesystem>
#include <functional>

namespace quorate {

/// Calls `use` with the state in `directory`, whose files stay unchanged. A state that is missing is skipped, and
/// a failed read only ends `use`: both are handled when the state is opened for writing. Other exceptions pass.
void with_scratch_state(const std::filesystem::path& directory, const std::function<void(store&)>& use);

}  // namespace quorate
