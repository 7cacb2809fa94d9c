// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/scratch_state.hpp"

#include "actors/storage_failure.hpp"
#include "runtime/state/overlay_store.hpp"
#include "runtime/storage/rocks_store.hpp"

namespace quorate {

void with_scratch_state(const std::filesystem::path& directory, const std::function<void(store&)>& use) {
  const storage_failure_scope unreported{[](const std::string&) {}};
  try {
    const auto opened = rocks_store::open(directory, database::read_only);
    if (const auto* state = std::get_if<std::unique_ptr<rocks_store>>(&opened)) {
      overlay_store scratch{(*state)->view()};
      use(scratch);
    }
  } catch (const storage_failure&) {
    return;
  }
}

}  // namespace quorate
