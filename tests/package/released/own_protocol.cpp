// SPDX-License-Identifier: BSD-3-Clause
// Runs the conformance suite on a protocol written for the first release. CMakeLists.txt provides the protocol.
#include "runtime/local_cluster.hpp"
#include "tests/harness/conformance.hpp"

#include <iostream>

namespace quorate::synod {
status check_options(const std::map<std::string, std::string>& options);
std::vector<std::unique_ptr<any_role>> make_roles(const protocol_context& context);
void register_messages();
}  // namespace quorate::synod

int main() {
  using namespace quorate;
  initialize();
  synod::register_messages();
  const protocol own{"synod", true, &synod::check_options, &synod::make_roles};
  testing::conformance_options how;
  how.members = {3, 5};
  how.simulated_seeds = 30;
  how.local_seeds = 30;
  const auto failures = testing::conformance(own, how);
  for (const auto& failure : failures)
    std::cerr << failure << "\n";
  return failures.empty() ? 0 : 1;
}
