// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_admin.hpp"

#include "actors/spelling.hpp"
#include "actors/wording.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/join.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// The words that log lines begin with.
std::vector<std::string> log_areas() {
  std::vector<std::string> out{"transport"};
  for (auto role = role_kind::node; role <= role_kind::timekeeper;
       role = static_cast<role_kind>(static_cast<std::uint8_t>(role) + 1))
    out.emplace_back(to_string(role));
  std::ranges::sort(out);
  return out;
}

}  // namespace

void node_admin::reconfigure(reconfiguration_request request,
                             std::function<void(reconfiguration_reply)> done) {
  if (auto fence = parts_.history.fence(); !fence.empty())
    return done({errc::not_founded, std::move(fence)});
  token id;
  {
    const std::lock_guard lock{mutex_};
    id = request_token(edge, ++last_number_);
    pending_.emplace(id, pending{request.change.what, std::move(done)});
  }
  parts_.host.change({{id, std::move(request.change), request.timeout, std::move(request.who)}});
}

void node_admin::deliver(const std::vector<client_reply>& replies) {
  for (const auto& reply : replies) {
    std::unique_lock lock{mutex_};
    const auto entry = pending_.extract(reply.id);
    lock.unlock();
    if (entry)
      entry.mapped().done(reconfiguration_reply::decode(entry.mapped().kind, reply.code, reply.body.view()));
  }
}

std::optional<std::string> node_admin::welcome(disk_id newcomer) const {
  const auto record = parts_.host.figures().replica.epoch;
  return record ? welcome_for(newcomer, *record, parts_.storage, parts_.spec) : std::nullopt;
}

std::function<bool(std::string&)> node_admin::backup(wire::SnapshotHead& head) const {
  return begin_backup(parts_.storage, parts_.spec.machine, head);
}

status node_admin::set_balancer(balancers::chosen_policy policy) {
  return parts_.host.change_policy(std::move(policy));
}

status node_admin::set_log(const log_request& request) {
  const auto level = log_level_of(spelling::folded(request.level));
  if (!level)
    return failure{errc::bad_config,
                   "The field \"level\" must be one of trace, debug, info, warn, error, off."};
  const auto areas = log_areas();
  if (!request.area.empty() && std::ranges::find(areas, request.area) == areas.end())
    return failure{errc::bad_config,
                   "Unknown log area \"" + request.area + "\"; known: " + listed(areas) + "."};
  parts_.log.set_level(*level, request.area, std::chrono::seconds{request.for_s});
  parts_.host.set_trace(parts_.log.enabled(severity::trace));
  return std::nullopt;
}

}  // namespace quorate
