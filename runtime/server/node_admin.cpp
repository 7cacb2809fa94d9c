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
  for (auto role = role_kind::node; role <= role_kind::reconciler;
       role = static_cast<role_kind>(static_cast<std::uint8_t>(role) + 1))
    out.emplace_back(to_string(role));
  std::ranges::sort(out);
  return out;
}

/// Returns how many shards list the named node as a holder; nothing if the cluster has no such node.
std::optional<std::size_t> replicas_on(std::string_view name, const shard_view& view) {
  std::optional<std::size_t> count;
  for (const auto& [id, node] : nodes_in(*view.record))
    if (node->name() == name)
      count = count.value_or(0) + view.map->held_by(id).size();
  return count;
}

reconfiguration_reply draining_reply(const std::string& name, const shard_view& view) {
  const auto left = replicas_on(name, view).value_or(0);
  return {.state = "draining",
          .detail = name + " still holds " + std::to_string(left) +
                    (left == 1 ? " shard replica" : " shard replicas") +
                    ", and is removed once all have moved; GET /keyspaces shows the moves",
          .epoch = *view.record};
}

bool was_removed(std::string_view name, const wire::Epoch& record) {
  return std::ranges::any_of(record.former(), [&](const wire::Member& node) { return node.name() == name; });
}

/// Bounds a `removal_watch`. The planner needs about half a second.
constexpr std::chrono::seconds removal_follows_within{2};

/// Reports a drained node as removed once it has left the epoch record, or else as still draining.
struct removal_watch {
  std::string name;
  node_host& host;
  std::function<token(std::function<void(const client_reply&)>)> expect_reply;
  std::function<void(reconfiguration_reply)> done;

  /// Checks the record again behind one barrier after another, since this code has no timer.
  void run(std::chrono::steady_clock::time_point deadline) const {
    const auto view = host.shard_view();
    if (!replicas_on(name, *view))
      return done({.state = "closed", .epoch = *view->record});
    const auto left = deadline - std::chrono::steady_clock::now();
    if (left <= duration{0})
      return done(draining_reply(name, *view));
    std::vector<client_request> barrier(1);
    barrier[0].kind = request_kind::read;
    barrier[0].about_keyspaces = true;
    barrier[0].timeout = left;
    barrier[0].id = expect_reply([watch = *this, deadline](const client_reply& reply) {
      watch.run(reply.code == errc::ok ? deadline : std::chrono::steady_clock::now());
    });
    host.submit(std::move(barrier));
  }
};

}  // namespace

void node_admin::reconfigure(reconfiguration_request request,
                             std::function<void(reconfiguration_reply)> done) {
  if (auto fence = parts_.history.fence(); !fence.empty())
    return done({errc::not_founded, std::move(fence)});
  if (needs_drain(request.change))
    return drain_and_remove(std::move(request), std::move(done));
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

void node_admin::change(reconfiguration_request request, reconfiguration_handler done) {
  const auto id =
      expect_reply([kind = request.change.what, done = std::move(done)](const client_reply& reply) {
        done(reconfiguration_reply::decode(kind, reply.code, reply.body.view()));
      });
  parts_.host.change({{id, std::move(request.change), request.timeout, std::move(request.who)}});
}

bool node_admin::needs_drain(const cluster_wish& change) const {
  const auto view = change.what == cluster_wish::kind::remove ? parts_.host.shard_view() : nullptr;
  // A request for an epoch that has ended is about to be refused, and must not move anything.
  return view && !view->map->keyspaces().empty() &&
         (!change.expect || change.expect->value == view->record->number());
}

void node_admin::drain_and_remove(reconfiguration_request request, reconfiguration_handler done) {
  keyspace_admin drain{.id = {},
                       .what = keyspace_admin::action::drain,
                       .node = request.change.node.name,
                       .force = request.change.force,
                       .who = request.who,
                       .timeout = request.timeout};
  const auto deadline = std::chrono::steady_clock::now() + request.timeout;
  const auto was_known = replicas_on(drain.node, *parts_.host.shard_view()).has_value();
  // Once the drain has begun, the node is removed in whichever epoch it ends.
  if (was_known)
    request.change.expect.reset();
  const removal_watch watch{drain.node, parts_.host,
                            [this](reply_handler next) { return expect_reply(std::move(next)); }, done};
  administer(std::move(drain), [this, request = std::move(request), done = std::move(done), deadline,
                                was_known, watch](const client_reply& reply) mutable {
    if (reply.code != errc::ok)
      return done({reply.code, std::string{reply.body.view()}});
    if (reply.body.view() == keyspace_change_continues)
      return done(draining_reply(watch.name, *parts_.host.shard_view()));
    request.timeout =
        std::max<duration>(deadline - std::chrono::steady_clock::now(), std::chrono::milliseconds{1});
    change(std::move(request), [watch, deadline, was_known](reconfiguration_reply result) {
      // A member's planner removes a drained node by itself. It may have been faster, and a node without a vote
      // depends on it.
      const auto left_to_planner = result.code == errc::moved || result.code == errc::no_such_node;
      if (left_to_planner && (was_known || was_removed(watch.name, *watch.host.shard_view()->record)))
        return watch.run(std::min(deadline, std::chrono::steady_clock::now() + removal_follows_within));
      watch.done(std::move(result));
    });
  });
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
