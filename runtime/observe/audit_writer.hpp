// SPDX-License-Identifier: BSD-3-Clause
// Writes the files of the audit log on a thread of its own.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

namespace quorate {

/// Appends lines in the order of the calls, and rotates the files. Thread-safe.
/// Invariant: no caller waits longer than `wait_max`, and none waits while the disk is known to hang. The callers are event loops,
/// which also answer probes.
class audit_writer {
public:
  static constexpr std::chrono::seconds wait_max{1};
  static constexpr std::size_t queued_bytes_max = std::size_t{4} << 20;

  /// The treatment of a line that the disk does not take in time.
  enum class if_late : std::uint8_t { withdraw, keep };

  audit_writer(std::string path, std::uint64_t file_bytes_max, int files_max);
  /// Writes the queued lines.
  ~audit_writer();
  audit_writer(const audit_writer&) = delete;
  audit_writer& operator=(const audit_writer&) = delete;

  /// Returns whether the line is in the file. One that is being written cannot be withdrawn, and may appear later.
  [[nodiscard]] bool write(std::string text, if_late late);
  /// Returns how many lines found the queue full, and forgets them. Returns 0 until the queue is empty again.
  [[nodiscard]] std::uint64_t take_dropped();

private:
  using clock = std::chrono::steady_clock;
  class file;
  struct line {
    std::string text;
    std::optional<bool> is_written = {};
  };

  [[nodiscard]] bool may_wait(clock::time_point now) const;
  void run();

  const std::unique_ptr<file> file_;  ///< only the thread uses it
  std::mutex mutex_;
  std::condition_variable queued_;
  std::condition_variable written_;
  std::deque<std::shared_ptr<line>> queue_;
  std::size_t queued_bytes_ = 0;
  std::uint64_t dropped_ = 0;
  std::optional<clock::time_point> writing_since_;
  clock::time_point slow_until_ = {};  ///< each long wait moves it ahead by twice its length
  bool is_stopping_ = false;
  std::thread thread_;  ///< the last member, because it uses the others
};

}  // namespace quorate
