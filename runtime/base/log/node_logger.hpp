// SPDX-License-Identifier: BSD-3-Clause
// The destination of one node's log.
#pragma once

#include "runtime/base/log/logging.hpp"

#include <memory>

namespace quorate {

/// The log of one node. Each function behaves like its counterpart in logging.hpp. Thread-safe.
class node_logger {
public:
  using sink = std::function<void(severity level, const std::string& line)>;

  virtual ~node_logger() = default;

  [[nodiscard]] virtual bool enabled(severity level) const = 0;
  virtual void write(severity level, std::string_view prefix, std::string_view line) = 0;

  virtual void set_level(log_level level, std::string_view area, std::chrono::seconds how_long) = 0;
  /// Reverts temporary levels that have expired.
  virtual void refresh_levels() = 0;
  [[nodiscard]] virtual std::string levels_text() const = 0;

  /// Also passes lines from `info` on to `listener`, which replaces the previous one and must not log.
  virtual void listen(sink listener) = 0;
  /// The number of lines so far, by severity.
  [[nodiscard]] virtual std::array<std::uint64_t, 5> line_counts() const = 0;
};

/// Returns a logger that writes to the process-wide log (`start_logging`).
[[nodiscard]] std::shared_ptr<node_logger> process_logger();

/// Returns a logger that passes "<prefix> <line>" to `to`, one line at a time and without control characters. It uses no
/// process-wide state. Exceptions from `to` are ignored. If `to` is null, only the listener gets lines.
[[nodiscard]] std::shared_ptr<node_logger> callback_logger(log_level level, node_logger::sink to);

}  // namespace quorate
