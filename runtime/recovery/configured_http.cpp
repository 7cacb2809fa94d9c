// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/recovery/configured_http.hpp"

#include "runtime/ports/http/pages/pages.hpp"

#include <algorithm>
#include <cctype>

namespace quorate {

host_filter configured_hosts(const cluster_spec& spec) {
  // With TLS, the client has compared the name with the node's certificate.
  if (!spec.tls.ca.empty() && spec.tls.clients)
    return {};
  host_filter hosts{spec.allowed_hosts, spec.insecure};
  for (const auto& node : spec.nodes)
    hosts.names.insert(hosts.names.end(), {node.host, node.http_host, node.etcd_host});
  for (auto& name : hosts.names) {
    std::ranges::transform(name, name.begin(),
                           [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
    if (name.ends_with('.'))
      name.pop_back();
  }
  return hosts;
}

http_options configured_http(const cluster_spec& spec, const node_spec& self) {
  using std::chrono::milliseconds;
  http_options options;
  options.node = self.name;
  options.pages = http_pages();
  options.hosts = configured_hosts(spec);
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
