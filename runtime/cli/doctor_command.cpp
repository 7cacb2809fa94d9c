// SPDX-License-Identifier: BSD-3-Clause
// quorate doctor: checks all nodes and prints each problem with its remedy.
#include "runtime/cli/certificate_expiry.hpp"
#include "runtime/cli/command.hpp"
#include "runtime/cli/doctor/examination.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/verbs.hpp"

#include <ctime>
#include <format>

namespace quorate::cli {

namespace {

using std::chrono::milliseconds;

void check_own_certificates(const credentials& who, const diagnosis_limits& limits,
                            std::vector<finding>& findings) {
  if (const auto expiry = earliest_expiry(who.certificate);
      expiry && *expiry < limits.certificates_valid_until)
    findings.push_back({"certificate", "",
                        "the client certificate " + who.certificate + " " + expiry_text(*expiry),
                        "Renew it with quorate cert renew."});
  // A bundle may hold CAs that nothing depends on any more. The nodes report their own chains.
  if (const auto expiry = earliest_expiry(who.ca); expiry && *expiry < limits.certificates_valid_until)
    findings.push_back({"certificate", "", "a CA in " + who.ca + " " + expiry_text(*expiry),
                        "If it is still in use, rotate it with quorate cert authority.", true});
}

void print_last_backup(const std::vector<node_report>& reports) {
  const auto backup = last_backup_in(reports);
  if (on_terminal() && reference_report(reports) != nullptr)
    print(backup.is_object() ? last_backup_text(backup) + "\n"
                             : "no backup is recorded; quorate backup create takes one\n");
  else if (backup.is_object())
    print_record({"info", "backup", "-", last_backup_text(backup), "-"});
}

void print_findings(const examination_result& result) {
  const auto& [reports, findings] = result;
  for (const auto& keyspace : keyspaces_in(reports)) {
    const auto placement = "keyspace " + keyspace.name + ": " + keyspace.summary();
    if (on_terminal())
      print(escaped(placement) + "\n");
    else
      print_record({"info", "placement", "-", placement, "-"});
  }
  print_last_backup(reports);
  for (const auto& f : findings) {
    const std::string severity = f.is_warning ? "warning" : "problem";
    if (on_terminal())
      print(severity + ": " + escaped(f.message) + "\n  remedy: " + escaped(f.remedy) + "\n");
    else
      print_record({severity, f.check, f.node.empty() ? "-" : f.node, f.message, f.remedy});
  }
  const auto checked = std::ranges::count_if(reports, &node_report::responded);
  if (result.is_healthy())
    print("healthy: " + std::to_string(checked) + (checked == 1 ? " node" : " nodes") + " checked\n");
}

int run_doctor(const invocation& args) {
  auto settings = args.settings();
  settings.pin = nullptr;  // Nodes of another cluster or lineage are a finding.
  progress_line progress;
  examination_options options{
      .limits = {args.has("--lag-max") ? args.number("--lag-max") : UINT64_MAX,
                 std::time(nullptr) + static_cast<std::int64_t>(args.number("--expiry-days")) * 86'400},
      .actor_delay_max = milliseconds{args.number("--actor-delay-max")},
      .backup_age_max = milliseconds{args.number("--backup-age-max")},
      .stuck_after = milliseconds{args.number("--stuck-after")},
      .show_progress = [&progress](const std::string& text) { progress.show(text); }};
  check_own_certificates(settings.who, options.limits, options.client_findings);
  progress.show("checking the nodes");
  const auto result = examine_cluster(settings, options);
  progress.clear();
  if (args.as_json())
    print_object(result.to_json());
  else
    print_findings(result);
  return result.is_healthy() ? done : failed;
}

}  // namespace

void add_doctor_command(command& root) {
  // The command keeps only views of them.
  static const auto expiry_days = std::to_string(certificate_notice.count());
  static const auto actor_delay = std::format("{}", default_actor_delay_max);
  static const auto backup_age = std::format("{}", default_backup_age_max);
  static const auto stuck_after = std::format("{}", default_stuck_after);
  root.add("doctor", "Check all nodes and print each problem with its remedy; exits with 1 if there is one",
           "quorate doctor",
           {number_value("--lag-max", "Also report a node that is more than this many batches behind"),
            number_value("--expiry-days", "Report certificates that expire within this many days")
                .by_default(expiry_days)
                .between(0, 36'500),
            duration_value("--actor-delay-max",
                           "Report timers, messages, consumers and unserved tasks that are later than this")
                .by_default(actor_delay)
                .between(0, 31'536'000'000),
            duration_value("--backup-age-max", "Warn if the last backup is older than this")
                .by_default(backup_age),
            duration_value("--stuck-after", "Report a reconfiguration that makes no progress for this long")
                .by_default(stuck_after)
                .between(0, 3'600'000)},
           run_doctor);
}

}  // namespace quorate::cli
