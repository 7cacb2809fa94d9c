// SPDX-License-Identifier: BSD-3-Clause
// Shows how far a long transfer is, on a terminal or in the log of a job.
#pragma once

#include "runtime/cli/output.hpp"

#include <unistd.h>

namespace quorate::cli {

class transfer_progress {
public:
  /// `total` is in bytes, and `verb` is such as "read".
  transfer_progress(std::string name, std::uint64_t total, std::string verb)
      : name_(std::move(name)), total_(total), verb_(std::move(verb)) {}

  void add(std::size_t bytes) {
    bytes_ += bytes;
    const auto text = name_ + ": " + size_text(bytes_) + " of " + size_text(total_) + " " + verb_;
    line_.show(text);
    // Shared by all transfers of the command, which may each be short.
    static auto noted = std::chrono::steady_clock::now();
    if (const auto now = std::chrono::steady_clock::now();
        now - noted >= std::chrono::seconds{5} && ::isatty(STDERR_FILENO) == 0) {
      noted = now;
      print_note(text);
    }
  }

private:
  std::string name_;
  std::uint64_t total_;
  std::string verb_;
  std::uint64_t bytes_ = 0;
  progress_line line_;
};

}  // namespace quorate::cli
