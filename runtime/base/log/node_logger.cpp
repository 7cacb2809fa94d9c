// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/log/node_logger.hpp"

#include "actors/outbox.hpp"
#include "actors/wording.hpp"
#include "runtime/base/log/log_levels.hpp"
#include "runtime/encoding/controls.hpp"

#include <atomic>
#include <mutex>

namespace quorate {

namespace {

class global_logger final : public node_logger {
public:
  [[nodiscard]] bool enabled(severity level) const override { return log_enabled(level); }
  void write(severity level, std::string_view prefix, std::string_view line) override {
    log(level, prefix, line);
  }
  void set_level(log_level level, std::string_view area, std::chrono::seconds how_long) override {
    set_log_level(level, area, how_long);
  }
  void refresh_levels() override { refresh_log_levels(); }
  [[nodiscard]] std::string levels_text() const override { return log_levels_text(); }
  void listen(sink listener) override { hear_log(std::move(listener)); }
  [[nodiscard]] std::array<std::uint64_t, 5> line_counts() const override { return logged_lines(); }
};

bool shows(log_level level, severity line) {
  static_assert(static_cast<int>(log_level::trace) == static_cast<int>(severity::trace) &&
                static_cast<int>(log_level::error) == static_cast<int>(severity::error));
  return static_cast<int>(line) >= static_cast<int>(level);
}

class sink_logger final : public node_logger {
public:
  sink_logger(log_level level, sink to) : levels_(level), lowest_(level), to_(std::move(to)) {}

  [[nodiscard]] bool enabled(severity level) const override { return shows(lowest_, level); }

  void write(severity level, std::string_view prefix, std::string_view line) override {
    if (!enabled(level) || !shows(levels_.of(prefix.substr(0, prefix.find(' '))), level))
      return;
    const auto text = encoding::escape_controls(
        printable(prefix) + (prefix.empty() || line.empty() ? "" : " ") + printable(line));
    ++counts_[static_cast<std::size_t>(level)];
    const std::lock_guard lock{mutex_};
    if (listener_ && level >= severity::info)
      listener_(level, text);
    try {
      if (to_)
        to_(level, text);
    } catch (...) {
      // A failing log must not stop the node, and there is nowhere to report it.
    }
  }

  void set_level(log_level level, std::string_view area, std::chrono::seconds how_long) override {
    levels_.set(area, level,
                how_long.count() > 0 ? std::optional{log_levels::clock::now() + how_long} : std::nullopt);
    lowest_ = levels_.lowest();
  }
  void refresh_levels() override {
    if (levels_.refresh(log_levels::clock::now()))
      lowest_ = levels_.lowest();
  }
  [[nodiscard]] std::string levels_text() const override { return levels_.text(); }

  void listen(sink listener) override {
    const std::lock_guard lock{mutex_};
    listener_ = std::move(listener);
  }
  [[nodiscard]] std::array<std::uint64_t, 5> line_counts() const override {
    std::array<std::uint64_t, 5> out{};
    for (std::size_t i = 0; i < out.size(); ++i)
      out[i] = counts_[i];
    return out;
  }

private:
  log_levels levels_;
  std::atomic<log_level> lowest_;
  std::array<std::atomic<std::uint64_t>, 5> counts_{};
  std::mutex mutex_;  ///< serializes the calls of both sinks
  sink to_;
  sink listener_;
};

}  // namespace

std::shared_ptr<node_logger> process_logger() {
  return std::make_shared<global_logger>();
}

std::shared_ptr<node_logger> callback_logger(log_level level, node_logger::sink to) {
  return std::make_shared<sink_logger>(level, std::move(to));
}

}  // namespace quorate
