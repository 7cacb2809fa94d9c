// SPDX-License-Identifier: BSD-3-Clause
// Spans: what a node has done for a trace.
#pragma once

#include "runtime/messages/request_report.hpp"
#include "runtime/observe/stage_board.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// Times are of the wall clock, ns since 1970.
struct span {
  std::string trace;  ///< 32 hexadecimal digits
  std::string id;     ///< 16
  std::string parent;
  std::string name;
  std::int64_t begin_ns = 0;
  std::int64_t end_ns = 0;
  std::vector<std::pair<std::string, std::string>> attributes = {};
  std::string tracestate = {};
};

/// The stages of a request, in order, with how long each took: they add up to the time from its end to its answer.
using stage_times = std::vector<std::pair<std::string_view, duration>>;
[[nodiscard]] stage_times stages_of(const request_report& r, const std::optional<reached_stages>& batch);

/// The span of the request itself, and one for each stage. `ahead`: how far the wall clock is ahead of the one that was measured by.
/// Every call draws new span IDs, except that a request which `owns_votes` (kept_traces::claim_votes)
/// gets the ID that other nodes compute for the parent of their votes.
[[nodiscard]] std::vector<span> spans_of(const request_report& r, const stage_times& stages,
                                         const std::string& node, std::chrono::nanoseconds ahead,
                                         bool owns_votes = false);
/// What this member did for a batch of the node `asked`: it made its vote durable. Nothing where it knows the batch no more.
[[nodiscard]] std::optional<span> vote_span(const traced_batch& what, const std::string& asked,
                                            const std::optional<reached_stages>& batch,
                                            const std::string& node, std::chrono::nanoseconds ahead);

/// The same on all nodes, so that nobody has to pass it on.
[[nodiscard]] std::string span_id(std::string_view trace, std::string_view node, std::string_view name);

/// One trace, as the text of a JSON object.
[[nodiscard]] std::string trace_text(const std::string& trace, const std::vector<span>& spans);
/// Spans as OpenTelemetry's collectors take them (https://opentelemetry.io/docs/specs/otlp/, JSON over HTTP).
[[nodiscard]] std::string otlp_text(const std::vector<span>& spans, const std::string& cluster,
                                    const std::string& node);

/// The last thousand traces that this node has spans of. Thread-safe.
class kept_traces {
public:
  static constexpr std::size_t traces_max = 1'000;
  static constexpr std::size_t spans_max = 100;  ///< of one trace

  void add(const std::vector<span>& spans);
  [[nodiscard]] std::vector<span> find(const std::string& trace) const;
  /// Returns true for at most one request per trace and batch: the one under which that batch's votes appear.
  [[nodiscard]] bool claim_votes(const request_report& request);

private:
  using claim = std::pair<std::string, batch_id>;
  static constexpr std::size_t claims_max = 4'096;

  mutable std::mutex mutex_;
  std::map<std::string, std::vector<span>, std::less<>> traces_;
  std::deque<std::string> order_;
  std::set<claim> claims_;
  std::deque<std::pair<claim, time_point>> claim_order_;  ///< with the end of the request that made it
  time_point forgotten_until_ = time_point::min();        ///< the latest such end among dropped claims
};

}  // namespace quorate
