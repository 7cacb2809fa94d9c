// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/configured_http.hpp"

#include "runtime/ports/http/pages/pages.hpp"

namespace quorate {

http_options configured_http(const cluster_spec& spec, const node_spec& self) {
  using std::chrono::milliseconds;
  http_options options;
  options.node = self.name;
  options.pages = http_pages();
  options.restricted = is_restricted(spec, self);
  options.allowed_origins = spec.allowed_origins;
  options.streams_max = spec.limits.streams;
  options.requests_in_flight_max = spec.limits.requests_in_flight;
  options.answer_timeout = std::chrono::duration_cast<milliseconds>(spec.timeouts.request);
  options.slow_request = std::chrono::duration_cast<milliseconds>(spec.observe.slow_request);
  options.trace_ratio = spec.observe.trace_ratio;
  if (spec.observe.metrics_open)
    options.open_page = "/metrics";
  return options;
}

}  // namespace quorate
