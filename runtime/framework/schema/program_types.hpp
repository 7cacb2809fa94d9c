// SPDX-License-Identifier: BSD-3-Clause
// The types that a program stores, but that no actor's class lists.
#pragma once

#include "runtime/framework/schema/stored_type.hpp"

namespace quorate {

struct program_type {
  /// An event, a task, a task's result or a run's status, under its `message_name`. Otherwise the value of some map or
  /// value, under its name in C++.
  bool is_event = false;
  std::string (*name)() = nullptr;
  type_getter type = nullptr;
};

[[nodiscard]] inline std::vector<program_type>& program_types() {
  static std::vector<program_type> types;
  return types;
}

/// Using this variable anywhere in the program registers the type before `main`.
template <bool IsEvent, std::string (*Name)(), type_getter Type>
inline const bool is_program_type = program_types().emplace_back(IsEvent, Name, Type).type != nullptr;

}  // namespace quorate
