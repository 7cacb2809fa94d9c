// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_admin.hpp"

#include "actors/spelling.hpp"
#include "actors/wording.hpp"
#include "runtime/recovery/backup.hpp"
#include "runtime/recovery/join.hpp"
#include "runtime/server/node_modules.hpp"
#include "runtime/server/node_removal.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// The words that log lines begin with.
std::vector<std::string> log_areas() {
  std::vector<std::string> out{"transport"};
  for (auto role = role_kind::node; role <= role_kind::pool_service;
       role = static_cast<role_kind>(static_cast<std::uint8_t>(role) + 1))
    out.emplace_back(to_string(role));
  std::ranges::sort(out);
  return out;
}

}  // namespace

node_admin::node_admin(parts given, std::shared_ptr<const backup_format> other_format)
    : parts_(given), backups_(given.host, given.storage, given.spec.limits.disk_reserve, given.calendar_ms,
                              given.shard_machines),
      cuts_({given.storage, given.spec.machine, [this] { return parts_.host.shard_view(); },
             std::bind_front(&node_admin::submit, this), given.calendar_ms}),
      purge_(given.storage, [this] { return parts_.host.shard_view(); }),
      other_format_(std::move(other_format)) {}

void node_admin::reconfigure(reconfiguration_request request,
                             std::function<void(reconfiguration_reply)> done) {
  if (auto fence = parts_.history.fence(); !fence.empty())
    return done({errc::not_founded, std::move(fence)});
  // A state that is being repaired may lack the node in question, which must not look like a final answer.
  if (auto quarantine = parts_.host.figures().replica.quarantine; !quarantine.empty())
    return done({errc::state_differs, std::move(quarantine)});
  removal_backend backend{[this] { return parts_.host.shard_view(); },
                          std::bind_front(&node_admin::administer, this),
                          std::bind_front(&node_admin::change, this), parts_.spec.observe.shutdown_delay};
  if (request.change.what == cluster_wish::kind::remove)
    remove_node(std::move(backend), std::move(request), std::move(done));
  else if (request.change.what == cluster_wish::kind::add && parts_.host.figures().replica.member)
    keep_node(backend, std::move(request), std::move(done));
  else
    change(std::move(request), std::move(done));
}

void node_admin::administer(keyspace_admin request, std::function<void(const client_reply&)> done) {
  if (auto fence = parts_.history.fence(); !fence.empty())
    return done({request.id, errc::not_founded, payload{std::move(fence)}});
  request.id = expect_reply(std::move(done));
  parts_.host.administer(std::move(request));
}

token node_admin::expect_reply(reply_handler done) {
  const std::lock_guard lock{mutex_};
  const auto id = request_token(edge, ++last_number_);
  pending_.emplace(id, std::move(done));
  return id;
}

void node_admin::submit(std::vector<client_request> requests, const reply_handler& done) {
  for (auto& request : requests)
    request.id = expect_reply([id = request.id, done](const client_reply& reply) {
      done({id, reply.code, reply.body});
    });
  parts_.host.submit(std::move(requests));
}

void node_admin::change(reconfiguration_request request, reconfiguration_handler done) {
  const auto id =
      expect_reply([kind = request.change.what, done = std::move(done)](const client_reply& reply) {
        done(reconfiguration_reply::decode(kind, reply.code, reply.body.view()));
      });
  parts_.host.change({{id, std::move(request.change), request.timeout, std::move(request.who)}});
}

void node_admin::deliver(const std::vector<client_reply>& replies) {
  for (const auto& reply : replies) {
    std::unique_lock lock{mutex_};
    const auto entry = pending_.extract(reply.id);
    lock.unlock();
    if (entry)
      entry.mapped()(reply);
  }
}

std::optional<std::string> node_admin::welcome(disk_id newcomer) const {
  const auto record = parts_.host.figures().replica.epoch;
  const auto read = [this, newcomer, record] {
    return welcome_for(newcomer, *record, parts_.storage, parts_.spec);
  };
  return record ? disk_.read(read).value_or(std::nullopt) : std::nullopt;
}

std::function<bool(std::string&)> node_admin::backup(wire::SnapshotHead& head) const {
  auto begun = disk_.read([this, head] {
    auto described = head;
    auto pieces = begin_backup(parts_.storage, parts_.spec.machine, described);
    return std::pair{std::move(pieces), std::move(described)};
  });
  if (!begun)
    return nullptr;
  head = std::move(begun->second);
  return std::move(begun->first);
}

std::function<bool(std::string&)> node_admin::etcd_backup(wire::SnapshotHead& head) const {
  return other_format_ ? other_format_->begin_backup(parts_.storage, parts_.spec.machine, head) : nullptr;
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
