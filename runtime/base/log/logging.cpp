// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/log/logging.hpp"

#include "actors/outbox.hpp"
#include "actors/wording.hpp"
#include "runtime/base/log/last_line.hpp"
#include "runtime/base/log/log_file.hpp"
#include "runtime/base/log/log_levels.hpp"
#include "runtime/base/log/log_writer.hpp"
#include "runtime/encoding/controls.hpp"

#include <nlohmann/json.hpp>
#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/sink.h>

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <memory>
#include <mutex>

namespace quorate {

namespace {

constexpr std::array<std::string_view, 6> level_names = {"trace", "debug", "info", "warn", "error", "off"};

/// Severities from this number on are written.
std::atomic<int> threshold{static_cast<int>(severity::error) + 1};

std::string json_string(std::string_view text) {
  return encoding::escape_json_controls(
      nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

std::unique_ptr<spdlog::formatter> formatter_for(std::string_view node, log_format format) {
  const auto json = format != log_format::text;
  std::string pattern =
      json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%eZ","level":"%l",)" : "%Y-%m-%dT%H:%M:%S.%eZ %L ";
  if (format == log_format::etcd_json)
    pattern += R"("ts":"%Y-%m-%dT%H:%M:%S.%fZ",)";
  for (const auto c : json ? "\"node\":" + json_string(node) + "," : printable(node))
    pattern += c == '%' ? std::string{"%%"} : std::string{c};
  pattern += json ? "%v}" : node.empty() ? "%v" : " %v";
  // UTC: the lines of nodes in several places can be laid side by side.
  return std::make_unique<spdlog::pattern_formatter>(pattern, spdlog::pattern_time_type::utc, "\n");
}

/// What stands behind a letter in a prefix like "acceptor g0 e12".
void append_number_of(std::string& out, std::string_view word, char letter, std::string_view name) {
  if (word.size() > 1 && word[0] == letter &&
      word.find_first_not_of("0123456789", 1) == std::string_view::npos)
    out.append(",\"").append(name).append("\":").append(word.substr(1));
}

std::string_view area_of(std::string_view prefix) {
  return prefix.substr(0, prefix.find(' '));
}

/// The line behind its time, its level and the node's name.
std::string composed(std::string_view prefix, std::string_view line, log_format format) {
  if (format != log_format::text) {
    auto out = "\"area\":" + json_string(area_of(prefix));
    for (auto rest = prefix; rest.find(' ') != std::string_view::npos;) {
      rest.remove_prefix(rest.find(' ') + 1);
      append_number_of(out, area_of(rest), 'g', "group");
      append_number_of(out, area_of(rest), 'e', "epoch");
    }
    if (format == log_format::etcd_json)
      out += ",\"caller\":" + json_string(area_of(prefix)) + ",\"msg\":" + json_string(line);
    return out + ",\"message\":" + json_string(line);
  }
  auto text = printable(prefix);
  if (!text.empty() && !line.empty())
    text += ' ';
  return encoding::escape_controls(text + printable(line));
}

std::string formatted(spdlog::formatter& formatter, const spdlog::details::log_msg& msg) {
  spdlog::memory_buf_t line;
  formatter.format(msg, line);
  return {line.data(), line.size()};
}

/// Stands in the place of lines that nobody has taken.
std::string missing_line(spdlog::formatter& formatter, log_format format, std::size_t count) {
  const auto text = composed("log",
                             std::to_string(count) + (count == 1 ? " line was" : " lines were") +
                                 " dropped here: the log reader did not keep up",
                             format);
  return formatted(formatter, {"", spdlog::level::warn, text});
}

class writer_sink final : public spdlog::sinks::sink {
public:
  writer_sink(int descriptor, std::string_view node, log_format format, log_writer::renewal renew)
      : formatter_(formatter_for(node, format)),
        writer_(
            descriptor,
            [own = std::shared_ptr{formatter_for(node, format)}, format](std::size_t count) {
              return missing_line(*own, format, count);
            },
            std::move(renew)) {}

  void log(const spdlog::details::log_msg& msg) override {
    const std::lock_guard lock{mutex_};
    writer_.write(formatted(*formatter_, msg));
  }
  void flush() override {}
  void set_pattern(const std::string&) override {}
  void set_formatter(std::unique_ptr<spdlog::formatter>) override {}
  void await_written(std::chrono::milliseconds within) { static_cast<void>(writer_.flush(within)); }

private:
  std::mutex mutex_;
  std::unique_ptr<spdlog::formatter> formatter_;
  log_writer writer_;
};

struct open_log {
  std::shared_ptr<writer_sink> sink;
  std::shared_ptr<spdlog::logger> logger;
  std::shared_ptr<log_file> file;  ///< null: it goes to stderr
  std::shared_ptr<log_levels> levels;
  log_format format = log_format::text;
  std::shared_ptr<const std::function<void(severity, const std::string&)>> hears;
};
std::array<std::atomic<std::uint64_t>, 5> line_counts;  // by severity

std::mutex current_mutex;
// Lives for as long as any thread that might log, beyond the end of main.
open_log& current() {
  static auto* const log = new open_log;
  return *log;
}

open_log current_log() {
  const std::lock_guard lock{current_mutex};
  return current();
}

/// The least severity that `level` shows, as a number; one above all for off.
int threshold_of(log_level level) {
  switch (level) {
  case log_level::trace:
    return static_cast<int>(severity::trace);
  case log_level::debug:
    return static_cast<int>(severity::debug);
  case log_level::info:
    return static_cast<int>(severity::info);
  case log_level::warn:
    return static_cast<int>(severity::warning);
  case log_level::error:
    return static_cast<int>(severity::error);
  case log_level::off:
    break;
  }
  return static_cast<int>(severity::error) + 1;
}

spdlog::level::level_enum spdlog_level(severity level) {
  switch (level) {
  case severity::trace:
    return spdlog::level::trace;
  case severity::debug:
    return spdlog::level::debug;
  case severity::info:
    return spdlog::level::info;
  case severity::warning:
    return spdlog::level::warn;
  case severity::error:
    break;
  }
  return spdlog::level::err;
}

}  // namespace

std::optional<log_level> log_level_of(std::string_view name) {
  for (std::size_t i = 0; i < level_names.size(); ++i)
    if (level_names[i] == name)
      return static_cast<log_level>(i);
  return std::nullopt;
}

std::string_view name_of(log_level level) {
  return level_names[static_cast<std::size_t>(level)];
}

status start_logging(std::string_view node, log_level level, const log_target& to) {
  open_log log;
  log.format = to.format;
  log_writer::renewal renew;
  auto descriptor = -1;
  if (to.file.empty()) {
    // A descriptor of the log's own: nobody else writes to it, closes it or gets its number.
    descriptor = ::fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (descriptor < 0)
      descriptor = STDERR_FILENO;
  } else {
    log.file = std::make_shared<log_file>(to.file);
    descriptor = log.file->open();
    if (descriptor < 0)
      return failure{errc::io_failed, "--log-file: cannot write " + to.file + ": " + std::strerror(errno)};
    renew = [file = log.file, name = printable(node)](std::uint64_t written) {
      const auto other = file->renew(written);
      if (other >= 0)
        last_lines_to(other, name);
      return other;
    };
  }
  log.sink = std::make_shared<writer_sink>(descriptor, node, to.format, std::move(renew));
  log.logger = std::make_shared<spdlog::logger>("quorate", log.sink);
  log.levels = std::make_shared<log_levels>(level);
  // log_enabled has decided already.
  log.logger->set_level(spdlog::level::trace);
  last_lines_to(descriptor, printable(node));
  {
    const std::lock_guard lock{current_mutex};
    log.hears = current().hears;
    std::swap(current(), log);
  }
  threshold.store(threshold_of(level));
  return std::nullopt;
}

void reopen_log() {
  if (const auto open = current_log(); open.file)
    open.file->reopen();
}

void set_log_level(log_level level, std::string_view area, std::chrono::seconds how_long) {
  const auto open = current_log();
  if (!open.levels)
    return;
  using clock = log_levels::clock;
  open.levels->set(area, level, how_long.count() > 0 ? std::optional{clock::now() + how_long} : std::nullopt);
  threshold.store(threshold_of(open.levels->lowest()));
}

void refresh_log_levels() {
  if (const auto open = current_log(); open.levels && open.levels->refresh(log_levels::clock::now()))
    threshold.store(threshold_of(open.levels->lowest()));
}

std::string log_levels_text() {
  const auto open = current_log();
  return open.levels ? open.levels->text() : "{}";
}

void hear_log(std::function<void(severity, const std::string&)> hear) {
  const std::lock_guard lock{current_mutex};
  current().hears =
      hear ? std::make_shared<const std::function<void(severity, const std::string&)>>(std::move(hear))
           : nullptr;
}

std::array<std::uint64_t, 5> logged_lines() {
  std::array<std::uint64_t, 5> out{};
  for (std::size_t i = 0; i < out.size(); ++i)
    out[i] = line_counts[i].load(std::memory_order_relaxed);
  return out;
}

bool log_enabled(severity level) noexcept {
  return static_cast<int>(level) >= threshold.load(std::memory_order_relaxed);
}

void log(severity level, std::string_view prefix, std::string_view line) {
  if (!log_enabled(level))
    return;
  const auto open = current_log();
  if (!open.logger || static_cast<int>(level) < threshold_of(open.levels->of(area_of(prefix))))
    return;
  line_counts[static_cast<std::size_t>(level)].fetch_add(1, std::memory_order_relaxed);
  if (open.hears && level >= severity::info)
    (*open.hears)(level, composed(prefix, line, log_format::text));
  const auto text = composed(prefix, line, open.format);
  // Not as a format: braces in it mean nothing. spdlog keeps its own exceptions.
  open.logger->log(spdlog_level(level), spdlog::string_view_t{text.data(), text.size()});
}

void flush_logging(std::chrono::milliseconds within) {
  if (const auto open = current_log(); open.sink)
    open.sink->await_written(within);
}

}  // namespace quorate
