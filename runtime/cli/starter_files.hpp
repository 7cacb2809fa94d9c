// SPDX-License-Identifier: BSD-3-Clause
// The files of samples/starter, which cmake/starter.cmake builds into the program.
#pragma once

#include <string_view>
#include <vector>

namespace quorate::cli {

struct starter_file {
  std::string_view name;
  std::string_view text;
};

[[nodiscard]] std::vector<starter_file> starter_files();

}  // namespace quorate::cli
