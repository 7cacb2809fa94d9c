// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/remote_cluster.hpp"

#include "runtime/client/network_session.hpp"

namespace quorate {

remote_cluster::remote_cluster(caf::actor_system& system, const remote_options& options)
    : cluster_access(system) {
  check(options.handles);
  auto settings = client_options::from(
      {{.curl_config = options.curl_config, .token_file = options.token_file, .identity = options.identity},
       options.nodes,
       options.cluster});
  settings.limits.deadline = options.handles.timeout;
  settings.on_warning = options.on_warning;
  connect(std::make_shared<network_session>(std::move(settings)), options.handles);
}

}  // namespace quorate
