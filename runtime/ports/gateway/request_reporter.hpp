// SPDX-License-Identifier: BSD-3-Clause
// Chooses the requests to trace, and reports the traced and the slow ones to the node.
#pragma once

#include "actors/prng.hpp"
#include "runtime/encoding/trace_context.hpp"
#include "runtime/messages/request_report.hpp"

#include <functional>

namespace quorate {

class access_control;

/// For the port's thread.
class request_reporter {
public:
  /// `trace_ratio` applies to requests whose caller does not say whether they are traced. `report` may be
  /// empty. `access` must outlive the object.
  request_reporter(double trace_ratio, std::function<void(const request_report&)> report,
                   const access_control& access);

  /// Begins a trace for that share of the calls.
  [[nodiscard]] std::optional<trace_context> sample();
  /// Returns 16 random hexadecimal digits.
  [[nodiscard]] std::string draw_span_id();
  /// Reports a request that is slow or has a trace. Returns the value of the response's `traceparent`; empty
  /// if the request is not traced.
  std::string report(request_report request);

private:
  double trace_ratio_;
  std::function<void(const request_report&)> report_;
  const access_control& access_;
  prng chances_;
};

}  // namespace quorate
