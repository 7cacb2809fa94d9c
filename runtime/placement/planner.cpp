// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/placement/planner.hpp"

#include "actors/bytes.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/placement/cluster_state.hpp"
#include "runtime/placement/split_request.hpp"
#include "runtime/shards/drain_cancellation.hpp"
#include "runtime/shards/pool_members.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

using namespace std::chrono_literals;

constexpr timer_tag jobs_timer{1};
constexpr timer_tag plan_timer{2};

constexpr std::size_t planner_jobs_max = 256;
constexpr duration own_command_timeout = 5s;
constexpr duration job_retry_after = 100ms;
/// The edge responds by a request's deadline. A job waits this much longer for that response, which knows
/// more than the job.
constexpr duration edge_responds_within = 50ms;
constexpr duration configured_timeout = 10s;
constexpr duration configured_retry_after = 2s;
/// Each attempt of a non-voting node writes to group 0.
constexpr duration configured_retry_after_at_observer = 30s;
/// Collects the changes that arrive together into one run of the placement function.
constexpr duration plan_after_change = 20ms;
/// Sizes change all the time, and must not keep the placement function running in a large cluster.
constexpr duration plan_after_report_per_shard = 1ms;
constexpr duration plan_retry_after = 200ms;
constexpr duration takeover_per_rank = 2s;
/// The node that took the operator's request removes a drained node at once, unless that request has timed
/// out.
constexpr duration remove_drained_after = 500ms;
constexpr duration remove_again_after = 5s;

/// Whether what an executed command began has finished in `map`.
bool has_finished(const shards::Command& command, const shard_map& map) {
  if (command.has_drop()) {
    const auto* keyspace = map.find(command.drop().name());
    return keyspace == nullptr || keyspace->settings.created() != command.drop().created();
  }
  return !command.has_drain() || command.drain().force() ||
         std::ranges::all_of(command.drain().nodes(),
                             [&](auto id) { return map.held_by(node_id{id}).empty(); });
}

/// Whether an executed command began a drain that has been cancelled since.
bool was_cancelled(const shards::Command& command, const shard_view& view) {
  return std::ranges::any_of(command.drain().nodes(), [&](auto id) {
    return !view.map->is_draining(node_id{id}) && nodes_in(*view.record).contains(node_id{id});
  });
}

/// The number of members before `self` that could propose a plan.
std::int64_t planner_rank(std::span<const node_state> nodes, const wire::Epoch& record, node_id self) {
  return std::ranges::count_if(nodes, [&](const node_state& node) {
    return node.id < self && !node.unheard && !node.unreachable && node.is_described() &&
           is_member(record, node.id);
  });
}

}  // namespace

planner::planner(planner_setup setup) : setup_(std::move(setup)) {
  for (const auto& keyspace : setup_.shards.keyspaces)
    configured_.push_back({keyspace});
}

void planner::on(node_id, const planner_view& msg, out& o) {
  const auto only_reports = view_ && view_->map == msg.view->map && view_->record == msg.view->record &&
                            view_->health == msg.view->health && view_->majority == msg.view->majority;
  view_ = msg.view;
  note_drained_nodes(o.now());
  const auto is_unheard = [&](node_id node) {
    const auto health = view_->health.find(node);
    return health != view_->health.end() && health->second.unheard;
  };
  std::erase_if(unheard_since_, [&](const auto& one) { return !is_unheard(one.first); });
  for (const auto& [node, health] : view_->health)
    if (health.unheard)
      unheard_since_.try_emplace(node, o.now());
  if (should_plan()) {
    if (!only_reports)
      history_.observe(*view_, o.now());
    plan_later(plan_after_change +
                   plan_after_report_per_shard * (only_reports ? std::ssize(view_->map->rows()) : 0),
               o);
  } else {
    due_.reset();
    remove_at_.clear();
  }
  advance(o);
}

void planner::note_drained_nodes(time_point now) {
  const auto before = std::exchange(serves_until_, {});
  for (const auto& one : view_->map->head().draining()) {
    const node_id node{one.node()};
    const auto is_down = view_->health.contains(node) && !view_->health.at(node).reachable;
    if (!one.forced() && !is_down && view_->map->held_by(node).empty())
      serves_until_[node] = before.contains(node)
                                ? before.at(node)
                                : now + removal_delay_in(*view_, setup_.shards.removal_delay);
  }
}

void planner::on(node_id, const planner_replies& msg, out& o) {
  for (const auto& reply : msg.list) {
    if (reply.id == reporting_) {
      reporting_.reset();
      submit_reports(o);
    } else if (reply.id == planning_) {
      planning_.reset();
      plan_later(reply.code == errc::ok || reply.code == errc::epoch_changed ? plan_after_change
                                                                             : plan_retry_after,
                 o);
    } else if (const auto one = std::ranges::find(jobs_, std::optional{reply.id}, &job::awaited);
               one != jobs_.end()) {
      on_reply(*one, reply, o);
    }
  }
  advance(o);
}

void planner::on(node_id, const keyspace_admin& msg, out& o) {
  // Without keyspaces or a delay, removing a node works as it does below level 5. If it gets a replica meanwhile, the
  // executor refuses the removal, and the caller drains it again.
  if (msg.what == keyspace_admin::action::drain && view_ && view_->map->keyspaces().empty() &&
      (removal_delay_in(*view_, setup_.shards.removal_delay) == duration{} ||
       view_->record->level() < drain_cancellation_level))
    return respond(msg.id, errc::ok, {}, o);
  if (jobs_.size() >= planner_jobs_max)
    return respond(msg.id, errc::overloaded, "too many changes of keyspaces are in progress; retry later", o);
  begin(msg, false, o);
  advance(o);
}

void planner::on(node_id, const shard_reports& msg, out& o) {
  for (const auto& report : msg.reports.list())
    reports_.insert_or_assign(group_id{report.group()}, report);
  submit_reports(o);
}

void planner::on(timer_tag tag, out& o) {
  if (tag == plan_timer)
    plan(o);
  else
    advance(o);
}

/// Reads the map's version behind a barrier if `command` is null.
token planner::submit(const shards::Command* command, duration timeout, principal who, out& o) {
  client_request request;
  request.id = request_token(planner_edge, (setup_.boot.value & 0xffff) << 40 | ++requests_);
  request.kind = command != nullptr ? request_kind::write : request_kind::read;
  if (command != nullptr)
    request.body = payload{command->SerializeAsString()};
  request.timeout = timeout;
  request.who = std::move(who);
  request.about_keyspaces = true;
  // Drops and moves are how a full cluster gets room.
  request.frees_space = command != nullptr && !command->has_create();
  const auto id = request.id;
  // send_now, as everywhere in this role: it saves nothing.
  o.send_now(setup_.self, client_requests{{std::move(request)}});
  return id;
}

void planner::submit_reports(out& o) {
  if (reporting_ || reports_.empty())
    return;
  shards::Command command;
  for (auto& [group, report] : std::exchange(reports_, {}))
    *command.mutable_reports()->add_list() = std::move(report);
  reporting_ = submit(&command, own_command_timeout, {}, o);
}

// --- operators' requests -------------------------------------------------------------------------

void planner::begin(keyspace_admin request, bool configured, out& o) {
  const auto deadline = o.now() + request.timeout;
  jobs_.push_back({std::move(request), configured, o.now(), deadline});
}

void planner::advance(out& o) {
  create_configured(o);
  for (auto& one : jobs_)
    advance(one, o);
  jobs_.remove_if([](const job& one) { return one.done; });
  auto next = time_point::max();
  for (const auto& one : jobs_) {
    next = std::min(next, one.awaited ? one.deadline + edge_responds_within : one.deadline);
    if (one.not_before > o.now())
      next = std::min(next, one.not_before);
  }
  for (const auto& keyspace : configured_)
    if (keyspace.not_before > o.now())
      next = std::min(next, keyspace.not_before);
  if (next != time_point::max())
    o.set_timer(jobs_timer, std::max(next - o.now(), duration{1ms}));
}

void planner::advance(job& one, out& o) {
  if (one.done)
    return;
  if (one.request.what == keyspace_admin::action::await_removal)
    return await_removal(one, o);
  if (o.now() >= (one.awaited ? one.deadline + edge_responds_within : one.deadline))
    return expire(one, o);
  if (one.awaited || o.now() < one.not_before)
    return;
  if (one.at == job::stage::reading) {
    one.awaited = submit(nullptr, one.deadline - o.now(), one.request.who, o);
    return;
  }
  if (!view_ || view_->map->version() < one.version)
    return;
  if (one.at == job::stage::writing) {
    if (one.request.what == keyspace_admin::action::split) {
      await_split(one, o);
    } else if (was_cancelled(one.command, *view_)) {
      auto cancelled = removal_cancelled(one.request.node);
      one.in_doubt = false;
      finish(one, cancelled.code, std::move(cancelled.message), o);
    } else if (has_finished(one.command, *view_->map)) {
      for (const auto id : one.command.drain().nodes())
        if (serves_until_.contains(node_id{id}))
          one.not_before = std::max(one.not_before, serves_until_.at(node_id{id}));
      if (o.now() >= one.not_before)
        finish(one, errc::ok, std::string{one.command.has_drain() ? node_is_drained : ""}, o);
    }
  } else if (!one.surveyed || !view_->map->head().surveying()) {
    decide(one, o);
  }
}

void planner::await_removal(job& one, out& o) {
  const auto& name = one.request.node;
  if (!view_)
    return finish(one, errc::not_founded, "this node has no cluster yet", o);
  auto nodes = nodes_in(*view_->record);
  std::erase_if(nodes, [&](const auto& node) { return node.second->name() != name; });
  if (nodes.empty())
    finish(one, errc::ok, view_->record->SerializeAsString(), o);
  else if (std::ranges::none_of(nodes, [&](const auto& node) { return view_->map->is_draining(node.first); }))
    finish(one, errc::invalid_command, name + " is not being drained", o);
  else if (o.now() >= one.deadline)
    finish(one, errc::ok, std::string{keyspace_change_continues}, o);
}

void planner::await_split(job& one, out& o) {
  auto result = result_of_split(one.command.split(), *view_->map);
  if (!result)
    return;
  one.in_doubt = false;
  auto outcome = std::move(*result).value_or(failure{errc::ok, {}});
  finish(one, outcome.code, std::move(outcome.message), o);
}

void planner::decide(job& one, out& o) {
  // Each new keyspace is placed around the previous one.
  const auto creates = [](const job& other) {
    return !other.done && other.at == job::stage::writing && other.command.has_create();
  };
  if (one.request.what == keyspace_admin::action::put && std::ranges::any_of(jobs_, creates)) {
    one.not_before = o.now() + plan_after_change;
    return;
  }
  auto decision = decide_admin(one.request, one.configured, *view_, setup_);
  if (decision.uses_health && !one.surveyed && !is_member(*view_->record, setup_.self)) {
    shards::Command survey;
    survey.mutable_survey();
    one.at = job::stage::surveying;
    one.awaited = submit(&survey, one.deadline - o.now(), {}, o);
    return;
  }
  if (o.now() < one.began + std::min(decision.worth_waiting, one.request.timeout / 2)) {
    // A member sees each change of the nodes in its view, but any other node has to ask again.
    one.not_before = o.now() + (one.surveyed ? job_retry_after : plan_after_change);
    one.surveyed = false;
    return;
  }
  if (auto* command = std::get_if<shards::Command>(&decision.outcome)) {
    one.command = std::move(*command);
    // A second decision about a request without a count must not double again.
    if (one.command.has_split())
      one.request.keyspace.set_shards(one.command.split().shards());
    if (!decision.is_ordered)
      return write(one, o);
    one.at = job::stage::writing;
    await_split(one, o);
  } else if (auto* wrong = std::get_if<failure>(&decision.outcome)) {
    finish(one, wrong->code, std::move(wrong->message), o);
  } else {
    finish(one, errc::ok, {}, o);
  }
}

void planner::write(job& one, out& o) {
  one.at = job::stage::writing;
  one.awaited = submit(&one.command, one.deadline - o.now(), one.request.who, o);
}

void planner::on_reply(job& one, const client_reply& reply, out& o) {
  one.awaited.reset();
  const auto writing = one.at == job::stage::writing;
  if (reply.code == errc::ok) {
    one.version = byte_reader{reply.body.view()}.little<std::uint64_t>();
    one.surveyed = one.at == job::stage::surveying;
    if (!writing)
      one.at = job::stage::deciding;
    return;
  }
  if (reply.code != errc::epoch_changed && reply.code != errc::unknown_outcome)
    return finish(one, reply.code, std::string{reply.body.view()}, o);
  const auto in_doubt = writing && reply.code == errc::unknown_outcome;
  one.in_doubt = one.in_doubt || in_doubt;
  // A drop is repeated as it is: a new decision would miss the keyspace, or hit its successor.
  if (in_doubt && one.command.has_drop() && o.now() < one.deadline)
    return write(one, o);
  one.at = job::stage::reading;
  one.not_before = o.now() + plan_after_change;
}

void planner::expire(job& one, out& o) {
  const auto writing = one.at == job::stage::writing;
  if (writing && !one.awaited) {
    const auto continues = one.command.has_drop() || one.command.has_drain() ||
                           one.request.what == keyspace_admin::action::split;
    return finish(one, errc::ok, continues ? std::string{keyspace_change_continues} : "", o);
  }
  one.in_doubt = one.in_doubt || writing;
  finish(
      one, errc::no_quorum,
      "the change could not be made by its deadline (is a majority of the members up?); nothing was changed",
      o);
}

void planner::finish(job& one, errc code, std::string body, out& o) {
  one.done = true;
  if (code != errc::ok && one.in_doubt) {
    code = errc::unknown_outcome;
    body = "the change may or may not have been made; check GET /keyspaces, and repeat the request";
  }
  if (!one.configured)
    return respond(one.request.id, code, std::move(body), o);
  for (auto& keyspace : configured_)
    if (keyspace.settings.name() == one.request.keyspace.name()) {
      keyspace.not_before =
          o.now() + (is_member(*view_->record, setup_.self) ? configured_retry_after
                                                            : configured_retry_after_at_observer);
      if (code != errc::ok)
        log_obstacle(keyspace, body, o);
    }
}

void planner::respond(token id, errc code, std::string body, out& o) const {
  o.send_now(setup_.self, client_replies{{{id, code, payload{std::move(body)}}}});
}

// --- configured keyspaces ------------------------------------------------------------------------

void planner::log_obstacle(configured_keyspace& keyspace, const std::string& why, out& o) {
  if (std::exchange(keyspace.logged, why) != why)
    o.note(severity::warning,
           "the configured keyspace " + keyspace.settings.name() + " is not created yet: " + why);
}

void planner::create_configured(out& o) {
  if (!view_)
    return;
  std::erase_if(configured_, [&](const auto& one) { return view_->map->was_used(one.settings.name()); });
  for (auto& keyspace : configured_) {
    if (o.now() < keyspace.not_before || !view_->majority)
      continue;
    // These obstacles end with a new view, so they need no retries.
    const auto& record = *view_->record;
    const auto replicas =
        keyspace.settings.replicas() != 0 ? keyspace.settings.replicas() : keyspace_defaults::replicas;
    const auto candidates = std::ranges::count_if(nodes_in(record), [](const auto& node) {
      return node.second->zone().empty() || node.second->holds_shards();
    });
    if (record.level() < shards_level) {
      log_obstacle(keyspace, level_required("A keyspace", shards_level), o);
    } else if (std::cmp_less(candidates, replicas)) {
      log_obstacle(keyspace, "it needs " + std::to_string(replicas) + " nodes that hold shards", o);
    } else {
      keyspace.not_before = time_point::max();
      keyspace_admin request;
      request.keyspace = keyspace.settings;
      request.timeout = configured_timeout;
      begin(std::move(request), true, o);
    }
  }
}

// --- plans ---------------------------------------------------------------------------------------

bool planner::should_plan() const {
  if (!view_ || !view_->majority || !is_member(*view_->record, setup_.self))
    return false;
  const auto& map = *view_->map;
  return !map.keyspaces().empty() || map.head().surveying() || !map.head().draining().empty();
}

void planner::plan_later(duration delay, out& o) {
  if (plan_at_ && *plan_at_ <= o.now() + delay)
    return;
  plan_at_ = o.now() + delay;
  o.set_timer(plan_timer, delay);
}

void planner::plan(out& o) {
  plan_at_.reset();
  if (planning_ || !should_plan())
    return;
  const auto now = o.now();
  unheard_durations unheard_for;
  history_.observe_copies(*view_, now);
  auto next = history_.expire(now);
  for (const auto& [node, since] : unheard_since_) {
    unheard_for.emplace(node, now - since);
    for (const auto limit : {setup_.replace_after, setup_.shards.give_up_after})
      if (since + limit > now)
        next = std::min(next, since + limit);
  }
  const auto nodes = node_states(*view_, setup_, unheard_for);
  const auto delay = takeover_per_rank * planner_rank(nodes, *view_->record, setup_.self);
  next = std::min(next, remove_drained(nodes, delay, o));

  auto split = splits_.look(*view_, nodes, setup_.shards, now, o.wall_time());
  next = std::min(next, split.next);

  if (auto wanted = make_plan(*view_, nodes, history_); wanted || split.due) {
    const auto placed = view_->map->head().placed();
    if (!due_ || due_->second != placed)
      due_ = {now, placed};
    if (now < due_->first + delay) {
      next = std::min(next, due_->first + delay);
    } else if (wanted) {
      if (!wanted->moves().empty())
        o.note(severity::info,
               "proposing new targets for " + std::to_string(wanted->moves_size()) + " shards");
      shards::Command command;
      *command.mutable_plan() = std::move(*wanted);
      planning_ = submit(&command, own_command_timeout, {}, o);
    } else if (split.due) {
      o.note(severity::info, split.due->description);
      splits_.submitted(split.due->command, *view_->map, now);
      planning_ = submit(&split.due->command, own_command_timeout, {}, o);
    }
  } else {
    due_.reset();
  }
  if (next != time_point::max())
    plan_later(next - now, o);
}

time_point planner::remove_drained(std::span<const node_state> nodes, duration delay, out& o) {
  const auto& map = *view_->map;
  std::map<node_id, time_point> waiting;
  auto next = time_point::max();
  for (const auto& node : nodes) {
    if (!map.is_draining(node.id) || (!map.is_abandoned(node.id) && !map.held_by(node.id).empty()))
      continue;
    const auto known = remove_at_.find(node.id);
    auto at = known != remove_at_.end() ? known->second : o.now() + remove_drained_after + delay;
    if (serves_until_.contains(node.id))
      at = std::max(at, serves_until_.at(node.id) + remove_drained_after + delay);
    if (at <= o.now()) {
      at = o.now() + remove_again_after;
      change_request request;
      request.what.what = cluster_wish::kind::remove;
      request.what.node.name = node.described->name();
      request.what.drained = true;
      o.note(severity::info, "removing " + request.what.node.name + ", which has been drained");
      o.send_now(setup_.self, change_requests{{std::move(request)}});
    }
    waiting.emplace(node.id, at);
    next = std::min(next, at);
  }
  remove_at_ = std::move(waiting);
  return next;
}

}  // namespace quorate
