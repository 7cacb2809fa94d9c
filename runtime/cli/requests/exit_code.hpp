// SPDX-License-Identifier: BSD-3-Clause
// The exit codes of `quorate`.
#pragma once

namespace quorate::cli {

/// Ends of the program.
enum exit_code : int {
  done = 0,
  failed = 1,     ///< refused, or nobody has answered
  misused = 2,    ///< the command line is wrong
  not_found = 3,  ///< there is no such key, lease or node
  unknown = 4,    ///< it may have been executed, or may still be
};

}  // namespace quorate::cli
