// SPDX-License-Identifier: BSD-3-Clause
// The etcd API as one of a node's client ports.
#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/etcd/api/gateway.hpp"
#include "runtime/etcd/api/services.hpp"
#include "runtime/etcd/node/etcd_boot.hpp"
#include "runtime/etcd/node/etcd_module.hpp"
#include "runtime/etcd/node/etcd_ports.hpp"
#include "runtime/observe/metrics_page.hpp"
#include "runtime/recovery/configured_http.hpp"
#include "runtime/server/node_access.hpp"

#include <algorithm>
#include <system_error>

namespace quorate::etcd {

namespace {

time_counts sum_of(const time_counts& a, const time_counts& b) {
  auto counts = a.counts();
  for (std::size_t i = 0; i < counts.size(); ++i)
    counts[i] += b.counts()[i];
  return {counts, a.sum() + b.sum()};
}

/// Adds the figures that are reported for both ports together.
void add_write_figures(http_traffic& all, const etcd_traffic& etcd) {
  all.writes = sum_of(all.writes, etcd.writes);
  all.refused += etcd.refused;
  all.gaps = sum_of(all.gaps, etcd.gaps);
  all.open_gap = std::max(all.open_gap, etcd.open_gap);
  all.recent_gap = std::max(all.recent_gap, etcd.recent_gap);
  all.longest_gap = std::max(all.longest_gap, etcd.longest_gap);
}

void add_etcd_calls(figures_sampler::counters& totals, const etcd_traffic& etcd) {
  totals.gauges.set_watches(totals.gauges.watches() + static_cast<std::uint32_t>(etcd.watchers));
  for (const auto& [name, method] : etcd.methods)
    for (const auto& [code, count] : method.codes) {
      totals.etcd_requests += count;
      totals.reads += name == "etcdserverpb.KV/Range" && code == "OK" ? count : 0;
    }
}

options gateway_options_of(const booted_node& node) {
  const auto& spec = node.spec;
  options settings;
  settings.tls = node.tls && spec.tls.clients;
  settings.metrics_open = spec.observe.metrics_open;
  settings.limits.in_flight_max = spec.limits.requests_in_flight;
  settings.request_timeout = spec.timeouts.request;
  settings.trace_ratio = spec.observe.trace_ratio;
  settings.suspect_timeout = spec.timeouts.suspect;
  settings.progress_interval = spec.etcd.progress;
  settings.slow_request = spec.observe.slow_request;
  return settings;
}

/// Its addresses come from etcd's flags in etcd mode, and from the spec otherwise.
class api_port final : public client_port {
public:
  [[nodiscard]] edge_id edge() const override { return gateway_edge; }

  [[nodiscard]] status check(const booted_node& node) const override {
    return check_etcd_encryption(node.spec, node.self);
  }

  [[nodiscard]] status bind(booted_node& node, const node_spec& addresses) override {
    node.serves_etcd = true;
    if (node.etcd)
      return bind_client_urls(node, node.etcd->settings());
    node.etcd_addresses = endpoint(node.self.etcd_host, node.self.etcd_port);
    return take_value(listening_socket::open(addresses.etcd_host, addresses.etcd_port, "etcd clients"),
                      node.etcd_port);
  }

  [[nodiscard]] std::shared_ptr<void> refuse_clients(const booted_node& node,
                                                     std::uint64_t connections_max) const override try {
    auto server =
        std::make_shared<grpc_server>(grpc_options{.connections_max = connections_max, .is_stand_in = true});
    add_starting_probes(*server);
    const auto ignore_refusal = [](const std::string& /*address*/, const std::string& /*why*/) {};
    return server->start_on(share_etcd_listeners(node, ignore_refusal)) ? nullptr : server;
  } catch (const std::system_error&) {
    return nullptr;
  }

  [[nodiscard]] port_figures connect(const services& with) override {
    log_ = with.hooks.log;
    record_refusal_ = with.access.refusal_recorder("etcd");
    auto settings = gateway_options_of(with.node);
    settings.on_removed = with.hooks.removed;
    grpc_options port;
    port.connections_max = with.connections_max;
    port.allowed_origins = with.node.spec.allowed_origins;
    port.allows_host = [hosts = with.node.etcd ? with.node.etcd->settings().hosts
                                               : configured_hosts(with.node.spec),
                        control = with.access.control()](std::string_view host) {
      return hosts.allows(host) || (control->rules() && control->rules()->judged());
    };
    port.warn = [this](const std::string& line) { log_->write(severity::warning, "etcd", line); };
    if (with.node.etcd)
      with.node.etcd->configure(settings, port);
    server_ = std::make_unique<grpc_server>(std::move(port));
    gateway_ = std::make_unique<gateway>(*server_, settings, with.data, with.admin, with.monitor);
    return figures_of(*gateway_);
  }

  [[nodiscard]] status start(booted_node& node,
                             std::function<void(const std::function<void()>&)> guard) override {
    ENSURE(server_ != nullptr, "the etcd port starts before it is connected to the node");
    auto listeners = share_etcd_listeners(node, record_refusal_);
    // The ports must close when the server stops.
    node.etcd_port = {};
    node.etcd_listeners.clear();
    if (auto failed = server_->start_on(std::move(listeners), std::move(guard)))
      return failed;
    log_->write(severity::info, "node", "serves the etcd API on " + node.etcd_addresses);
    return std::nullopt;
  }

  void answer(std::vector<client_reply> replies) override { gateway_->answer(std::move(replies)); }
  void feed(std::vector<feed_part> parts) override { gateway_->feed(std::move(parts)); }

  void stop() override {
    if (server_)
      server_->stop();
  }

private:
  std::shared_ptr<node_logger> log_;
  std::function<void(const std::string& address, const std::string& why)> record_refusal_;
  std::unique_ptr<grpc_server> server_;
  std::unique_ptr<gateway> gateway_;
};

}  // namespace

std::unique_ptr<client_port> make_client_port() {
  return std::make_unique<api_port>();
}

port_figures figures_of(const gateway& port) {
  return {
      .add_to_metrics =
          [&port](metric_facts& facts) { add_write_figures(facts.http, facts.etcd.emplace(port.traffic())); },
      .add_to_sample =
          [&port](http_traffic& all, figures_sampler::counters& totals) {
            const auto calls = port.traffic(true);
            add_write_figures(all, calls);
            for (const auto& [code, count] : calls.commands)
              all.commands[code] += count;
            add_etcd_calls(totals, calls);
          },
      .own_series = etcd_metrics_page};
}

}  // namespace quorate::etcd
