// SPDX-License-Identifier: BSD-3-Clause
// How a replica accepts commands, proposes them and withdraws them.
#include "actors/machine_extensions.hpp"
#include "runtime/framework/effects/effects_driver.hpp"
#include "runtime/framework/effects/group_secret.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/framework/schema/stored_type.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/shards/pruning_machine.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

void replica::on(node_id from, const submission& msg, out& o) {
  if (postpone(from, msg))
    return;
  auto fresh = intake_.take(from, msg, group(), o);
  if (group().takes_commands())
    propose_now(std::move(fresh), o);
  else if (!fresh.commands.empty())
    o.send_now(reads_.next_member(group()), handover{std::move(fresh.commands)});
}

void replica::on(node_id from, const client_submission& msg, out& o) {
  if (postpone(from, msg))
    return;
  auto fresh = intake_.take(from, msg, group(), o);
  if (group().takes_commands())
    propose_now(std::move(fresh), o);
  else if (!fresh.commands.empty())
    o.send_now(reads_.next_member(group()), handover{std::move(fresh.commands)});
}

void replica::propose_now(propose fresh, out& o) {
  for (auto& c : fresh.commands)
    c.time_ms = 0;  // a client may have sent one
  // A shard may reach a level later than the cluster, and a trace or a fence must not make a command fail.
  if (newest().level() < trace_link::whole_context_level)
    for (auto& c : fresh.commands)
      if (auto body =
              machine_extensions::of(*setup_.machine)
                  .without_trace({c.id, c.done_below, c.kind, c.key, c.body.view()}, newest().level()))
        c.body = payload{std::move(*body)};
  if (has_effects()) {
    update_clock(o);
    if (effects_->stamp(fresh.commands, intake_.unstamped(), *setup_.machine, roster_.members))
      ask_for_clocks(o);
  }
  if (!fresh.commands.empty() && fresh.commands.front().kind != command_kind::node)
    resting_.resume_before(fresh, intake_, group(), o.node_now());
  if (effects_ && !effects_->has_secret() && newest().level() >= schema_level)
    offer_secret(fresh, o);
  if (!fresh.commands.empty())
    keep_awake(shard_sleep::work::shared, o);
  // Between two epochs the commands wait, and are proposed when the new epoch's roles run.
  if (!fresh.commands.empty() && epochs_.is_open())
    o.send_now(group().to_epoch(), setup_.self, std::move(fresh));
}

void replica::offer_secret(propose& fresh, out& o) {
  const auto first = std::ranges::find_if(fresh.commands, [](const command& c) { return c.time_ms != 0; });
  if (first == fresh.commands.end())
    return;
  effect_wire::Request request;
  auto& secret = *request.mutable_secret();
  while (secret.size() < group_secret_bytes)
    put_little(secret, setup_.secure_random ? setup_.secure_random() : o.prng().next());
  fresh.commands.insert(first,
                        intake_.own_command(command_kind::node, encode_effects_request(request), group()));
}

void replica::on(node_id from, const withdraw& msg, out& o) {
  auto unproposed = postponed_.withdraw(from, msg.ids);
  std::erase_if(unproposed, [&](const command_id& id) { return intake_.waiting().contains(id); });
  intake_.withdraw({from, msg.id, msg.ids, {}, std::move(unproposed)}, group(), o);
}

void replica::on(node_id from, const client_withdrawal& msg, out& o) {
  if (!postpone(from, msg))
    intake_.withdraw({from, {}, msg.ids, msg.by}, group(), o);
}

void replica::on(node_id, const proposal_withdrawn& msg, out& o) {
  // A withdrawal in an earlier epoch proves nothing, because the command has been proposed again.
  if (counts(o))
    intake_.on(msg, o);
}

void replica::propose_own(command_kind of_kind, payload body, out& o) {
  propose_now(propose{{intake_.own_command(of_kind, std::move(body), group())}}, o);
}

void replica::serve_hold(out& o) {
  if (state_.running())
    return;
  const auto has_ended = cuts_.observe(state_.idle().cut(), group(), o.now());
  if ((!has_ended && !cuts_.is_held()) || !group().takes_commands())
    return;
  if (has_ended)
    return propose_now(intake_.after_hold(), o);
  keep_awake(shard_sleep::work::shared, o);
  if (auto expiry = cuts_.take_expiry(o.now()))
    propose_own(command_kind::cut, std::move(*expiry), o);
}

void replica::on(node_id from, const node_command& msg, out& o) {
  if (postpone(from, msg))
    return;
  // What older programs run does not know such commands.
  if (!group().takes_commands() || newest().level() < 2)
    return;
  command c;
  c.kind = command_kind::node;
  c.id = {no_session, msg.number};
  c.body = msg.body;
  // Pruning frees nothing while the files are shared. The timekeeper repeats the step.
  if (shard_ && !shard_->assigned().may_prune && is_pruning_step(c.body.view()))
    return;
  propose fresh;
  fresh.commands.push_back(std::move(c));
  propose_now(std::move(fresh), o);
}

}  // namespace quorate
