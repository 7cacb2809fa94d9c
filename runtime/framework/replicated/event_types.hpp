// SPDX-License-Identifier: BSD-3-Clause
// The types of events that this program can publish, so that a misspelled name is an error.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// Functions that return the names: Protobuf's are not available before `main`.
[[nodiscard]] inline std::vector<std::string (*)()>& event_type_names() {
  static std::vector<std::string (*)()> names;
  return names;
}

/// Using this variable anywhere in the program registers the name at start-up.
template <std::string (*Name)()>
inline const bool is_event_type = event_type_names().emplace_back(Name) != nullptr;

/// The same for the types that workflows perform as tasks, or else publish.
template <bool IsTask>
[[nodiscard]] std::vector<std::string (*)()>& flow_type_names() {
  static std::vector<std::string (*)()> names;
  return names;
}

template <bool IsTask, std::string (*Name)()>
inline const bool is_flow_type = flow_type_names<IsTask>().emplace_back(Name) != nullptr;

/// The types of tasks, each with that of a result. The name of void is empty.
[[nodiscard]] inline std::vector<std::pair<std::string (*)(), std::string (*)()>>& task_result_names() {
  static std::vector<std::pair<std::string (*)(), std::string (*)()>> names;
  return names;
}

template <std::string (*Task)(), std::string (*Result)()>
inline const bool is_task_result = task_result_names().emplace_back(Task, Result).first != nullptr;

/// Whether a workflow of this program performs tasks of this type, and none publishes it.
[[nodiscard]] inline bool is_only_task_type(const std::string& type) {
  const auto is_named = [&](auto name) { return name() == type; };
  return std::ranges::any_of(flow_type_names<true>(), is_named) &&
         std::ranges::none_of(flow_type_names<false>(), is_named);
}

}  // namespace quorate
