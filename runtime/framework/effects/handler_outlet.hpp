// SPDX-License-Identifier: BSD-3-Clause
// Takes the log lines and spans of a node's handlers. Nothing that a handler computes depends on it.
#pragma once

#include "actors/ids.hpp"
#include "actors/token_bucket.hpp"

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace quorate {

namespace limits {
inline constexpr std::size_t log_line_bytes_max = 1'024;  ///< of a handler's text
inline constexpr std::size_t log_lines_of_call_max = 100;
inline constexpr std::int64_t log_lines_per_second = 100;  ///< of a node, after a burst of ten times as many
}  // namespace limits

/// One call of a handler in a sampled trace. It has no key, body or text of the user's data.
struct handler_span {
  std::string cause;  ///< trace_links, of the parent and of this span
  std::string own;
  std::string_view kind;  ///< "actor", "workflow" or "pool"
  std::string actor;
  std::string message;
  std::string_view error = {};  ///< a fixed word; empty if it has succeeded
  duration took{};
  time_point ended{};  ///< on the clock of actor_meters; 0: just now
};

/// What one call of a handler has to tell.
struct handler_notes {
  std::uint64_t identity = 0;
  std::vector<std::string> lines = {};
  std::vector<handler_span> spans = {};
};

/// Returns `ACTOR "KEY" trace=ID`, without the parts that are missing. Any key becomes printable text.
[[nodiscard]] std::string describe_entity(std::string_view actor, std::optional<std::string_view> key,
                                          std::string_view link);

/// Any thread may use it. It drops everything while it has no sink.
class handler_outlet {
public:
  /// It is called from several threads at once.
  using sink = std::function<void(const handler_notes&)>;

  /// A call of the earlier sink may still be running afterwards.
  void connect(sink given);
  void write(const handler_notes& notes) const;

private:
  std::atomic<std::shared_ptr<const sink>> sink_;
};

/// Limits the rate of a node's lines.
class log_line_budget {
public:
  /// Returns the line to write, which counts those that were left out before it, or nothing to leave it out.
  [[nodiscard]] std::optional<std::string> admit(const std::string& line, time_point now);

private:
  detail::token_bucket lines_{duration{std::chrono::seconds{1}} / limits::log_lines_per_second,
                              std::chrono::seconds{10}};
  std::uint64_t omitted_ = 0;
};

/// Gathers the notes of the batch that its thread executes, and writes them at its end. Without one, they are dropped, so only the
/// replica that has proposed a batch reports it, and a replay of the log does not.
class batch_notes {
public:
  explicit batch_notes(bool is_reported);
  ~batch_notes();
  batch_notes(const batch_notes&) = delete;
  batch_notes& operator=(const batch_notes&) = delete;

  [[nodiscard]] static bool are_wanted();
  /// Replaces the notes of an earlier execution of the same call, which the executor has undone. \pre are_wanted()
  static void add(handler_outlet& outlet, handler_notes notes);
  void write();

private:
  batch_notes* outer_;
  handler_outlet* outlet_ = nullptr;
  std::vector<handler_notes> calls_;
  std::unordered_map<std::uint64_t, std::size_t> places_;  ///< in `calls_`, by identity
};

}  // namespace quorate
