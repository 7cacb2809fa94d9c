// SPDX-License-Identifier: BSD-3-Clause
// The names of the messages that every workflow handles.
#pragma once

#include <string_view>

namespace quorate::workflow_messages {

inline constexpr std::string_view prefix = "quorate.workflow.";
// Commands with a Control:
inline constexpr std::string_view cancel = "quorate.workflow.Cancel";
inline constexpr std::string_view retry = "quorate.workflow.Retry";
inline constexpr std::string_view terminate = "quorate.workflow.Terminate";
/// A worker's command with an Answer. It succeeds also if the run has stopped waiting for that.
inline constexpr std::string_view task_done = "quorate.workflow.TaskDone";
// Queries:
inline constexpr std::string_view show = "quorate.workflow.Show";
inline constexpr std::string_view list = "quorate.workflow.List";
// Internal:
inline constexpr std::string_view answer = "quorate.workflow.Answer";
inline constexpr std::string_view wake = "quorate.workflow.Wake";
/// The type of the event that a run publishes at its end.
inline constexpr std::string_view ended = "quorate.workflow_wire.Ended";
/// That of the event with a later response to a signal.
inline constexpr std::string_view response = "quorate.workflow_wire.Response";

}  // namespace quorate::workflow_messages
