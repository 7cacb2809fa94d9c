// SPDX-License-Identifier: BSD-3-Clause
// Copies a store to an empty one as files, without reading its rows.
#pragma once

#include "actors/errors.hpp"
#include "actors/ids.hpp"

#include <string>
#include <string_view>

namespace quorate {

/// The files of one state, as a stream of bytes that only a `file_sink` understands. One thread at a time uses it.
class file_source {
public:
  virtual ~file_source() = default;

  /// Names the format and the origin of the files. Not empty.
  [[nodiscard]] virtual std::string description() const = 0;
  /// Begins the stream anew, without what the sink has. The first call fixes the state. `held`: from file_sink::begin.
  virtual void begin(std::string_view held) = 0;
  /// Appends about `bytes` to `out`, or nothing while the files are not ready. Returns false at the end. After an error
  /// the stream ends early, which the sink notices.
  [[nodiscard]] virtual bool read(std::string& out, std::size_t bytes) = 0;
};

/// Collects the files for disk_backed::take_files. No failure affects the store. One thread at a time uses it.
class file_sink {
public:
  virtual ~file_sink() = default;

  /// Whether this store can open the files of that source.
  [[nodiscard]] virtual bool accepts(std::string_view description) const = 0;
  /// Expects a new stream, and returns what it has kept of earlier ones from the same origin. \pre accepts(description)
  [[nodiscard]] virtual std::string begin(std::string_view description) = 0;
  [[nodiscard]] virtual status write(std::string_view bytes) = 0;
  /// Succeeds if all files are complete, intact and durable.
  [[nodiscard]] virtual status finish() = 0;
  /// Deletes the files.
  virtual void discard() = 0;

  [[nodiscard]] virtual std::uint64_t held_bytes() const = 0;
  /// The next index of the state in the files. \pre finished
  [[nodiscard]] virtual log_index index() const = 0;
};

}  // namespace quorate
