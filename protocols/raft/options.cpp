// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/raft/options.hpp"

#include "actors/number_options.hpp"

namespace quorate::raft {

namespace {

std::string text(duration d) {
  return std::to_string(d / std::chrono::milliseconds{1});
}

}  // namespace

status read_options(const std::map<std::string, std::string>& from, options& out) {
  if (auto wrong = read_number_options(
          "raft",
          {{"election_timeout_ms", 10, 50'000, milliseconds_into(out.election_timeout)},
           {"election_timeout_max_ms", 10, 60'000, milliseconds_into(out.election_timeout_max)},
           {"heartbeat_ms", 1, 10'000, milliseconds_into(out.heartbeat)},
           {"window", 1, 64, [&](std::uint64_t n) { out.window = n; }},
           {"resend_after_ms", 5, 10'000, milliseconds_into(out.resend_after)}},
          from))
    return wrong;
  // Members that wait equally long stand against one another, again and again.
  if (5 * out.election_timeout_max < 6 * out.election_timeout)
    return failure{errc::bad_config, "raft: election_timeout_max_ms (" + text(out.election_timeout_max) +
                                         ") must be at least 20% above election_timeout_ms (" +
                                         text(out.election_timeout) + ")"};
  if (2 * out.heartbeat > out.election_timeout)
    return failure{errc::bad_config, "raft: heartbeat_ms (" + text(out.heartbeat) +
                                         ") must not be above half of election_timeout_ms (" +
                                         text(out.election_timeout) + ")"};
  return std::nullopt;
}

}  // namespace quorate::raft
