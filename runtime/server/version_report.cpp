// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/version_report.hpp"

#include "runtime/base/version/version.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/storage/data_directory.hpp"
#include "runtime/transport/messages.hpp"

namespace quorate {

std::string version_report() {
  std::string report = "node_runtime " + std::string{version} + "\n";
  report += "commit: " + std::string{build_commit()} + "\n";
  report += "feature levels: " + version_range{1, level_newest}.text() + "\n";
  report += "peer protocol: " + peer_versions.text() + "\n";
  report += "client protocol: " + client_versions.text() + "\n";
  report += "data directory formats: " + version_range{1, data_directory::format}.text() + "\n";
  // tests/released opens data in each of these formats.
  report += "journal formats: 1 to 2\nsystem row format: 1\nbatch format: 1\nsnapshot format: 1\n";
  return report;
}

}  // namespace quorate
