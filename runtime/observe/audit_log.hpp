// SPDX-License-Identifier: BSD-3-Clause
// The audit log of a node: who did what, and from where.
#pragma once

#include "runtime/messages/audit_entry.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace quorate {

class audit_writer;

/// Lines of JSON in `<data-dir>/audit.log`, readable by the node's user alone; ten files of 64 MiB, the oldest goes. Thread-safe.
/// Of refusals that are alike only so many a minute are written, and then how many there were: who is refused must not fill a disk.
/// If the file is moved or deleted, the next line starts a new one.
class audit_log {
public:
  struct limits {
    std::uint64_t file_bytes_max = std::uint64_t{64} << 20;
    int files_max = 10;
    std::uint64_t alike_max = 10;  ///< refusals a minute
  };

  audit_log(std::string path, std::string node) : audit_log(std::move(path), std::move(node), limits{}) {}
  audit_log(std::string path, std::string node, limits most);
  ~audit_log();
  audit_log(const audit_log&) = delete;
  audit_log& operator=(const audit_log&) = delete;

  /// False where it could not be written, or not within audit_writer::wait_max: then what needs to be written down must not be done.
  bool write(const audit_entry& entry);
  /// Writes the counts of suppressed rejections whose minute has ended by `now`. Call it about once a second.
  void flush(std::chrono::steady_clock::time_point now = std::chrono::steady_clock::now());

private:
  [[nodiscard]] bool append(const audit_entry& entry);
  /// Writes the counts of the periods that began before `before`, and forgets them.
  void end_periods(std::chrono::steady_clock::time_point before);

  const std::string node_;
  const limits most_;
  const std::unique_ptr<audit_writer> writer_;
  std::mutex mutex_;  ///< guards `alike_`
  struct refusals {
    std::chrono::steady_clock::time_point since;
    std::uint64_t count = 0;
    audit_entry suppressed = {};  ///< the first one that was not written
  };
  std::map<std::string, refusals> alike_;
};

}  // namespace quorate
