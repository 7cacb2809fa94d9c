// SPDX-License-Identifier: BSD-3-Clause
// The types of events that this program can publish, so that a misspelled name is an error.
#pragma once

#include <string>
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

}  // namespace quorate
