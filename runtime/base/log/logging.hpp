// SPDX-License-Identifier: BSD-3-Clause
// Log lines of a process, on stderr: "2026-11-27T12:00:00.123Z I n2 acceptor g0 e0 promised 5.n2".
#pragma once

#include "actors/errors.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

enum class severity : std::uint8_t;

/// From which severity on lines are written. `trace` adds every message that a role takes and everything that it asks
/// for.
enum class log_level : std::uint8_t { trace, debug, info, warn, error, off };

/// The level called "trace", "debug", "info", "warn", "error" or "off".
[[nodiscard]] std::optional<log_level> log_level_of(std::string_view name);

[[nodiscard]] std::string_view name_of(log_level level);

enum class log_format : std::uint8_t {
  text,  ///< "2026-11-27T12:00:00.123Z I n2 acceptor g0 e0 promised 5.n2"
  /// {"time":"2026-11-27T12:00:00.123Z","level":"info","node":"n2","area":"acceptor","group":0,"epoch":0,"message":"promised 5.n2"}
  json,
  /// Like `json`, and repeats time, area and message as "ts", "caller" and "msg" for collectors of etcd's log.
  etcd_json,
};

struct log_target {
  log_format format = log_format::text;
  std::string file = {};  ///< see log_file; empty: stderr
};

/// Lines carry the name of `node` from now on; empty where many nodes live in one process. They go to what stderr is
/// now, whatever becomes of descriptor 2 later. Before the first call nothing is logged. Any thread; a later call
/// replaces the earlier one.
status start_logging(std::string_view node, log_level level, const log_target& to = {});

/// Who has moved the log's file away wants another one. Nothing happens where the log goes to stderr.
void reopen_log();

/// Another level from now on, for the parts whose lines begin with this word, or for all (""); 0 s: until the next call.
void set_log_level(log_level level, std::string_view area, std::chrono::seconds how_long);
/// Takes back what was set for a time that is over: to be called now and then.
void refresh_log_levels();
/// What is set, as a JSON object.
[[nodiscard]] std::string log_levels_text();

/// From now on `hear` is told of every line from info on, on the thread that logs it; null: nobody is. It must not log.
void hear_log(std::function<void(severity level, const std::string& line)> hear);
/// Lines so far, by severity.
[[nodiscard]] std::array<std::uint64_t, 5> logged_lines();

/// Cheap: ask before putting a line together.
[[nodiscard]] bool log_enabled(severity level) noexcept;

/// Writes "<prefix> <line>", in one piece and without control characters, whatever `line` holds. `prefix`
/// says who speaks ("acceptor g0 e0") and may be empty. Any thread; never waits for whoever reads the log: see
/// runtime/base/log/log_writer.hpp for what is dropped then.
void log(severity level, std::string_view prefix, std::string_view line);

/// Waits until all lines so far are written, but not for longer than this.
void flush_logging(std::chrono::milliseconds within);

}  // namespace quorate
