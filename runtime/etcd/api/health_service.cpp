// SPDX-License-Identifier: BSD-3-Clause
// grpc.health.v1 and the HTTP endpoints for probes and monitoring.
#include "runtime/base/sockets/url.hpp"
#include "runtime/etcd/api/etcd.pb.h"
#include "runtime/etcd/api/services.hpp"
#include "runtime/messages/error_detail.hpp"
#include "runtime/ports/http/http_target.hpp"

#include <algorithm>
#include <array>
#include <span>

namespace quorate::etcd {

namespace {

constexpr std::chrono::milliseconds health_poll_interval{500};
constexpr std::string_view plain_text_type = "text/plain; charset=utf-8";
constexpr std::string_view json_type = "application/json";

/// etcd's checks. Each stands for some of the node's own.
constexpr std::array<std::string_view, 1> etcd_liveness_checks = {"serializable_read"};
constexpr std::array<std::string_view, 3> etcd_readiness_checks = {"data_corruption", "linearizable_read",
                                                                   "serializable_read"};

bool has_parameter(const grpc_call& call, std::string_view parameter) {
  const auto query = percent_decoded(call.query(), true).value_or(std::string{call.query()});
  return ("&" + query + "&").find("&" + std::string{parameter} + "&") != std::string::npos;
}

bool all_pass(const std::vector<health_check>& checks) {
  return std::ranges::all_of(checks, [](const health_check& check) { return check.fault.empty(); });
}

/// Why the store takes no requests even with a majority; empty if it does.
std::string store_fault_of(context& node) {
  if (const auto why = node.unsupported())
    return why->text;
  if (node.is_starting())
    return "this member has not been ready since its start";
  const auto head = node.local_head();
  return head && head->closed ? "an import is in progress; see quorate import-etcd --status" : "";
}

std::vector<health_check> readiness_of(context& node) {
  auto checks = node.monitor().checks(false);
  checks.push_back({"etcd", store_fault_of(node), errc::not_spoken});
  return checks;
}

void respond_to_probe(grpc_call& call, const std::vector<health_check>& checks) {
  const auto passed = all_pass(checks);
  std::string body;
  if (!passed || has_parameter(call, "verbose") || has_parameter(call, "verbose=true"))
    for (const auto& check : checks)
      body += check.fault.empty() ? "[+]" + check.name + " ok\n"
                                  : "[-]" + check.name + " failed: " + check.fault + "\n";
  call.respond(passed ? 200 : 503, plain_text_type, passed ? body + "ok\n" : body);
}

/// The check of etcd that `check` is a part of; empty if there is none.
std::string_view etcd_check_of(const health_check& check) {
  if (check.why == errc::state_differs)
    return "data_corruption";
  if ((check.why == errc::disk_full && check.name != "log") || check.name == "disk")
    return {};
  return check.name == "cluster" || check.name == "log" ? "linearizable_read" : "serializable_read";
}

health_check summary_of(std::string_view etcd_check, const std::vector<health_check>& checks) {
  const auto failed = std::ranges::find_if(checks, [etcd_check](const health_check& check) {
    return !check.fault.empty() && etcd_check_of(check) == etcd_check;
  });
  return {std::string{etcd_check}, failed == checks.end() ? "" : failed->fault};
}

/// Responds with all checks that the query does not exclude, by their own name or by etcd's.
void respond_with_checks(grpc_call& call, std::vector<health_check> checks,
                         std::span<const std::string_view> etcd_checks) {
  const auto is_excluded = [&call](std::string_view name) {
    return !name.empty() && has_parameter(call, "exclude=" + std::string{name});
  };
  std::erase_if(checks, [&](const health_check& check) {
    return is_excluded(check.name) || is_excluded(etcd_check_of(check));
  });
  auto all = checks;
  for (const auto name : etcd_checks)
    if (!is_excluded(name))
      all.push_back(summary_of(name, checks));
  respond_to_probe(call, all);
}

/// Adds a probe at `path`, and each of etcd's checks below it.
void add_probe(context& node, const std::string& path, std::span<const std::string_view> etcd_checks,
               std::vector<health_check> (*checks_of)(context&)) {
  node.server().add(grpc_endpoint{path, [&node, etcd_checks, checks_of](const grpc_call_ptr& call) {
                                    respond_with_checks(*call, checks_of(node), etcd_checks);
                                  }});
  for (const auto name : etcd_checks)
    node.server().add(
        grpc_endpoint{path + "/" + std::string{name}, [&node, name, checks_of](const grpc_call_ptr& call) {
                        respond_to_probe(*call, {summary_of(name, checks_of(node))});
                      }});
}

/// `reason` is one of etcd's, or empty if the node is healthy.
void respond_with_health(grpc_call& call, std::string_view reason) {
  const std::string healthy = reason.empty() ? "true" : "false";
  call.respond(reason.empty() ? 200 : 503, json_type,
               R"({"health":")" + healthy + R"(","reason":")" + std::string{reason} + "\"}");
}

void get_health(context& node, const grpc_call_ptr& call) {
  const auto health = node.refresh_cluster().health;
  const auto is_full = (!health.ok && health.why == errc::disk_full) || node.is_over_quota();
  if (is_full && !has_parameter(*call, "exclude=NOSPACE"))
    return respond_with_health(*call, "ALARM NOSPACE");
  if (!health.ok && health.why == errc::state_differs && !has_parameter(*call, "exclude=CORRUPT"))
    return respond_with_health(*call, "ALARM CORRUPT");
  // Liveness probes ask this, and a restart does not bring a majority back.
  if (has_parameter(*call, "serializable=true"))
    return respond_with_health(*call, all_pass(node.monitor().checks(true)) ? "" : "RANGE ERROR");
  if (!node.cluster().has_majority)
    return respond_with_health(*call, "RAFT NO LEADER");
  // The alarms were judged above.
  const auto fails = [](const health_check& check) {
    return !check.fault.empty() &&
           (check.name == "log" || (check.why != errc::disk_full && check.why != errc::state_differs));
  };
  if (std::ranges::any_of(readiness_of(node), fails))
    return respond_with_health(*call, "RANGE ERROR");
  node.catch_up(node.options().request_timeout, [call](const client_reply& reply) {
    // All members share an overload, so it takes none out of service.
    const auto serves = reply.code == errc::ok || has_reason(reply.body, error_reason::overload);
    respond_with_health(*call, serves ? "" : "RANGE ERROR");
  });
}

void get_metrics(context& node, const grpc_call_ptr& call) {
  const auto right = node.options().metrics_open ? required_right::none : required_right::observe;
  node.authorize(call, {.right = right}, [&node, call](const caller& result) {
    if (!result.denied)
      return call->respond(200, "text/plain; version=0.0.4; charset=utf-8", node.monitor().sampled_metrics());
    const auto anonymous = result.denied->text == errors::no_user.text;
    call->respond(anonymous ? 401 : http_status_of(result.denied->code), plain_text_type,
                  result.denied->text + "\n");
  });
}

/// Anybody may open thousands of health streams, so those that are due in one turn share the checks.
bool is_serving(context& node) {
  thread_local grpc_server::clock::time_point checked_at;
  thread_local auto serving = false;
  if (std::exchange(checked_at, node.server().now()) != node.server().now())
    serving = all_pass(readiness_of(node));
  return serving;
}

std::string serving_status(context& node, bool known_service) {
  using response_type = pb::HealthCheckResponse;
  response_type response;
  if (known_service)
    response.set_status(is_serving(node) ? response_type::SERVING : response_type::NOT_SERVING);
  else
    response.set_status(response_type::SERVICE_UNKNOWN);
  return response.SerializeAsString();
}

void send_status_changes(context& node, const std::weak_ptr<grpc_call>& stream, bool known_service,
                         std::string sent) {
  const auto call = stream.lock();
  if (!call || call->ended())
    return;
  if (auto present = serving_status(node, known_service); present != sent && call->writable()) {
    call->send(present);
    sent = std::move(present);
  }
  node.server()
      .after(health_poll_interval,
             [&node, stream, known_service, sent] { send_status_changes(node, stream, known_service, sent); })
      .detach();
}

}  // namespace

void serve_health_check(const rpc& in) {
  pb::HealthCheckRequest request;
  if (!in.parse(request))
    return;
  if (!request.service().empty())
    return in.call->finish(grpc_code::not_found, "unknown service");
  in.call->reply(serving_status(in.node, true));
}

void serve_health_watch(const rpc& in) {
  pb::HealthCheckRequest request;
  if (in.parse(request))
    send_status_changes(in.node, in.call, request.service().empty(), {});
}

void add_starting_probes(grpc_server& server) {
  for (const auto* path : {"/livez", "/livez/serializable_read"})
    server.add(grpc_endpoint{path, [](const grpc_call_ptr& call) { respond_to_probe(*call, {}); }});
  server.add(grpc_endpoint{"/health", [](const grpc_call_ptr& call) {
                             respond_with_health(
                                 *call, has_parameter(*call, "serializable=true") ? "" : "RAFT NO LEADER");
                           }});
}

void add_endpoints(context& node) {
  const auto add = [&node](std::string path, std::function<void(const grpc_call_ptr&)> on_get) {
    node.server().add(grpc_endpoint{std::move(path), std::move(on_get)});
  };
  add("/version", [](const grpc_call_ptr& call) {
    call->respond(200, json_type,
                  R"({"etcdserver":")" + std::string{server_version} + R"(","etcdcluster":")" +
                      std::string{cluster_version} + "\"}");
  });
  add("/health", [&node](const grpc_call_ptr& call) { get_health(node, call); });
  add_probe(node, "/livez", etcd_liveness_checks, [](context& own) { return own.monitor().checks(true); });
  add_probe(node, "/readyz", etcd_readiness_checks, readiness_of);
  add("/metrics", [&node](const grpc_call_ptr& call) { get_metrics(node, call); });
}

}  // namespace quorate::etcd
