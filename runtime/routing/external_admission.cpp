// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/external_admission.hpp"

#include "runtime/messages/opening_nonce.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t external_streams_max = 10'000;  // of one client
/// The most that a client may have granted and not received; one row may exceed it.
constexpr std::uint64_t external_credits_max = std::uint64_t{1} << 20;

routing_policy::verdict check_form(const command& c) {
  if (!fits_in_batch(c.key, c.body, c.idempotency))
    return {errc::too_large, "the command, its key or its idempotency key exceeds its size limit"};
  const auto opens = c.kind == command_kind::open_session;
  const auto number = c.id.number.value;
  // A client that leaps ahead would make the replicas forget outcomes that it has not received.
  const auto valid = opens ? c.id.session == session_id{0} && is_client_nonce(number)
                           : c.kind == command_kind::machine && c.id.session != session_id{0} &&
                                 c.done_below <= number && number - c.done_below < limits::session_window;
  if (!valid)
    return {errc::invalid_command, "the command's kind or ID is not valid for a client"};
  return {};
}

routing_policy::verdict missing_scope_verdict() {
  return {errc::invalid_command, "the request does not say which keys of the shard it is for"};
}

group_replies refuse_group(const group_calls& calls, errc code, const payload& why) {
  group_replies replies{calls.group};
  if (code == errc::moved)
    replies.status = shard_status{false};
  for (const auto& c : calls.commands)
    replies.refusals.push_back({c.what.id, code, why});
  for (const auto& q : calls.queries)
    replies.answers.push_back({q.id, code, why});
  for (const auto& s : calls.streams)
    if (s.what != stream_call::step::stop)
      replies.parts.push_back({0, 0, {s.id, {}, code, why}});
  return replies;
}

}  // namespace

struct external_admission::shard_step {
  const group_calls& calls;
  const principal& who;
  std::uint64_t client = 0;
  const keyspace_routes& keyspace;
  const shards::Shard& row;
  bool disks_full = false;
  time_point now{};
  group_calls admitted = {};
  group_replies refused = {};
  stream_table begun = {};
  bool look_again = false;
  bool is_unchecked = false;  ///< see marks_unchecked

  [[nodiscard]] keyspace_admission::target target(const shard_scope& scope) const {
    return {keyspace, row.shard(), scope, row.shards()};
  }
  /// Returns whether the verdict admits the call.
  bool note(const routing_policy::verdict& verdict) {
    look_again = look_again || verdict.look_again;
    return verdict.code == errc::ok;
  }
};

void external_admission::admit_commands(shard_step& step) {
  for (const auto& call : step.calls.commands) {
    command_call own{call.what, call.what.kind == command_kind::open_session};
    auto& c = own.what;
    c.who = step.who;
    if (step.is_unchecked)
      c.who.generation = unchecked_generation;
    // Each user has idempotency keys of their own, as over HTTP.
    if (!c.idempotency.empty())
      c.idempotency.insert(0, owner_name(step.who) + (c.idempotency.starts_with('\n') ? "" : "\n"));
    auto verdict = check_form(c);
    if (verdict.code == errc::ok && c.kind == command_kind::open_session) {
      verdict = admission_.authorize(c.who, {}, step.now);
    } else if (const auto parts = split_scope(c.body.view()); verdict.code == errc::ok && parts) {
      const command_view view{c.id, c.done_below, c.kind, c.key, parts->body, c.idempotency, c.who};
      verdict = admission_.admit_command(view, step.target(parts->scope), step.now);
      if (admission_.marks_admin(c.who))
        c.who.generation = admin_generation;
      own.frees_space = step.disks_full && admission_.command_frees_space(step.keyspace.machine, view);
      if (!verdict.suffix.empty())
        c.body = payload{std::string{c.body.view()} + verdict.suffix};
    } else if (verdict.code == errc::ok) {
      verdict = missing_scope_verdict();
    }
    if (step.note(verdict))
      step.admitted.commands.push_back(std::move(own));
    else
      step.refused.refusals.push_back({c.id, verdict.code, payload{std::move(verdict.why)}});
  }
}

void external_admission::admit_queries(shard_step& step) {
  for (const auto& q : step.calls.queries) {
    auto verdict = missing_scope_verdict();
    if (!fits_in_batch({}, q.request, {}))
      verdict = {errc::too_large, "the query exceeds the size limit"};
    else if (const auto parts = split_scope(q.request.view()))
      verdict = admission_.admit_query(step.who, parts->body, step.target(parts->scope), step.now);
    if (!step.note(verdict)) {
      step.refused.answers.push_back({q.id, verdict.code, payload{std::move(verdict.why)}});
      continue;
    }
    step.admitted.queries.push_back({q.id, q.linearizable, q.request, step.who});
    if (step.is_unchecked)
      step.admitted.queries.back().who.generation = unchecked_generation;
    else if (admission_.marks_admin(step.who))
      step.admitted.queries.back().who.generation = admin_generation;
  }
}

void external_admission::admit_streams(shard_step& step) {
  static const stream_table none;
  const auto client = streams_.find(step.client);
  const auto& open = client == streams_.end() ? none : client->second;
  for (auto call : step.calls.streams) {
    const auto known = open.find(call.id);
    if (known != open.end() && known->second.group == step.calls.group) {
      const auto& s = known->second;
      call.credits = std::min(call.credits, s.delivered + external_credits_max) + s.removed;
      if (call.what != stream_call::step::begin)
        step.admitted.streams.push_back(call);
      continue;
    }
    if (call.what == stream_call::step::stop) {
      // It may follow its `begin` in the same message.
      if (step.begun.erase(call.id) > 0)
        step.admitted.streams.push_back(call);
      continue;
    }
    if (step.begun.contains(call.id))
      continue;
    routing_policy::verdict verdict{errc::moved, "the subscription has ended"};
    keyspace_admission::stream_view view;
    if (open.size() + step.begun.size() >= external_streams_max) {
      verdict = {errc::overloaded,
                 "a client may have " + std::to_string(external_streams_max) + " streams at a node"};
    } else if (call.what == stream_call::step::begin && known == open.end()) {
      view = admission_.view_of_stream(step.who, step.keyspace, call.service);
      verdict = admission_.authorize(step.who, view.ranges, step.now);
      // Outdated rules would silently hide the events of a range that was just granted.
      verdict.look_again = verdict.look_again || view.redact != nullptr;
    }
    if (!step.note(verdict)) {
      step.refused.parts.push_back({0, 0, {call.id, {}, verdict.code, payload{std::move(verdict.why)}}});
      continue;
    }
    call.credits = std::min(call.credits, external_credits_max);
    step.admitted.streams.push_back(call);
    step.begun.emplace(call.id, stream{step.calls.group, step.who, std::move(view)});
  }
}

std::optional<external_admission::verdicts> external_admission::admit(const external_calls& calls,
                                                                      const shard_view& view,
                                                                      const shard_router& routes, bool final,
                                                                      time_point now) {
  const auto client = calls.calls.caller;
  auto who = calls.who;
  who.direct = true;
  const auto disks_full = !calls.calls.list.empty() && std::ranges::any_of(view.health, [](const auto& node) {
    return node.second.disk >= disk_level::full;
  });
  verdicts result{{client, {}, true}, {client, {}}};
  stream_table begun;
  for (const auto& group : calls.calls.list) {
    const auto row = view.map->find(group.group);
    const auto* keyspace = row ? routes.find(row->keyspace()) : nullptr;
    if (keyspace == nullptr || keyspace->dropping) {
      result.to_client.list.push_back(
          keyspace == nullptr
              ? refuse_group(group, errc::moved, {})
              : refuse_group(group, errc::no_such_keyspace, payload{admission_.why_unknown(keyspace->name)}));
      continue;
    }
    shard_step step{group,         who,
                    client,        *keyspace,
                    *row,          disks_full,
                    now,           {group.group, group.timeout},
                    {group.group}, std::move(begun)};
    step.is_unchecked = !who.name.empty() && marks_unchecked(view);
    admit_commands(step);
    admit_queries(step);
    admit_streams(step);
    if (step.look_again && !final)
      return std::nullopt;
    begun = std::move(step.begun);
    if (group.is_probe() || !step.admitted.is_probe())
      result.to_service.list.push_back(std::move(step.admitted));
    if (const auto& r = step.refused; !r.refusals.empty() || !r.answers.empty() || !r.parts.empty())
      result.to_client.list.push_back(std::move(step.refused));
  }
  if (!begun.empty())
    streams_[client].merge(begun);
  for (const auto& group : result.to_service.list)
    for (const auto& call : group.streams)
      if (call.what == stream_call::step::stop)
        erase(client, call.id);
  return result;
}

void external_admission::erase(std::uint64_t client, token id) {
  if (const auto found = streams_.find(client); found != streams_.end()) {
    found->second.erase(id);
    if (found->second.empty())
      streams_.erase(found);
  }
}

shard_replies external_admission::refuse(const shard_calls& calls, errc code, const payload& why) {
  shard_replies replies{calls.caller};
  for (const auto& group : calls.list)
    replies.list.push_back(refuse_group(group, code, why));
  return replies;
}

shard_replies external_admission::filter(shard_replies replies) {
  replies.external = false;
  for (auto& group : replies.list)
    for (auto& one : std::exchange(group.parts, {}))
      if (pass(replies.caller, group.group, one.part))
        group.parts.push_back(std::move(one));
  return replies;
}

bool external_admission::pass(std::uint64_t client, group_id group, feed_part& part) {
  const auto open = streams_.find(client);
  if (open == streams_.end())
    return false;
  const auto found = open->second.find(part.id);
  if (found == open->second.end() || found->second.group != group)
    return false;
  auto& s = found->second;
  for (auto& row : part.rows) {
    if (s.view.redact != nullptr) {
      auto visible = s.view.redact(row.bytes.view(), s.view.ranges);
      s.removed += row.bytes.size() - std::min(row.bytes.size(), visible.size());
      row.bytes = payload{std::move(visible)};
    }
    s.delivered += credit_cost(row);
  }
  if (part.code != errc::ok)
    erase(client, part.id);
  return true;
}

std::vector<external_admission::verdicts> external_admission::check_streams(time_point now) {
  std::vector<verdicts> all;
  for (auto& [client, open] : streams_) {
    verdicts ended{{client, {}, true}, {client, {}}};
    std::erase_if(open, [&](const auto& one) {
      const auto& [id, s] = one;
      auto verdict = admission_.authorize(s.who, s.view.ranges, now);
      if (verdict.code == errc::ok)
        return false;
      ended.to_service.list.push_back({.group = s.group, .streams = {{id, stream_call::step::stop}}});
      ended.to_client.list.push_back(
          {.group = s.group, .parts = {{0, 0, {id, {}, verdict.code, payload{std::move(verdict.why)}}}}});
      return true;
    });
    if (!ended.to_client.list.empty())
      all.push_back(std::move(ended));
  }
  std::erase_if(streams_, [](const auto& client) { return client.second.empty(); });
  return all;
}

shard_calls external_admission::forget(std::uint64_t client) {
  shard_calls stops{client, {}, true};
  if (const auto gone = streams_.extract(client))
    for (const auto& [id, s] : gone.mapped())
      stops.list.push_back({.group = s.group, .streams = {{id, stream_call::step::stop}}});
  return stops;
}

}  // namespace quorate
