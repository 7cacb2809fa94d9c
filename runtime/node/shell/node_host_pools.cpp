// SPDX-License-Identifier: BSD-3-Clause
// Connects a node's roles to its pools.
#include "runtime/client/in_process_backend.hpp"
#include "runtime/framework/pools/instances/pool_host.hpp"
#include "runtime/framework/pools/pool_router.hpp"
#include "runtime/framework/pools/pool_service.hpp"
#include "runtime/messages/shell/pool_type_ids.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/node/shell/node_runner.hpp"
#include "runtime/ports/auth/access_control.hpp"
#include "runtime/routing/router.hpp"
#include "runtime/shards/pool_members.hpp"

#include <caf/send.hpp>

namespace quorate {

void node_host::attach_pools(node_host_setup& setup) {
  pools_ = std::move(setup.pools);
  if (!pools_)
    return;
  ENSURE(setup.shards != nullptr, "the pool roles need the shard roles' view of the cluster");
  in_process_backend::options session{.cluster = setup.node.cluster, .pool_loop = setup.loop};
  for (const auto& keyspace : setup.node.shards.keyspaces)
    session.more_awaited_keyspaces.insert(keyspace.name());
  pool_node_links own;
  own.report = [this](instance_reports reports) {
    if (const auto service = local_role<pool_service>(*environment_->links))
      caf::anon_send(service, own_, std::move(reports));
  };
  own.warn = [this](const std::string& warning) {
    environment_->log(severity::warning, "pool_service", warning);
  };
  own.is_refused = [access = setup.access](const std::string& principal) {
    const auto rules = access ? access->rules() : nullptr;
    return rules && rules->judged() && !rules->recognize(principal);
  };
  own.may_see_failures = [access = setup.access](const std::string& principal) {
    const auto rules = access ? access->rules() : nullptr;
    const auto who = rules ? rules->recognize(principal) : std::nullopt;
    return !rules || !rules->judged() || (who && rules->is_admin(*who));
  };
  own.level = [access = setup.access] {
    return access && access->setup().level ? access->setup().level() : UINT32_MAX;
  };
  own.connect = [this, session,
                 seeds = prng{setup.seed + (own_.boot.value << 32U) + (own_.node.value << 16U)}](
                    const std::string& principal) mutable {
    session.principal = principal;
    session.seed = threads_ ? 0 : seeds.next() | 1U;
    auto connection = std::make_shared<in_process_backend>(system_, session);
    connection->attach(0, environment_->links->own().find(lasting_role(role_kind::client_service)));
    return connection;
  };
  setup.node.pools = pools_->attach(std::move(own));
  for (const auto& pool : setup.node.pools->pools) {
    if (pool.is_hosted)
      setup.node.protocols.push_back(std::string{pool_entry_prefix} + pool.listed_name());
    if (pool.is_hosted && pool.is_singleton == false && !pool.is_virtual)
      setup.node.protocols.push_back(std::string{unleased_entry_prefix} + pool.name);
  }
}

void node_host::submit_to_pools(const client_request& request) {
  const auto pools = local_role<pool_router>(*environment_->links);
  const auto admission = local_role<router>(*environment_->links);
  if ((!pools || !admission) && has_verb(request.body, pool_verb::cancel))
    return;
  if (!pools || !admission)
    return replies_.deliver({{request.id, errc::not_founded, payload{"this node has no cluster yet"}}});
  if (request.kind != request_kind::write)
    return caf::anon_send(pools, own_, survey_pools{request.id});
  const auto timeout =
      std::min<duration>(request.timeout, limits::pool_time_max) / std::chrono::milliseconds{1};
  pool_submission submitted{request.who, {}};
  submitted.calls.list.push_back(
      {request.id.value, static_cast<std::uint32_t>(timeout), request.is_idempotent, request.body});
  caf::anon_send(admission, own_, std::move(submitted));
}

pool_figures node_host::figures_of_pools() const {
  return pools_ ? pools_->figures() : pool_figures{};
}

bool node_host::begin_pool_drain() {
  const auto service = local_role<pool_service>(*environment_->links);
  if (!service || !local_role<pool_router>(*environment_->links))
    return false;
  caf::anon_send(service, own_, drain_pools{});
  return true;
}

}  // namespace quorate
