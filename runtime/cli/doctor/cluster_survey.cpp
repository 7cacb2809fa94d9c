// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/cluster_survey.hpp"

#include "runtime/base/sockets/ip_address.hpp"
#include "runtime/cli/requests/value_texts.hpp"

#include <thread>

namespace quorate::cli {

namespace {

void read_metrics(const std::string& page, node_report& report) {
  constexpr std::string_view label = "version=\"";
  for (const auto& line : split_words(page, "\n")) {
    if (const auto at = line.find(label); line.starts_with("quorate_node_info{") && at != std::string::npos)
      report.version = line.substr(at + label.size(), line.find('"', at + label.size()) - at - label.size());
    if (line.starts_with("quorate_quarantines_total"))
      report.quarantines = std::strtoull(line.c_str() + line.rfind(' ') + 1, nullptr, 10);
    if (line.starts_with("quorate_pool_")) {
      auto& waiting = report.pool_calls_waiting[split_words(line, "\"").at(1)];
      if (line.starts_with("quorate_pool_calls_waiting{"))
        waiting = std::strtoull(line.c_str() + line.rfind(' ') + 1, nullptr, 10);
    }
    if (line.starts_with("quorate_tls_certificate_expiry_timestamp_seconds")) {
      const auto seconds = std::clamp(std::strtod(line.c_str() + line.rfind(' ') + 1, nullptr), 0.0, 1e12);
      report.certificate_expiry =
          std::min(report.certificate_expiry.value_or(INT64_MAX), static_cast<std::int64_t>(seconds));
    }
  }
}

/// `page` is the response to GET /cluster, which may be an error.
bool is_loading(const nlohmann::json& page) {
  return page.is_object() && text_of(page, "loading") == "true" && text_of(page, "founded") != "true";
}

void query_node(common settings, node_report& report) {
  settings.nodes = endpoint_text(report.address);
  settings.pin = nullptr;  // The report says which cluster and lineage the node has.
  try {
    auto node = settings.cluster();
    const auto get = [&node](const std::string& target) {
      return node.ask({"GET", target, {}, {}, false, repetition::no_retry});
    };
    const auto response = get("/cluster");
    report.rejected = response.status == 401 || response.status == 403;
    if (response.status != 200) {
      report.loading = is_loading(nlohmann::json::parse(response.body, nullptr, false));
      throw refused{response};
    }
    auto view = parse_object(response.body);
    if (!view.contains("node") || !view.contains("log"))
      throw std::runtime_error{"this is not a Quorate node"};
    if (!report.expected_name.empty() && text_of(view, "node") != report.expected_name)
      throw std::runtime_error{"this address belongs to " + text_of(view, "node")};
    if (const auto ready = get("/readyz"); ready.status != 200)
      report.readiness = parse_object(ready.body);
    const auto metrics = get("/metrics").body;
    read_metrics(metrics, report);
    if (metrics.contains("quorate_actor_commands_total"))
      report.actors = parse_object(get("/actors/status").body);
    if (metrics.contains("quorate_handler_suspensions"))
      report.programs = parse_object(get("/programs").body);
    if (view.contains("shards")) {
      const auto listing = local_keyspaces(node);
      report.keyspaces = parse_keyspaces(listing);
      report.waiting_keyspaces = parse_waiting_keyspaces(listing);
      report.keyspace_listing = listing;
    }
    report.loading = is_loading(view);
    report.view = std::move(view);
  } catch (const std::exception& e) {
    report.error = e.what();
  }
}

void query_from(std::size_t first, const common& settings, std::vector<node_report>& reports) {
  std::vector<std::jthread> threads;
  threads.reserve(reports.size() - first);
  for (auto i = first; i < reports.size(); ++i)
    threads.emplace_back([&, i] { query_node(settings, reports[i]); });
}

/// Returns where this client can reach a node that `source` lists.
std::optional<http_client::address> client_address(const nlohmann::json& node,
                                                   const http_client::address& source) {
  const auto http = split_endpoint(text_of(node, "http"));
  if (!http || is_wildcard(http->first))
    return std::nullopt;
  const http_client::address found{http->first, http->second, source.scheme};
  // Another machine's loopback address is not ours.
  return found.is_local() && !source.is_local() ? std::nullopt : std::optional{found};
}

}  // namespace

std::string node_report::name() const {
  return responded() ? text_of(view, "node") : expected_name.empty() ? address.text() : expected_name;
}

std::vector<node_report> survey_cluster(const common& c) {
  // Bad settings are a usage error, not a problem of every node.
  static_cast<void>(c.cluster());
  std::vector<node_report> reports;
  for (const auto& address : http_client::parse_addresses(c.nodes))
    reports.push_back({address});
  query_from(0, c, reports);

  const auto listed = reports;
  for (const auto& source : listed)
    for (const auto* list : {"members", "observers", "last_known"})
      for (const auto& node : list_of(source.view, list)) {
        const auto name = text_of(node, "name");
        const auto address = client_address(node, source.address);
        const auto known = std::ranges::find_if(reports, [&](const node_report& r) {
          return r.name() == name || (address && r.address.text() == address->text());
        });
        if (known == reports.end() && address)
          reports.push_back({*address, name, true});
        else if (known != reports.end() && known->expected_name.empty())
          known->expected_name = name;
      }
  query_from(listed.size(), c, reports);

  std::vector<node_report> distinct;
  for (auto& report : reports)
    if (std::ranges::none_of(distinct, [&](const node_report& r) {
          return r.responded() && report.responded() &&
                 text_of(r.view, "disk") == text_of(report.view, "disk");
        }))
      distinct.push_back(std::move(report));
  return distinct;
}

}  // namespace quorate::cli
