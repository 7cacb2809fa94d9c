// SPDX-License-Identifier: BSD-3-Clause
// Turns reports of slow or traced requests into spans and log lines.
#pragma once

#include "actors/token_bucket.hpp"
#include "runtime/observe/span_export.hpp"
#include "runtime/observe/stage_board.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace quorate {

/// Keeps one node's spans, exports them, and logs slow requests. `report` and `add_votes` are not reentrant.
class request_tracer {
public:
  /// Only after a quiet time. Under a steady stream of slow requests, one a second is logged.
  static constexpr std::uint64_t slow_lines_per_second = 10;
  /// How long, and for how many traced batches, a vote is awaited.
  static constexpr duration vote_wait_max = std::chrono::seconds{30};
  static constexpr std::size_t awaited_votes_max = 1'024;
  static constexpr duration export_log_interval = std::chrono::minutes{1};

  struct setup {
    std::string cluster;
    std::string node;
    std::string collector;            ///< the URL of an OTLP endpoint; empty: spans are not exported
    std::function<time_point()> now;  ///< the monotonic clock of request and batch times
    std::function<std::string(node_id)> name_of;
    std::function<void(const std::string& line)> warn;
  };

  explicit request_tracer(setup given);

  /// Where the node's roles record the progress of batches.
  [[nodiscard]] stage_board& stages() { return stages_; }

  /// Returns true if the caller should ask the other nodes to add their votes for the request's batch.
  [[nodiscard]] bool report(const request_report& request);
  /// Logs how many slow requests were left out, at most once a second. Call it regularly, and not during `report`.
  void log_omitted();
  /// Logs that the export has begun to fail, at most once in `export_log_interval`, and that it works again.
  /// Call it like `log_omitted`.
  void log_export_state();
  /// Spans that the collector has not got. Thread-safe.
  [[nodiscard]] std::uint64_t dropped_spans() const { return collector_ ? collector_->dropped() : 0; }
  /// Adds this node's votes for batches that other nodes have traced. A vote that is not durable yet is added by
  /// a later call, so call it regularly, also with no batches, and from one thread at a time.
  void add_votes(const std::vector<traced_batch>& batches);
  /// Returns the trace as a JSON object; nothing if this node has no span of it.
  [[nodiscard]] std::optional<std::string> find(const std::string& trace) const;
  /// Stores and exports them. Thread-safe.
  void keep(std::vector<span> spans);

private:
  [[nodiscard]] bool may_log_slow_request();
  void log_slow_request(const request_report& request, const stage_times& parts,
                        const std::optional<reached_stages>& batch);
  [[nodiscard]] std::chrono::nanoseconds wall_clock_offset() const;

  setup setup_;
  stage_board stages_;
  kept_traces traces_;
  std::unique_ptr<span_export> collector_;
  bool is_export_logged_as_failing_ = false;
  time_point export_logged_until_{};
  detail::token_bucket slow_lines_{std::chrono::seconds{1}, std::chrono::seconds{slow_lines_per_second}};
  time_point omitted_since_{};
  std::uint64_t omitted_ = 0;
  std::vector<std::pair<traced_batch, time_point>> awaited_votes_;  ///< with their deadlines
};

}  // namespace quorate
