// SPDX-License-Identifier: BSD-3-Clause
// The interfaces of a node that does not belong to a cluster yet.
#pragma once

#include "runtime/ports/gateway/edge_backend.hpp"

namespace quorate {

/// Has no data, and refuses all administration. A subclass supplies `health`, and answers the requests and streams,
/// since only it knows the gateway.
class unjoined_backend : public data_backend, public admin_backend, public monitor_backend {
public:
  unjoined_backend();

  /// The result points to this object.
  [[nodiscard]] edge_backend interfaces() { return {this, this, this}; }

  void subscribe(feed_subscribe) override {}
  void credit(feed_credit) override {}
  [[nodiscard]] std::shared_ptr<const store_view> state(service_id) const override { return nullptr; }
  [[nodiscard]] shared_view shards() const override { return nullptr; }
  [[nodiscard]] bool has_joined() const override { return false; }
  [[nodiscard]] std::uint32_t level() const override { return 0; }
  [[nodiscard]] bool has_services() const override { return false; }
  [[nodiscard]] status check_route(std::string_view) const override { return {}; }
  [[nodiscard]] std::shared_ptr<access_control> access() const override { return access_; }

  void reconfigure(reconfiguration_request request, std::function<void(reconfiguration_reply)> done) override;
  void administer(keyspace_admin request, std::function<void(const client_reply&)> done) override;
  [[nodiscard]] std::optional<std::string> welcome(disk_id) const override { return std::nullopt; }
  [[nodiscard]] std::function<bool(std::string&)> backup(wire::SnapshotHead&) const override { return {}; }
  [[nodiscard]] status set_balancer(balancers::chosen_policy policy) override;
  [[nodiscard]] status set_log(const log_request& request) override;
  [[nodiscard]] std::string log_levels() const override { return "{}"; }

  [[nodiscard]] std::string cluster() const override { return "{}"; }
  [[nodiscard]] std::vector<health_check> checks(bool alive) const override;
  [[nodiscard]] std::string metrics() const override { return {}; }
  [[nodiscard]] std::optional<std::string> trace(const std::string&) const override { return std::nullopt; }
  [[nodiscard]] std::string console(std::uint64_t) const override { return "{}"; }
  void warn(const std::string&) override {}
  void sample(const http_traffic&) override {}
  void report(const request_report&) override {}

private:
  std::shared_ptr<access_control> access_;
};

}  // namespace quorate
