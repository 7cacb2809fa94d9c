// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/shard_service.hpp"

#include "runtime/messages/lag_errors.hpp"
#include "runtime/messages/query_notice.hpp"
#include "runtime/routing/lease_upkeep.hpp"

#include "runtime/shards/shard_health.hpp"
#include "runtime/shards/shard_room.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr timer_tag service_expiry{1};
constexpr timer_tag service_stats_due{2};
constexpr duration service_expiry_every = std::chrono::milliseconds{500};
/// A caller that waits longer repeats its call before this.
constexpr duration call_lifetime_max = std::chrono::seconds{70};
constexpr std::size_t redirected_calls_max = 32'768;
/// Below what a frame between nodes may have.
constexpr std::size_t response_bytes_max = std::size_t{63} << 20;

/// What the health of one set of members allows.
struct member_health {
  admission room;
  std::optional<time_point> no_majority_since;
};

member_health health_of_members(const std::vector<node_id>& members, group_id group, const shard_view& view,
                                const std::map<node_id, time_point>& unreachable_since) {
  std::vector<time_point> lost;
  auto fullest = disk_level::roomy;
  for (const auto node : members)
    if (const auto since = unreachable_since.find(node); since != unreachable_since.end())
      lost.push_back(since->second);
    else if (const auto known = view.health.find(node); known != view.health.end())
      fullest = std::max(fullest, known->second.disk);
  const auto tolerated = (members.size() - 1) / 2;
  std::ranges::sort(lost);
  if (lost.size() > tolerated)
    return {{}, lost[tolerated]};
  const auto has_room = [&](disk_level refused_from) {
    return fullest < refused_from ||
           majority_has_room(members, group, refused_from, view.health, view.reports);
  };
  return {{false, has_room(disk_level::full), has_room(disk_level::spent)}, std::nullopt};
}

}  // namespace

// send_now, everywhere in this role: it saves nothing.

// --- the replicas --------------------------------------------------------------------------------

shard_service::local_replica& shard_service::replica_of(group_id group) {
  const auto [found, added] = replicas_.try_emplace(group);
  if (added)
    assess(group, found->second);
  return found->second;
}

void shard_service::assess(group_id group, local_replica& replica) const {
  if (!view_)
    return;
  const auto row = view_->map->find(group);
  const auto holds = row && is_holder(*row, setup_.self);
  replica.was_holder = replica.was_holder || holds;
  replica.erased = !holds && (replica.was_holder || view_->map->was_removed(group));
  replica.paused = view_->paused.contains(group);
  replica.room = {.lag = replica.room.lag};
  replica.no_majority_since.reset();
  if (!holds)
    return;
  // During a move the members are the last known ones or the target, and the row does not say which.
  auto members = route_of(*row);
  members.nodes.resize(members.members);
  if (!members.nodes.empty() && !is_stable(*row))
    if (auto newest = newest_epoch_of(*row, view_->reports); newest.number.value > row->stable_epoch())
      members.nodes = std::move(newest.members);
  std::vector<node_id> target;
  for (const auto& m : row->target())
    target.emplace_back(m.id());
  if (members.nodes.empty() || target.empty())
    return;
  const auto before = health_of_members(members.nodes, group, *view_, unreachable_since_);
  const auto after = health_of_members(target, group, *view_, unreachable_since_);
  // A replica that serves is a member, which rules out a set that does not list it. If neither does, the last
  // known members are the best guess.
  const auto in_target = is_target(*row, setup_.self);
  const auto room_before =
      !in_target || std::ranges::count(members.nodes, setup_.self) > 0 ? before.room : admission{};
  const auto room_after = in_target ? after.room : admission{};
  replica.room = {false, room_before.room_to_grow && room_after.room_to_grow,
                  room_before.room_to_free && room_after.room_to_free, replica.room.lag};
  if (before.no_majority_since && after.no_majority_since)
    replica.no_majority_since = std::max(*before.no_majority_since, *after.no_majority_since);
}

shard_status shard_service::status_of(group_id group, time_point now) const {
  const auto row = view_ ? view_->map->find(group) : nullptr;
  shard_status status{false, {}, row ? row->version() : 0};
  const auto found = replicas_.find(group);
  if (found == replicas_.end() || !found->second.serving())
    return status;
  const auto& since = found->second.no_majority_since;
  status.serving = true;
  status.may = found->second.room;
  status.may.majority_lost = since && now - *since >= setup_.no_majority_after;
  return status;
}

void shard_service::on(node_id from, const ready&, out& o) {
  if (from == setup_.self)
    replica_of(o.sender().group).member = true;
}

void shard_service::on(node_id from, const not_a_member&, out& o) {
  if (from != setup_.self)
    return;
  auto& replica = replica_of(o.sender().group);
  replica.member = false;
  turn_away(o.sender().group, replica);
  finish_turn(o);
}

void shard_service::on(node_id from, const quarantined& msg, out& o) {
  if (from != setup_.self)
    return;
  auto& replica = replica_of(o.sender().group);
  replica.quarantined = !msg.why.empty();
  if (replica.quarantined)
    turn_away(o.sender().group, replica);
  finish_turn(o);
}

void shard_service::on(node_id from, const lag_status& msg, out& o) {
  if (from != setup_.self)
    return;
  const auto before = std::exchange(replica_of(o.sender().group).room.lag, msg);
  if (msg.pace == member_pace::lagging && before.pace != member_pace::lagging)
    streams_.end_group(o.sender().group);
  finish_turn(o);
}

void shard_service::on(node_id, const service_view& msg, out& o) {
  view_ = msg.view;
  std::map<node_id, time_point> unreachable;
  for (const auto& [node, health] : view_->health)
    if (!health.reachable && node != setup_.self) {
      const auto known = unreachable_since_.find(node);
      unreachable[node] = known == unreachable_since_.end() ? o.now() : known->second;
    }
  unreachable_since_ = std::move(unreachable);
  for (auto one = replicas_.begin(); one != replicas_.end();) {
    auto& [group, replica] = *one;
    const auto was_erased = replica.erased;
    const auto was_paused = replica.paused;
    assess(group, replica);
    if (replica.paused && !was_paused)
      turn_away(group, replica);
    if (replica.erased != was_erased) {
      turn_away(group, replica);
      replica.quarantined = false;  // that ends with the data
      replica.room.lag = {};
    }
    one = view_->map->was_removed(group) ? replicas_.erase(one) : std::next(one);
  }
  finish_turn(o);
}

void shard_service::turn_away(group_id group, local_replica& replica) {
  // The replica has refused what it knew would never be ordered. The rest may have been.
  for (const auto& [id, waiting] : std::exchange(replica.commands, {})) {
    replies_.entry(waiting.caller, group).outcomes.push_back({id, errc::unknown_outcome, {}});
    release(waiting);
  }
  for (const auto& [id, waiting] : std::exchange(replica.queries, {})) {
    replies_.entry(waiting.caller, group).answers.push_back({waiting.id, errc::moved, {}});
    release(waiting);
  }
  streams_.end_group(group);
}

void shard_service::release(const waiting_command& command) {
  --commands_;
  bytes_ -= command.bytes;
}

void shard_service::release(const waiting_query& query) {
  --queries_;
  bytes_ -= query.bytes;
}

// --- calls ---------------------------------------------------------------------------------------

bool shard_service::redirects(const shard_caller& from, group_id group, std::uint64_t session,
                              std::uint64_t number) {
  if (replicas_.at(group).room.lag.pace == member_pace::current ||
      redirected_.erase({from, group, session, number}) > 0)
    return false;
  if (redirected_.size() >= redirected_calls_max)
    redirected_.clear();
  redirected_.emplace(from, group, session, number);
  return true;
}

void shard_service::on(node_id from, const shard_calls& msg, out& o) {
  const shard_caller caller{from, msg.caller, msg.external};
  for (const auto& calls : msg.list) {
    const auto status = status_of(calls.group, o.now());
    if (calls.is_probe())
      static_cast<void>(replies_.entry(caller, calls.group));
    submit(caller, calls, status, o);
    ask(caller, calls, status, o);
    for (const auto& call : calls.streams) {
      const auto code = status.verdict(call_kind::read);
      const auto elsewhere =
          code == errc::ok && call.what == stream_call::step::begin && redirects(caller, calls.group, 0, 0);
      streams_.on(caller, calls.group, call, elsewhere ? errc::moved : code, o.now());
    }
  }
  finish_turn(o);
}

void shard_service::submit(const shard_caller& from, const group_calls& calls, const shard_status& status,
                           out& o) {
  if (calls.commands.empty())
    return;
  const auto expires = o.now() + std::min(calls.timeout, call_lifetime_max);
  auto* waiting = status.serving ? &replicas_.at(calls.group).commands : nullptr;
  // Routers apply the timeout before a write leaves. One that is refused here may have to be repeated until it is taken.
  const auto is_overloaded = status.may.lag.refuses_write(duration::max());
  const auto overload = is_overloaded ? lag_errors::overload(status.may.lag.queue_delay) : payload{};
  const auto take = [&](const command_call& call) {
    const auto& c = call.what;
    const auto is_cut = c.kind == command_kind::cut;
    if (c.kind != command_kind::machine && c.kind != command_kind::open_session &&
        ((c.kind != command_kind::node && !is_cut) || from.external))
      return errc::invalid_command;
    // No replica could read a batch with such a command.
    if (!fits_in_batch(c.key, c.body, c.idempotency))
      return errc::too_large;
    if (waiting == nullptr)
      return errc::moved;
    if (const auto code =
            status.verdict(call.frees_space ? call_kind::freeing_write : call_kind::growing_write);
        code != errc::ok)
      return code;
    const auto place = waiting->lower_bound(c.id);
    if (place != waiting->end() && place->first == c.id) {
      // Command IDs can be guessed, so nobody may take over another caller's.
      if (place->second.caller != from || place->second.user != c.who.name)
        return errc::overloaded;
      place->second.expires = std::max(place->second.expires, expires);
      return errc::ok;
    }
    if (redirects(from, calls.group, c.id.session.value, c.id.number.value))
      return errc::moved;
    if (c.kind == command_kind::machine && is_overloaded && !is_lease_upkeep(c.body.view()))
      return errc::overloaded;
    if (!is_cut && (commands_ >= setup_.commands_max || bytes_ + c.size() > setup_.bytes_max))
      return errc::overloaded;
    waiting->emplace_hint(place, c.id, waiting_command{from, c.who.name, expires, c.size()});
    ++commands_;
    bytes_ += c.size();
    return errc::ok;
  };
  submission accepted;
  accepted.commands.reserve(calls.commands.size());
  for (const auto& call : calls.commands)
    if (const auto code = take(call); code == errc::ok)
      accepted.commands.push_back(call.what);
    else
      replies_.entry(from, calls.group)
          .refusals.push_back({call.what.id, code, code == errc::overloaded ? overload : payload{}});
  if (!accepted.commands.empty())
    o.send_now(aim{calls.group}, setup_.self, std::move(accepted));
}

void shard_service::ask(const shard_caller& from, const group_calls& calls, const shard_status& status,
                        out& o) {
  const auto expires = o.now() + std::min(calls.timeout, call_lifetime_max);
  queries accepted;
  for (const auto& q : calls.queries) {
    auto code = status.verdict(q.linearizable ? call_kind::read : call_kind::local_read);
    if (code == errc::ok && q.linearizable && redirects(from, calls.group, 0, q.id.value))
      code = errc::moved;
    if (code == errc::ok && (queries_ >= setup_.queries_max || bytes_ + q.request.size() > setup_.bytes_max))
      code = errc::overloaded;
    if (code != errc::ok) {
      replies_.entry(from, calls.group).answers.push_back({q.id, code, {}});
      continue;
    }
    const token id{++last_id_};
    auto& waiting = replicas_.at(calls.group).queries;
    waiting.emplace_hint(waiting.end(), id, waiting_query{from, q.id, expires, q.request.size()});
    ++queries_;
    bytes_ += q.request.size();
    // The shard has a clock of its own, so the query gets no deadline. `expire` drops it.
    accepted.list.push_back({id, q.linearizable, q.request, time_point::max(), q.who});
  }
  if (!accepted.list.empty())
    o.send_now(aim{calls.group}, setup_.self, std::move(accepted));
}

// --- results -------------------------------------------------------------------------------------

void shard_service::on(node_id from, const outcomes& msg, out& o) {
  const auto group = o.sender().group;
  const auto replica = replicas_.find(group);
  if (from != setup_.self || replica == replicas_.end())
    return;
  if (const auto row = view_ && msg.batch != batch_id{} ? view_->map->find(group) : nullptr)
    ++stats_.keyspaces[row->keyspace()].batches;
  auto& commands = replica->second.commands;
  for (const auto& result : msg.list) {
    const auto found = commands.find(result.id);
    if (found == commands.end())
      continue;
    const auto& waiting = found->second;
    // Otherwise this is the outcome of another principal's command with the same ID. The caller will repeat
    // its own.
    if (result.only_for == waiting.user || (result.only_for.empty() && !waiting.caller.external)) {
      auto& replies = replies_.entry(waiting.caller, group, result.body.size() + result.shown.size());
      // With a batch, the code is the machine's.
      const auto is_refusal =
          msg.batch == batch_id{} && (result.code == errc::moved || result.code == errc::state_differs);
      // Only a dispute has a text. Unlike a quarantine, it holds for the other members too.
      if (is_refusal && result.code == errc::state_differs && !result.body.empty())
        replies.refusals.push_back({result.id, result.code, result.body});
      else if (is_refusal)
        replies.refusals.push_back({result.id, errc::moved, {}});
      else
        replies.outcomes.push_back({result.id, result.code, result.body, result.shown, result.shown_before});
    }
    release(waiting);
    commands.erase(found);
  }
  finish_turn(o);
}

void shard_service::on(node_id, const query_results& msg, out& o) {
  const auto replica = replicas_.find(o.sender().group);
  if (replica == replicas_.end())
    return;
  for (const auto& result : msg.list) {
    if (query_notice::is_notice(result.id)) {
      const auto& open = replica->second.queries;
      if (const auto running = open.find(query_notice::query_of(result.id)); running != open.end())
        replies_.entry(running->second.caller, replica->first)
            .answers.push_back({query_notice::id_for(running->second.id), result.code, {}});
      continue;
    }
    const auto found = replica->second.queries.extract(result.id);
    if (!found)
      continue;
    const auto& waiting = found.mapped();
    auto answer = result;
    answer.id = waiting.id;
    if (answer.body.size() > response_bytes_max)
      answer = {waiting.id, errc::too_large,
                payload{"the response has " + std::to_string(answer.body.size()) + " bytes; the limit is " +
                        std::to_string(response_bytes_max)}};
    auto& replies = replies_.entry(waiting.caller, replica->first, answer.body.size());
    replies.answers.push_back(std::move(answer));
    release(waiting);
  }
  finish_turn(o);
}

void shard_service::on(node_id, const feed_parts& msg, out& o) {
  for (const auto& part : msg.list)
    streams_.on(part);
  finish_turn(o);
}

void shard_service::on(node_id, const client_replies& msg, out& o) {
  o.send_now(setup_.self, client_replies{msg});
}

void shard_service::on(node_id, const flush_replies&, out& o) {
  flush_due_ = false;
  for (auto& [caller, message] : replies_.take()) {
    message.caller = caller.number;
    message.external = caller.external;
    for (auto& replies : message.list)
      replies.status = status_of(replies.group, o.now());
    o.send_now(caller.node, std::move(message));
  }
}

// --- time ----------------------------------------------------------------------------------------

void shard_service::expire(group_id group, local_replica& replica, out& o) {
  withdraw commands;
  std::erase_if(replica.commands, [&](const auto& one) {
    if (one.second.expires > o.now())
      return false;
    commands.ids.push_back(one.first);
    release(one.second);
    return true;
  });
  drop_queries dropped;
  std::erase_if(replica.queries, [&](const auto& one) {
    if (one.second.expires > o.now())
      return false;
    dropped.ids.push_back(one.first);
    release(one.second);
    return true;
  });
  // Without a majority, the commands would pile up in the proposer's queue.
  if (!commands.ids.empty()) {
    commands.id = token{++last_id_};
    o.send_now(aim{group}, setup_.self, std::move(commands));
  }
  if (!dropped.ids.empty())
    o.send_now(aim{group}, setup_.self, std::move(dropped));
}

void shard_service::on(timer_tag tag, out& o) {
  if (tag == service_stats_due) {
    stats_due_ = false;
    o.send_now(setup_.self, std::exchange(stats_, {}));
    return;
  }
  expiry_due_ = false;
  for (auto& [group, replica] : replicas_)
    expire(group, replica, o);
  streams_.expire(o.now());
  finish_turn(o);
}

void shard_service::finish_turn(out& o) {
  for (auto& [group, message] : streams_.take())
    std::visit([&, to = aim{group}](auto& m) { o.send_now(to, setup_.self, std::move(m)); }, message);
  if (!replies_.empty() && !std::exchange(flush_due_, true))
    o.send_now(setup_.self, flush_replies{});
  if ((commands_ + queries_ > 0 || !streams_.empty()) && !std::exchange(expiry_due_, true))
    o.set_timer(service_expiry, service_expiry_every);
  if (!stats_.keyspaces.empty() && !std::exchange(stats_due_, true))
    o.set_timer(service_stats_due, routing_stats::interval);
}

void shard_service::verify() const {
  std::size_t commands = 0;
  std::size_t reads = 0;
  std::size_t bytes = 0;
  for (const auto& [group, replica] : replicas_) {
    ENSURE(replica.serving() || (replica.commands.empty() && replica.queries.empty()),
           "shard service: calls wait for group " + std::to_string(group.value) + ", which does not serve");
    commands += replica.commands.size();
    reads += replica.queries.size();
    for (const auto& [id, waiting] : replica.commands)
      bytes += waiting.bytes;
    for (const auto& [id, waiting] : replica.queries)
      bytes += waiting.bytes;
  }
  ENSURE(commands == commands_ && reads == queries_ && bytes == bytes_,
         "shard service: its counts are not those of the calls that wait");
  ENSURE(replies_.empty() || flush_due_, "shard service: replies are never sent");
  ENSURE((commands + reads == 0 && streams_.empty()) || expiry_due_, "shard service: calls never expire");
  streams_.verify();
}

}  // namespace quorate
