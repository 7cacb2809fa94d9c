// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/node_removal.hpp"

#include "actors/wording.hpp"
#include "runtime/shards/parent_retention.hpp"
#include "runtime/shards/pool_members.hpp"

#include <algorithm>
#include <chrono>
#include <memory>

namespace quorate {

namespace {

/// A node that is recorded as draining gets no replicas, so the second attempt succeeds unless its drain also
/// had an outdated view.
constexpr int removal_attempts_max = 3;
/// A member's planner needs about half a second to remove a drained node.
constexpr duration removal_follows_within = std::chrono::seconds{2};

/// Returns how many shards list the named node as a holder; nothing if the cluster has no such node.
std::optional<std::size_t> replicas_on(std::string_view name, const shard_view& view) {
  std::optional<std::size_t> count;
  for (const auto& [id, node] : nodes_in(*view.record))
    if (node->name() == name)
      count = count.value_or(0) + view.map->held_by(id).size();
  return count;
}

/// Says what the removal of a node with `left` replicas waits for.
std::string remaining_replicas_text(const std::string& name, std::size_t left, const shard_view& view) {
  std::size_t parents = 0;
  std::set<node_id> absent;
  for (const auto& [id, node] : nodes_in(*view.record))
    for (const auto& row : view.map->parents())
      if (node->name() == name && is_holder(*row, id)) {
        ++parents;
        for (const auto other : absent_nodes_needing_parent(*row, view))
          absent.insert(other);
      }
  std::vector<std::string> awaited;
  for (const auto& [id, node] : nodes_in(*view.record))
    if (absent.contains(id) && node->name() != name)
      awaited.push_back(node->name());
  const auto lead =
      name + " still holds " + std::to_string(left) + (left == 1 ? " shard replica" : " shard replicas");
  const auto old_shards = " old shards of a split, which " +
                          (awaited.empty() ? "are erased 70 s after it"
                                           : "are kept until you start or remove " + listed(awaited));
  if (parents != 0 && parents >= left)
    return lead + " of the" + old_shards + "; it is removed then";
  return lead + ", and is removed once all have moved; GET /keyspaces shows the moves" +
         (parents == 0 ? "" : "; it also waits for the" + old_shards);
}

/// One request. It lives as long as one of its steps is in progress, and only one is at a time.
class node_removal : public std::enable_shared_from_this<node_removal> {
public:
  node_removal(removal_backend backend, reconfiguration_request request,
               std::function<void(reconfiguration_reply)> done)
      : backend_(std::move(backend)), request_(std::move(request)), done_(std::move(done)),
        deadline_(std::chrono::steady_clock::now() + request_.timeout), resumes_(request_.change.drained) {}

  void start() {
    const auto view = backend_.view();
    const auto& expect = request_.change.expect;
    const auto delay = view ? removal_delay_in(*view, backend_.delay) : backend_.delay;
    const auto is_delayed =
        delay > duration{} && !request_.change.force &&
        (!request_.timeout_is_error || delay + removal_follows_within <= request_.timeout);
    // A request for an epoch that has ended is about to be refused, and must not move anything.
    if (view && (is_delayed || !view->map->keyspaces().empty()) &&
        (!expect || expect->value == view->record->number()))
      drain();
    else
      remove();
  }

private:
  [[nodiscard]] const std::string& name() const { return request_.change.node.name; }

  [[nodiscard]] duration time_left() const {
    return std::max<duration>(deadline_ - std::chrono::steady_clock::now(), std::chrono::milliseconds{1});
  }

  [[nodiscard]] keyspace_admin planner_request(keyspace_admin::action what, duration timeout) const {
    return {.id = {},
            .what = what,
            .node = name(),
            .force = request_.change.force,
            .who = request_.who,
            .timeout = timeout,
            .resume = resumes_};
  }

  void drain() {
    drained_ = true;
    was_known_ = replicas_on(name(), *backend_.view()).has_value();
    // Once the drain has begun, the node is removed in whichever epoch it ends.
    if (was_known_)
      request_.change.expect.reset();
    backend_.administer(planner_request(keyspace_admin::action::drain, time_left()),
                        std::bind_front(&node_removal::on_drained, shared_from_this()));
  }

  void on_drained(const client_reply& reply) {
    request_.change.drained = resumes_ || reply.body.view() == node_is_drained;
    if (reply.code != errc::ok)
      done_({reply.code, std::string{reply.body.view()}});
    else if (reply.body.view() == keyspace_change_continues)
      report_draining();
    else
      remove();
  }

  void remove() {
    ++attempts_;
    request_.timeout = time_left();
    backend_.reconfigure(request_, std::bind_front(&node_removal::on_removed, shared_from_this()));
  }

  void on_removed(reconfiguration_reply result) {
    // The executor refuses to drop a holder. The node may have become one since it was found to need no
    // drain.
    if (result.code == errc::bad_members && attempts_ < removal_attempts_max && backend_.view())
      return drain();
    // A member's planner removes a drained node by itself. It may have been faster, and a node without a vote
    // depends on it.
    const auto left_to_planner =
        drained_ && (result.code == errc::moved || (result.code == errc::no_such_node && was_known_));
    // A drain that only announced the removal must not outlive its refusal.
    if (!left_to_planner && result.code != errc::ok && request_.change.drained &&
        backend_.view()->map->keyspaces().empty())
      return backend_.administer(
          planner_request(keyspace_admin::action::cancel_drain, removal_follows_within),
          [done = done_, result](const client_reply&) { done(result); });
    if (!left_to_planner)
      return done_(std::move(result));
    refusal_ = std::move(result);
    backend_.administer(
        planner_request(keyspace_admin::action::await_removal, std::min(time_left(), removal_follows_within)),
        std::bind_front(&node_removal::on_awaited, shared_from_this()));
  }

  void on_awaited(const client_reply& reply) {
    if (reply.code == errc::ok && reply.body.view() == keyspace_change_continues)
      return report_draining();
    reconfiguration_reply closed{.state = "closed"};
    const auto removed =
        reply.code == errc::ok && closed.epoch.ParseFromString(std::string{reply.body.view()});
    done_(removed ? closed : refusal_);
  }

  void report_draining() const {
    const auto view = backend_.view();
    const auto left = replicas_on(name(), *view).value_or(0);
    done_(
        {.state = "draining",
         .detail =
             left == 0 && backend_.delay > duration{}
                 ? name() + " fails its readiness probe, and is removed after cluster.observe.shutdown-delay"
                 : remaining_replicas_text(name(), left, *view),
         .epoch = *view->record});
  }

  removal_backend backend_;
  reconfiguration_request request_;
  std::function<void(reconfiguration_reply)> done_;
  std::chrono::steady_clock::time_point deadline_;
  bool resumes_;  ///< the client only waits for a drain that it has begun before
  int attempts_ = 0;
  bool drained_ = false;
  bool was_known_ = false;         ///< the node was in the cluster when the drain began
  reconfiguration_reply refusal_;  ///< stands unless a member completes the removal
};

}  // namespace

void keep_node(const removal_backend& backend, reconfiguration_request request,
               std::function<void(reconfiguration_reply)> done) {
  const auto view = backend.view();
  const auto& change = request.change;
  const auto is_meant = [&](const auto& node) {
    return node.second->name() == change.node.name && view->map->is_draining(node.first);
  };
  // A request for an epoch that has ended is about to be refused, and must not cancel anything.
  if (!view || view->map->head().draining().empty() || change.node.disk != disk_id{} ||
      (change.expect && change.expect->value != view->record->number()) ||
      std::ranges::none_of(nodes_in(*view->record), is_meant))
    return backend.reconfigure(std::move(request), std::move(done));
  keyspace_admin cancel{.id = {},
                        .what = keyspace_admin::action::cancel_drain,
                        .node = change.node.name,
                        .who = request.who,
                        .timeout = request.timeout};
  backend.administer(std::move(cancel), [reconfigure = backend.reconfigure, request = std::move(request),
                                         done = std::move(done)](const client_reply& reply) {
    if (reply.code == errc::ok)
      reconfigure(request, done);
    else
      done({reply.code, std::string{reply.body.view()}});
  });
}

void remove_node(removal_backend backend, reconfiguration_request request,
                 std::function<void(reconfiguration_reply)> done) {
  std::make_shared<node_removal>(std::move(backend), std::move(request), std::move(done))->start();
}

}  // namespace quorate
