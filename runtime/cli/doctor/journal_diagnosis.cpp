// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/doctor/journal_diagnosis.hpp"

#include "runtime/cli/requests/cluster_requests.hpp"

namespace quorate::cli {

void diagnose_journals(const std::vector<node_report>& reports, std::vector<finding>& findings) {
  for (const auto& report : reports) {
    const auto name = report.name();
    // Several endpoints may lead to one node.
    const auto is_known = [&](const finding& f) { return f.check == "journal" && f.node == name; };
    if (!report.responded() || !report.view.contains("storage") || std::ranges::any_of(findings, is_known))
      continue;
    const auto& storage = report.view.at("storage");
    const auto damage = text_of(storage, "journal_damage");
    const auto obstacle = text_of(storage, "journal_obstacle");
    const auto replacement =
        is_etcd_mode(report.view)
            ? "remove " + name + " with etcdctl member remove, and add it with an empty directory."
            : "start " + name + " on an empty directory and run quorate member replace " + name + ".";
    if (!obstacle.empty())
      findings.push_back({"journal", name,
                          name + " would fail at its next start, and cannot repair its journal: " + obstacle,
                          "Restart no node, and take a backup. Then replace the damaged nodes one at a time, "
                          "while all others run: " +
                              replacement});
    else if (!damage.empty())
      findings.push_back({"journal", name, name + " is repairing its journal: " + damage,
                          "Do not restart it until the repair is complete."});
    else if (storage.value("journal_repairs", std::uint64_t{0}) > 0)
      findings.push_back({"journal", name, name + " has repaired its journal since it started",
                          "Its log names the file. Check the disk, and exclude the data directory from "
                          "clean-up jobs.",
                          true});
  }
}

}  // namespace quorate::cli
