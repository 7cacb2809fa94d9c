// SPDX-License-Identifier: BSD-3-Clause
// The errors of calls that are refused because of a crash.
#pragma once

#include "actors/crash_notes.hpp"

namespace quorate {

/// Only this call is refused.
[[nodiscard]] std::string crashed_call_text(const guarded_call& call);
/// `where` is empty, or begins with a space.
[[nodiscard]] std::string suspended_key_text(const guarded_call& call, std::string_view where = {});
/// It names no key, since the sender may not be allowed to know the others.
[[nodiscard]] std::string suspended_type_text(const guarded_call& call, std::string_view where = {});

}  // namespace quorate
