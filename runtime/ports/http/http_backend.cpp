// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_backend.hpp"

#include "runtime/ports/auth/access_control.hpp"

#include <functional>

namespace quorate {

edge_backend http_backend(data_backend& data, admin_backend& admin, monitor_backend& monitor,
                          std::optional<web_file> (*console_files)(std::string_view name)) {
  edge_backend out;
  out.data = &data;
  out.submit = std::bind_front(&data_backend::submit, &data);
  out.subscribe = std::bind_front(&data_backend::subscribe, &data);
  out.credit = std::bind_front(&data_backend::credit, &data);
  out.state = std::bind_front(&data_backend::state, &data);
  out.health = std::bind_front(&data_backend::health, &data);
  out.check_route = std::bind_front(&data_backend::check_route, &data);
  out.services = data.has_services();
  out.access = data.access();
  const auto& access = out.access->setup();
  out.rules = access.rules;
  out.needs = access.needs;
  out.audit = access.audit;
  out.audit_writes = access.audit_writes;
  out.audit_reads = access.audit_reads;

  out.admin = &admin;
  out.welcome = std::bind_front(&admin_backend::welcome, &admin);
  out.backup = std::bind_front(&admin_backend::backup, &admin);
  out.snapshot = [&admin] {
    wire::SnapshotHead head;
    return admin.backup(head);
  };
  out.balance = std::bind_front(&admin_backend::set_balancer, &admin);
  out.set_log = std::bind_front(&admin_backend::set_log, &admin);
  out.log_levels = std::bind_front(&admin_backend::log_levels, &admin);

  out.monitor = &monitor;
  out.cluster = std::bind_front(&monitor_backend::cluster, &monitor);
  out.checks = std::bind_front(&monitor_backend::checks, &monitor);
  out.metrics = std::bind_front(&monitor_backend::metrics, &monitor);
  out.trace = std::bind_front(&monitor_backend::trace, &monitor);
  out.warn = std::bind_front(&monitor_backend::warn, &monitor);
  out.sample = std::bind_front(&monitor_backend::sample, &monitor);
  out.report = std::bind_front(&monitor_backend::report, &monitor);
  if (console_files != nullptr) {
    out.console = std::bind_front(&monitor_backend::console, &monitor);
    out.file = console_files;
  }
  return out;
}

http_answer unless_level_is_outdated(http_answer answer, const edge_backend& node) {
  if (answer.status != 400 || node.monitor == nullptr || error_code_of(answer) != "not_spoken")
    return answer;
  const auto cluster = node.monitor->status_of_cluster();
  if (!cluster.level_may_be_outdated)
    return answer;
  return error_answer(
      cluster.health.why == errc::state_differs ? errc::state_differs : errc::no_quorum,
      "This node has not caught up, so it cannot tell whether the cluster's feature level allows "
      "this request; not executed. Try another node.");
}

}  // namespace quorate
