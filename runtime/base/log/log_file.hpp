// SPDX-License-Identifier: BSD-3-Clause
// The files that a log goes to.
#pragma once

#include "actors/errors.hpp"

#include <atomic>
#include <cstdint>
#include <string>

namespace quorate {

/// A log's newest file, and some earlier ones beside it: FILE, FILE.1, FILE.2, …, the oldest goes. Made for the thread of a
/// log_writer; only `reopen` may be called by others.
class log_file {
public:
  static constexpr std::uint64_t bytes_max = std::uint64_t{64} << 20;
  static constexpr int files_max = 5;

  explicit log_file(std::string path, std::uint64_t most = bytes_max) : path_(std::move(path)), most_(most) {}

  /// Opens it to be written behind what is there; only its owner can read it. -1, and errno, where that fails.
  [[nodiscard]] int open();
  /// See log_writer::renewal: a new file where this one is full, or was moved away.
  [[nodiscard]] int renew(std::uint64_t written);
  /// Somebody has moved it: the next line begins it anew.
  void reopen() { moved_ = true; }

private:
  const std::string path_;
  const std::uint64_t most_;
  std::uint64_t before_ = 0;  ///< bytes that were there when it was opened
  std::atomic<bool> moved_ = false;
};

}  // namespace quorate
