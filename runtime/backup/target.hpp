// SPDX-License-Identifier: BSD-3-Clause
// A place that holds backups: a directory, or a prefix in an S3 bucket.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::backups {

using byte_sink = std::function<void(std::string_view)>;

/// A file is missing or has the wrong content. Other errors say nothing about a backup's state.
class damaged_backup : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// A file that gets its name in `commit`. The destructor discards it otherwise.
/// Durability: the content and the name are durable when `commit` returns.
class file_writer {
public:
  file_writer() = default;
  file_writer(const file_writer&) = delete;
  file_writer& operator=(const file_writer&) = delete;
  virtual ~file_writer() = default;

  virtual void write(std::string_view bytes) = 0;
  virtual void commit() = 0;
};

struct listed_file {
  std::string path;  ///< relative to the listed folder; that of a subfolder ends in "/"
  std::uint64_t bytes = 0;
  std::int64_t modified_s = 0;  ///< since 1970
};

enum class listing : std::uint8_t { children, all_files };

/// A directory target adds this to the name of a file until it is committed.
inline constexpr std::string_view partial_suffix = ".part";

/// Paths are relative to the target. A folder is empty or ends in "/". Thread-safe. All functions block, and throw
/// std::runtime_error.
class target {
public:
  virtual ~target() = default;

  /// The path as a user would write it.
  [[nodiscard]] virtual std::string location(const std::string& path) const = 0;
  /// A folder that does not exist is empty.
  [[nodiscard]] virtual std::vector<listed_file> list(const std::string& folder, listing depth) const = 0;
  /// Throws `damaged_backup` if there is no such file.
  virtual void read(const std::string& path, const byte_sink& sink) const = 0;
  /// \pre this object outlives the writer
  [[nodiscard]] virtual std::unique_ptr<file_writer> create(const std::string& path) const = 0;
  /// Also removes the folders that become empty. A missing file is no error.
  virtual void remove(const std::string& path) const = 0;
  /// Frees what killed writers have left below the folder, and `list` does not show.
  virtual void discard_unfinished(const std::string& folder) const = 0;

  void put(const std::string& path, std::string_view content) const;
};

struct target_options {
  int cancel_descriptor = -1;  ///< reads and requests fail once it is readable
  bool is_hurried = false;     ///< one short attempt for each request, to clean up after a failure
  /// A request is repeated for at least this long while the store is unavailable.
  std::chrono::milliseconds outage_max{0};
  /// Gets the error before a request is repeated. Optional; it must outlive the target.
  const std::function<void(const std::string&)>* on_retry = nullptr;

  /// Waits for `ms`. Throws std::runtime_error as soon as the caller has cancelled.
  void pause(int ms) const;
};

[[nodiscard]] bool is_s3_url(std::string_view text);

/// Touches nothing yet. Throws std::invalid_argument for a wrong URL or wrong S3 settings.
[[nodiscard]] std::unique_ptr<target> open_target(const std::string& text, target_options options = {});

}  // namespace quorate::backups
