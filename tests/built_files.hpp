// SPDX-License-Identifier: BSD-3-Clause
// Finds other files of the build at run time. A compiled-in path would make ccache miss in every other checkout.
#pragma once

#include "actors/ensure.hpp"

#include <filesystem>
#include <string>
#include <string_view>

namespace quorate::testing {

/// Returns the absolute form of `path`, which is relative to the build directory.
[[nodiscard]] inline std::string built_file(std::string_view path) {
  auto folder = std::filesystem::read_symlink("/proc/self/exe");
  while (folder.filename() != "tests") {
    ENSURE(folder.has_relative_path(), "a test program must be below the build's tests folder");
    folder = folder.parent_path();
  }
  return folder.parent_path() / path;
}

/// Returns the path of the `quorate` command.
[[nodiscard]] inline std::string cli_program() {
  return built_file("runtime/quorate");
}

}  // namespace quorate::testing
