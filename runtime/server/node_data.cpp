// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_data.hpp"

#include "runtime/framework/pools/instances/pool_host.hpp"
#include "runtime/machines/services.hpp"
#include "runtime/observe/cluster_page.hpp"
#include "runtime/placement/admin_decision.hpp"
#include "runtime/server/route_support.hpp"
#include "runtime/state/machine_view.hpp"

namespace quorate {

void node_data::submit(std::vector<client_request> requests) {
  if (requests.empty())
    return;
  for (const auto& request : requests)
    if (request.about_users && request.kind == request_kind::write && parts_.changes_users)
      parts_.changes_users(request);
  const auto fence = parts_.history.fence();
  if (fence.empty())
    return parts_.host.submit(std::move(requests));
  std::vector<client_reply> refused;
  refused.reserve(requests.size());
  for (const auto& request : requests)
    refused.push_back({request.id, errc::not_founded, payload{fence}});
  parts_.replies.deliver(std::move(refused));
}

std::shared_ptr<const store_view> node_data::state(service_id service) const {
  return health().ok ? view_of(service) : nullptr;
}

std::shared_ptr<const store_view> node_data::local_state(service_id service) const {
  return parts_.host.figures().founded ? view_of(service) : nullptr;
}

std::shared_ptr<const store_view> node_data::view_of(service_id service) const {
  auto rows = std::make_shared<machine_view>(parts_.state.view());
  return has_services() ? view_of_service(std::move(rows), service) : rows;
}

std::vector<waiting_keyspace> node_data::waiting_keyspaces(const shard_view& view) const {
  return waiting_keyspaces_in(view, parts_.planning);
}

health_state node_data::health() const {
  return health_of(parts_.host.figures(), parts_.self);
}

std::uint32_t node_data::level() const {
  const auto record = parts_.host.figures().replica.epoch;
  return record ? record->level() : 0;
}

const pool_interface* node_data::find_pool(std::string_view name) const {
  return parts_.host.pools() != nullptr ? parts_.host.pools()->find(name) : nullptr;
}

std::vector<std::string> node_data::pool_names() const {
  return parts_.host.pools() != nullptr ? parts_.host.pools()->names() : std::vector<std::string>{};
}

status node_data::check_route(std::string_view path) const {
  return check_route_support(path, parts_.machine, [this] {
    const auto known = level();
    return known != 0 ? known : level_newest;
  });
}

}  // namespace quorate
