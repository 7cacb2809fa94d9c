// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/raft/options.hpp"

#include <doctest/doctest.h>

using namespace quorate;

namespace raft_options_test {

TEST_CASE("options of raft that do not fit one another are refused, each in one sentence") {
  const auto said = [](const std::map<std::string, std::string>& given) {
    raft::options ignored;
    const auto wrong = raft::read_options(given, ignored);
    return wrong ? wrong->message : std::string{};
  };
  CHECK(said({}) == "");
  CHECK(said({{"election_timeout_ms", "100"}, {"election_timeout_max_ms", "120"}}) == "");
  CHECK(said({{"election_timeout_ms", "100"}, {"election_timeout_max_ms", "119"}}) ==
        "raft: election_timeout_max_ms (119) must be at least 20% above election_timeout_ms (100)");
  CHECK(said({{"election_timeout_ms", "300"}}) ==
        "raft: election_timeout_max_ms (300) must be at least 20% above election_timeout_ms (300)");
  CHECK(said({{"heartbeat_ms", "76"}}) ==
        "raft: heartbeat_ms (76) must not be above half of election_timeout_ms (150)");
  for (const auto* name :
       {"election_timeout_ms", "election_timeout_max_ms", "heartbeat_ms", "window", "resend_after_ms"})
    for (const auto* value : {"0", "-1", "1e3", "1000000", ""})
      CHECK(said({{name, value}}).find(name) != std::string::npos);
}

}  // namespace raft_options_test
