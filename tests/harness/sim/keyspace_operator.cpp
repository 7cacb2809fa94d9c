// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/keyspace_operator.hpp"

#include "tests/harness/checks/shard_checks.hpp"

#include <algorithm>

namespace quorate::testing {

namespace {

constexpr duration operator_timeout = 1s;
constexpr duration operator_pause = 100ms;
constexpr std::uint64_t operator_tokens = std::uint64_t{1} << 42;  // above the clients' and the subscribers'

bool is_temporary(errc code) {
  constexpr errc codes[] = {errc::no_quorum,   errc::unknown_outcome, errc::session_expired, errc::overloaded,
                            errc::not_founded, errc::moved,           errc::shutting_down,   errc::disk_full,
                            errc::no_majority, errc::epoch_changed,   errc::not_spoken};
  return std::ranges::find(codes, code) != std::end(codes);
}

std::string name_of_place(node_id place) {
  return "n" + std::to_string(place.value);
}

}  // namespace

shards::Keyspace requested_keyspace(const keyspace_spec& wanted, const scenario& plan) {
  const auto holders = plan.members + plan.observers - plan.shards.routers;
  shards::Keyspace out;
  out.set_name(wanted.name);
  out.set_shards(wanted.shards);
  out.set_replicas(static_cast<std::uint32_t>(std::min<std::uint64_t>(wanted.replicas, holders)));
  out.set_machine(wanted.machine);
  out.set_protocol(wanted.protocol);
  return out;
}

void keyspace_operator::begin(const fault& f) {
  const auto first = f.kind == fault_kind::drop_keyspace ? step::drop
                     : f.kind == fault_kind::remove_node ? step::drain
                     : f.kind == fault_kind::upgrade     ? step::raise_level
                     : f.kind == fault_kind::split_keyspace || f.kind == fault_kind::cancel_split
                         ? step::split
                         : step::change;
  const auto& all = around_.plan.keyspaces;
  if (first <= step::create && std::ranges::find(all, f.keyspace, &keyspace_spec::name) == all.end())
    return;
  const auto number = ++numbers_;
  tasks_.emplace(number, task{f, first});
  send(number);
}

keyspace_admin keyspace_operator::admin_request(const task& one) const {
  keyspace_admin request;
  request.id = one.awaited;
  request.timeout = operator_timeout;
  const auto& f = one.cause;
  if (one.next == step::drain) {
    request.what = keyspace_admin::action::drain;
    request.node = name_of_place(f.nodes.front());
    return request;
  }
  if (one.next == step::split) {
    request.what = f.kind == fault_kind::cancel_split ? keyspace_admin::action::cancel_split
                                                      : keyspace_admin::action::split;
    request.keyspace.set_name(f.keyspace);
    request.keyspace.set_shards(static_cast<std::uint32_t>(f.amount));
    return request;
  }
  request.what = one.next == step::drop ? keyspace_admin::action::drop : keyspace_admin::action::put;
  const auto wanted = std::ranges::find(around_.plan.keyspaces, f.keyspace, &keyspace_spec::name);
  request.keyspace = requested_keyspace(*wanted, around_.plan);
  if (const auto* now = around_.shards->map()->find(f.keyspace); now != nullptr && one.next == step::change)
    request.keyspace.set_shards(now->settings.shards());
  if (f.kind == fault_kind::set_replicas)
    request.keyspace.set_replicas(static_cast<std::uint32_t>(f.amount));
  if (f.kind == fault_kind::set_shard_protocol)
    request.keyspace.set_protocol(around_.protocols[f.amount % around_.protocols.size()]);
  return request;
}

void keyspace_operator::send(std::uint64_t number) {
  auto& one = tasks_.at(number);
  one.awaited = token{operator_tokens | ++numbers_};
  auto sent = false;
  if (one.next == step::remove || one.next == step::raise_level) {
    change_request request{one.awaited, {}, operator_timeout};
    request.what.what = one.next == step::remove ? cluster_wish::kind::remove : cluster_wish::kind::level;
    if (one.next == step::remove)
      request.what.node.name = name_of_place(one.cause.nodes.front());
    else
      request.what.level = level_newest;
    sent = to_.to_member(std::move(request));
  } else {
    sent = to_.to_planner(admin_request(one));
  }
  // A node that crashes does not respond.
  around_.events.after(
      sent ? operator_timeout + 5 * operator_pause : operator_pause, [this, number, id = one.awaited] {
        if (const auto found = tasks_.find(number); found != tasks_.end() && found->second.awaited == id)
          send(number);
      });
}

void keyspace_operator::send_after(duration wait, std::uint64_t number) {
  tasks_.at(number).awaited = {};
  around_.events.after(wait, [this, number] { send(number); });
}

void keyspace_operator::on(const client_reply& reply) {
  const auto found =
      std::ranges::find_if(tasks_, [&](const auto& one) { return one.second.awaited == reply.id; });
  if (found == tasks_.end())
    return;
  auto& one = found->second;
  const auto body = reply.body.view().substr(0, reply.body.view().find('\n'));
  one.last_response = std::string{to_string(reply.code)} + " " + std::string{body};
  const auto of_group_0 = one.next == step::remove || one.next == step::raise_level;
  // Repeating a split that has been accepted would undo a cancellation.
  const auto continues = reply.code == errc::ok && one.next != step::split &&
                         (of_group_0 ? !body.starts_with("closed") : body == keyspace_change_continues);
  if (continues || is_temporary(reply.code))
    send_after(operator_pause, found->first);
  else if (advance(one, reply.code))
    send_after(one.next == step::create ? one.cause.lasts : duration{0}, found->first);
  else
    tasks_.erase(found);
}

bool keyspace_operator::advance(task& one, errc code) {
  if (one.next == step::drop && one.cause.lasts > duration{0}) {
    one.next = step::create;
    return true;
  }
  if (one.next == step::drain && code == errc::ok) {
    one.next = step::remove;
    return true;
  }
  // The node is unknown if the response to an earlier attempt was lost.
  if (one.next == step::remove && (code == errc::ok || code == errc::no_such_node)) {
    ++around_.rare["shards: a node is removed"];
    to_.shut_down(one.cause.nodes.front());
  }
  return false;
}

std::string keyspace_operator::unfinished() const {
  if (tasks_.empty())
    return {};
  const auto& one = tasks_.begin()->second;
  return "the operator's " + text(one.cause) + " has not ended; the last response is " + one.last_response;
}

}  // namespace quorate::testing
