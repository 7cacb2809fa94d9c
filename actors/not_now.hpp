// SPDX-License-Identifier: BSD-3-Clause
// Reads that must not take long.
#pragma once

namespace quorate {

/// What a view throws that answers at once or not at all, where a read needs the disk, or is a large one. No std::exception: nothing
/// that went wrong.
struct not_now {};

}  // namespace quorate
