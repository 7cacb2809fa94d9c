// SPDX-License-Identifier: BSD-3-Clause
// The path of commands, queries and streams from a node's client ports to its roles.
#pragma once

#include "actors/service.hpp"
#include "runtime/node/shell/node_host.hpp"
#include "runtime/placement/planner_setup.hpp"
#include "runtime/ports/gateway/data_backend.hpp"
#include "runtime/recovery/history_watch.hpp"

namespace quorate {

class node_data final : public data_backend {
public:
  /// The references must outlive the object.
  struct parts {
    node_host& host;
    const store& state;
    const history_watch& history;
    reply_router replies;
    std::shared_ptr<access_control> access;
    node_id self;
    std::string machine;  ///< the state machine's name
    std::shared_ptr<const state_machine> instance = {};
    planner_setup planning = {};
    std::function<void(const client_request&)> changes_users =
        {};  ///< called before such a command is submitted
  };

  explicit node_data(parts given) : parts_(std::move(given)) {}

  void submit(std::vector<client_request> requests) override;
  void subscribe(feed_subscribe request) override { parts_.host.subscribe(std::move(request)); }
  void credit(feed_credit credit) override { parts_.host.give_credit(credit); }
  [[nodiscard]] std::shared_ptr<const store_view> state(service_id service) const override;
  [[nodiscard]] std::shared_ptr<const store_view> local_state(service_id service) const override;
  [[nodiscard]] shared_view shards() const override { return parts_.host.shard_view(); }
  [[nodiscard]] std::vector<waiting_keyspace> waiting_keyspaces(const shard_view& view) const override;
  [[nodiscard]] health_state health() const override;
  [[nodiscard]] std::uint32_t level() const override;
  [[nodiscard]] bool has_services() const override { return is_services_machine(parts_.machine); }
  [[nodiscard]] const state_machine* hosted_machine() const override { return parts_.instance.get(); }
  [[nodiscard]] crash_notes* crashes() const override { return parts_.host.program().crashes.get(); }
  [[nodiscard]] call_prober* probes() const override { return parts_.host.program().probes.get(); }
  [[nodiscard]] const pool_interface* find_pool(std::string_view name) const override;
  [[nodiscard]] std::vector<std::string> pool_names() const override;
  [[nodiscard]] status check_route(std::string_view path) const override;
  [[nodiscard]] std::shared_ptr<access_control> access() const override { return parts_.access; }

private:
  [[nodiscard]] std::shared_ptr<const store_view> view_of(service_id service) const;

  parts parts_;
};

}  // namespace quorate
