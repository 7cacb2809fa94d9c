// SPDX-License-Identifier: BSD-3-Clause
// A static file that a port serves.
#pragma once

#include <string_view>

namespace quorate {

/// A file of the console, and its type.
struct web_file {
  std::string_view bytes;
  std::string_view type;
};

}  // namespace quorate
