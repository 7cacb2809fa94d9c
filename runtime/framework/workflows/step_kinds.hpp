// SPDX-License-Identifier: BSD-3-Clause
// What distinguishes the kinds of steps, and their texts.
#pragma once

#include "runtime/framework/effects/workflow_requests.hpp"

#include <optional>

namespace quorate {

/// A call keeps the keys of this many of its runs for `describe_step`.
inline constexpr std::size_t shown_keys_max = 8;

/// Whether it is a wait for started steps or signals.
[[nodiscard]] bool is_wait(const workflow_wire::Step& step);
/// Whether the function may have to wait in it.
[[nodiscard]] bool can_wait(const workflow_wire::Step& step);
/// Whether its items are questions, tasks or calls.
[[nodiscard]] bool has_messages(const workflow_wire::Step& step);
/// Whether a cancellation ends such a step. It waits for a question, whose effect the run must know in order to undo it.
[[nodiscard]] bool is_interruptible(const workflow_wire::Step& step);
/// Returns the index of the wait's first subject that is a signal of this type.
[[nodiscard]] std::optional<std::uint32_t> subject_of_signal(const workflow_wire::Step& wait,
                                                             std::string_view type);

/// Returns a text such as `ask "stock" Take`.
[[nodiscard]] std::string describe_step(const workflow_wire::Step& step);

}  // namespace quorate
