// SPDX-License-Identifier: BSD-3-Clause
#include "tests/runtime/spec/spec_fixture.hpp"

#include <vector>

namespace spec_spelling_test {

using namespace quorate;
using namespace quorate::spec_fixture;
using namespace std::chrono_literals;

TEST_CASE("a config file may use units, any case, and dashes or underscores") {
  const auto spec = spec_of(with(R"(protocol = "paxos")", R"(Protocol = "Mencius", MENCIUS { window = 4 }
  sync = "Push_Pull", machine = "key-value", access = "Users", replace-after = 1h30m
  Timeouts { request = 1.5s, heartbeat = 50 ms  # comment
    suspect = "2 s" }
  limits { log_bytes = 256 MiB, Link-Bytes = "8MiB", disk_reserve = 1.5GB, requests_in_flight = 7 }
  audit { writes = 1, reads = True }, observe { console = 0, metrics_open = "TRUE" })"));
  CHECK(spec.protocol == "mencius");
  CHECK(spec.protocol_options.at("window") == "4");
  CHECK(spec.sync == "push-pull");
  CHECK(spec.machine == "key_value");
  CHECK(spec.users);
  CHECK(spec.timeouts.replace_after == 90min);
  CHECK(spec.timeouts.request == 1500ms);
  CHECK(spec.timeouts.heartbeat == 50ms);
  CHECK(spec.timeouts.suspect == 2s);
  CHECK(spec.limits.log_bytes == 256U << 20);
  CHECK(spec.limits.link_bytes == 8U << 20);
  CHECK(spec.limits.disk_reserve == 1'500'000'000U);
  CHECK(spec.limits.requests_in_flight == 7);
  CHECK(spec.audit.writes);
  CHECK(spec.audit.reads);
  CHECK(!spec.observe.console);
  CHECK(spec.observe.metrics_open);
  CHECK(!spec_of(with("port = 7102", "PORT = 7102, Votes = 0")).nodes[1].votes);
}

TEST_CASE("a protocol's options are stored in the spelling that the protocol reads") {
  auto names = known();
  names.check_options = [](const std::string&, const std::map<std::string, std::string>& options) {
    const std::map<std::string, std::string> wanted{{"resend_after_ms", "1500"}};
    return options == wanted ? status{} : status{failure{errc::bad_config, "unknown option"}};
  };
  const auto result = parse_spec(with("protocol", "paxos { resend-after-ms = 1.5s }\n protocol"), names);
  REQUIRE(message_of(result) == "valid");
  CHECK(std::get<cluster_spec>(result).protocol_options.at("resend_after_ms") == "1500");
}

TEST_CASE("ambiguous, duplicate and misplaced spellings are refused where they stand") {
  // clang-format off
  const std::vector<mistake> mistakes = {
      {"protocol", "limits { log-bytes = 256M }\n protocol",
       R"(3:24: "256M" is ambiguous: write MiB for powers of 1024 or MB for powers of 1000)"},
      {"protocol", "limits { log-bytes = 256m }\n protocol",
       "3:12: cluster.limits.log-bytes: must be a size such as 256MiB, or a number of bytes, not a duration"},
      {"protocol", "limits { log-bytes = 99999999TiB }\n protocol",
       R"(3:24: "99999999TiB" is too large a size)"},
      {"protocol", "limits { log_bytes = -1MiB }\n protocol",
       "3:12: cluster.limits.log-bytes: -1048576 is out of range: must be from 2097152 to 1099511627776"},
      {"protocol", "limits { connections = 4KiB }\n protocol",
       "3:12: cluster.limits.connections: must be a whole number, not a size"},
      {"protocol", "limits { log-bytes = 4MiB, Log_Bytes = 8MiB }\n protocol",
       "3:30: cluster.limits.Log_Bytes: duplicate key, first set on line 3"},
      {"protocol", "insecure = 2\n protocol",
       "3:3: cluster.insecure: must be true or false, not a whole number"},
  };
  // clang-format on
  check_mistakes(mistakes);
}

}  // namespace spec_spelling_test
