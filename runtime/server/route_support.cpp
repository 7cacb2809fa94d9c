// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/route_support.hpp"

#include "actors/wording.hpp"
#include "runtime/members/feature_level.hpp"

namespace quorate {

namespace {

/// The state machine that understands the route's commands; empty if the route works with any.
std::string_view machine_for_route(std::string_view path) {
  for (const auto* route : {"/append_log", "/log", "/log/watch", "/log/trim"})
    if (path == route)
      return "append_log";
  for (const auto* route : {"/kv", "/kv/{name}", "/kv/{name}/increment", "/txn", "/watch", "/compact",
                            "/history", "/leases", "/leases/{name}"})
    if (path == route)
      return "key_value";
  return {};
}

}  // namespace

status check_route_support(std::string_view path, std::string_view machine,
                           const std::function<std::uint32_t()>& level) {
  if (machine == "append_log" || machine == "key_value" || machine == "plain_map")
    if (const auto needed = machine_for_route(path); !needed.empty() && needed != machine)
      return failure{errc::not_spoken,
                     "This cluster runs the state machine " + quoted(machine) +
                         ". This endpoint needs a cluster bootstrapped with cluster.machine = " +
                         quoted(needed) + R"( or "services".)"};
  if (path == "/log/trim" && level() < 2)
    return failure{errc::not_spoken, level_required("Trimming the log", 2)};
  return std::nullopt;
}

}  // namespace quorate
