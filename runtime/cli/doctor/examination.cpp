// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/examination.hpp"

#include "runtime/cli/doctor/actor_diagnosis.hpp"
#include "runtime/cli/doctor/cluster_figures.hpp"
#include "runtime/cli/doctor/journal_diagnosis.hpp"
#include "runtime/cli/doctor/pool_diagnosis.hpp"
#include "runtime/cli/doctor/program_diagnosis.hpp"
#include "runtime/cli/doctor/workflow_diagnosis.hpp"
#include "runtime/cli/requests/value_texts.hpp"

#include <cstring>
#include <thread>

namespace quorate::cli {

namespace {

using nlohmann::json;
using std::chrono::milliseconds;

void check_access(common settings, const node_report& node, std::vector<finding>& findings) {
  settings.nodes = endpoint_text(node.address);
  auto to = settings.cluster();
  // Needs neither a majority nor a role.
  const auto me = parse_object(ask(to, {"GET", "/access/me"}).body);
  const auto is_open = !me.value("judged", true);
  if (is_open && me.value("certificate_required", false))
    findings.push_back(
        {"access", "",
         "access is open: anyone with a client certificate can read, write and administer the cluster",
         "To tell clients apart, add users with quorate user add, then run quorate access mode users.",
         true});
  else if (is_open)
    findings.push_back(
        {"access", "", "access is open: anyone who reaches a node can read, write and administer it",
         "Configure TLS (quorate cert init), add an administrator with quorate user add, then run "
         "quorate access mode users."});
  if (!node.view.value("majority", false))
    return;
  // A user without the permission gets an error.
  const auto overview = to.ask({"GET", "/access", {}, {}, false, repetition::no_retry});
  const auto page = overview.status == 200 ? parse_object(overview.body) : json::object();
  for (const auto& warning : list_of(page, "warnings"))
    findings.push_back(
        {"access", "", warning.get<std::string>(), "Review quorate role list and quorate user list.", true});
}

void check_quota(common settings, const node_report& node, std::vector<finding>& findings) {
  settings.nodes = endpoint_text(node.address);
  // Only etcd mode has a quota.
  const auto listed_members = list_of(node.view, "members");
  if (!node.view.value("majority", false) ||
      std::ranges::none_of(listed_members, [](const json& one) { return one.contains("etcd"); }))
    return;
  const auto history = settings.cluster().ask({"GET", "/history", {}, {}, false, repetition::no_retry});
  const auto page = history.status == 200 ? parse_object(history.body) : json::object();
  const auto quota = page.value("quota_bytes", 0.0);
  if (const auto used = page.value("quota_used_bytes", 0.0); quota > 0 && used >= 0.8 * quota)
    findings.push_back(
        {"quota", "",
         "keys and history use " + std::to_string(static_cast<std::int64_t>(100 * used / quota)) +
             " % of the quota" + (used >= quota ? ", so writes are refused" : ""),
         "Delete keys and compact, or raise --quota-backend-bytes on all members.", used < quota});
}

/// Rewrites a remedy that names flags or commands which etcd mode lacks.
void adapt_to_etcd_mode(finding& found) {
  auto& remedy = found.remedy;
  if (found.check == "certificate")
    remedy = "Renew it with the tool that issued it, such as kubeadm certs renew.";
  else if (found.check == "history" && remedy.starts_with("To keep"))
    remedy =
        "To keep this history, stop the members of the others. If it has no majority, start one member with "
        "--force-new-cluster. Then add the others with etcdctl member add, on empty directories.";
  else if (found.check == "access" && found.message.starts_with("access is open"))
    remedy = "Use --client-cert-auth, run etcdctl user add root, and then etcdctl auth enable.";
  else if (remedy.contains("--join=") || remedy.contains("old data directories with --join"))
    remedy += " Etcd mode has no --join: see \"Recovery\" in docs/operations/etcd-mode.md.";
  else if (const auto at = remedy.find("--join"); at != std::string::npos)
    remedy.replace(at, std::strlen("--join"), "an empty directory after etcdctl member add");
  for (const auto& [native, etcd] :
       {std::pair{"node_runtime --force-new-epoch", "etcd --force-new-cluster"},
        {"start it on an empty directory and ", ""},
        {"start it on a new one and run", "and run"},
        {"quorate member replace",
         "etcdctl member remove, then (with an empty directory) etcdctl member add"}})
    if (const auto at = remedy.find(native); at != std::string::npos)
      remedy.replace(at, std::strlen(native), etcd);
}

/// Watches the changes in progress, and returns those that make no progress within `patience`.
std::set<std::string> stuck_changes(const common& settings, std::vector<node_report>& reports,
                                    const examination_options& options) {
  const auto patience = options.stuck_after;
  // The checks of the shards say whether their replicas make progress.
  auto unchanged = pending_changes(reports, false);
  const auto until = std::chrono::steady_clock::now() + patience;
  while (!unchanged.empty() && std::chrono::steady_clock::now() < until) {
    options.show_progress("watching a reconfiguration: " + *unchanged.begin());
    std::this_thread::sleep_for(std::min(patience, milliseconds{500}));
    reports = survey_cluster(settings);
    const auto now = pending_changes(reports);
    std::erase_if(unchanged, [&](const std::string& change) { return !now.contains(change); });
  }
  return unchanged;
}

/// After a move or a new keyspace, replicas need a moment to start and to report it.
void await_starting_replicas(const common& settings, std::vector<node_report>& reports) {
  constexpr int surveys_max = 4;
  const auto is_settling = [](const keyspace_info& keyspace) {
    return std::ranges::any_of(
        keyspace.shards, [](const shard_info& shard) { return shard.available && shard.is_settling(); });
  };
  for (int i = 0; i < surveys_max && std::ranges::any_of(keyspaces_in(reports), is_settling); ++i) {
    std::this_thread::sleep_for(milliseconds{500});
    reports = survey_cluster(settings);
  }
}

}  // namespace

const std::vector<keyspace_info>& keyspaces_in(const std::vector<node_report>& reports) {
  static const std::vector<keyspace_info> none;
  const auto* reference = reference_report(reports);
  return reference == nullptr ? none : reference->keyspaces;
}

json last_backup_in(const std::vector<node_report>& reports) {
  const auto* reference = reference_report(reports);
  return reference == nullptr ? json{} : reference->view.value("backup", json{});
}

std::string last_backup_text(const json& backup) {
  return "the last backup is " + span_text(backup.value("age_s", std::uint64_t{0})) + " old (" +
         time_text(backup.value("saved_ms", std::int64_t{0}) / 1'000) + ", " +
         size_text(backup.value("bytes", std::uint64_t{0})) + ")";
}

examination_result examine_cluster(const common& settings, const examination_options& options) {
  auto reports = survey_cluster(settings);
  await_starting_replicas(settings, reports);
  const auto stuck = stuck_changes(settings, reports, options);
  auto findings = diagnose(reports, options.limits);
  diagnose_journals(reports, findings);
  std::ranges::move(diagnose_actors(reports, options.actor_delay_max), std::back_inserter(findings));
  std::ranges::move(diagnose_programs(reports, std::chrono::seconds{5}), std::back_inserter(findings));
  // A handler that hangs makes commands wait, however few they are.
  if (std::ranges::count(findings, program_checks::hang, &finding::check) > 0)
    std::erase_if(findings, [](const finding& one) { return one.check == "overload"; });
  std::ranges::move(diagnose_pools(settings, reports), std::back_inserter(findings));
  std::ranges::move(diagnose_workflows(settings, reports, options.actor_delay_max),
                    std::back_inserter(findings));
  for (const auto& change : pending_changes(reports))
    if (stuck.contains(change))
      findings.push_back(
          {"reconfiguration", "", "a reconfiguration is stuck: " + change,
           "Start the node that it waits for, let it catch up, or take it out with quorate member remove."});
    else
      findings.push_back({"reconfiguration", "", "a reconfiguration is in progress: " + change,
                          "Wait for it to finish.", true});
  const auto node = std::ranges::find_if(
      reports, [](const node_report& r) { return r.responded() && r.view.value("founded", false); });
  try {
    if (node != reports.end()) {
      check_access(settings, *node, findings);
      check_quota(settings, *node, findings);
    }
  } catch (const std::runtime_error& e) {
    findings.push_back({"unchecked", "", std::string{"access control was not checked: "} + e.what(),
                        "Run quorate doctor again.", true});
  }
  findings.append_range(options.client_findings);
  if (const auto backup = last_backup_in(reports);
      backup.is_object() && backup.value("age_s", std::int64_t{0}) >= options.backup_age_max.count() / 1'000)
    findings.push_back(
        {"backup", "", last_backup_text(backup), "Run quorate backup create, and check its schedule.", true});
  if (node != reports.end() && is_etcd_mode(node->view))
    std::ranges::for_each(findings, adapt_to_etcd_mode);
  return {std::move(reports), std::move(findings)};
}

bool examination_result::is_healthy() const {
  return std::ranges::all_of(findings, &finding::is_warning);
}

json examination_result::to_json() const {
  json result{{"healthy", is_healthy()},
              {"backup", last_backup_in(reports)},
              {"troubles", count_troubles(reports, default_actor_delay_max)},
              {"nodes", json::array()},
              {"problems", json::array()},
              {"warnings", json::array()}};
  for (const auto& report : reports)
    result["nodes"].push_back({{"name", report.name()},
                               {"endpoint", report.address.text()},
                               {"responded", report.responded()},
                               {"version", report.version}});
  for (const auto& keyspace : keyspaces_in(reports))
    result["keyspaces"].push_back(
        {{"name", keyspace.name}, {"state", keyspace.state()}, {"placement", keyspace.summary()}});
  for (const auto& f : findings) {
    json entry{{"check", f.check}, {"node", f.node}, {"message", f.message}, {"remedy", f.remedy}};
    if (!f.keyspace.empty())
      entry["keyspace"] = f.keyspace;
    for (const auto& [kind, name] : f.subject)
      entry[kind] = name;
    result[f.is_warning ? "warnings" : "problems"].push_back(std::move(entry));
  }
  return result;
}

}  // namespace quorate::cli
