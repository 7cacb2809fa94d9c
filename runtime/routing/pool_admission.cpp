// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/pool_admission.hpp"

#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/members/feature_level.hpp"

namespace quorate {

namespace {

routing_policy::verdict check_pool_call(const pool_request& call, const principal& who,
                                        const keyspace_admission& admission, const shard_view* view,
                                        time_point now) {
  // The pool router applies it only to the same user's calls.
  if (has_verb(call.body, pool_verb::cancel))
    return {};
  if (view == nullptr)
    return {errc::not_founded, "this node has no cluster yet", true};
  if (view->record->level() < pools_level)
    return {errc::not_spoken, level_required("A pool", pools_level), true};
  const auto body = call.body.view();
  if (body.size() > limits::command_bytes_max)
    return {errc::too_large, "a call is limited to " + std::to_string(limits::command_bytes_max) + " bytes"};
  static_assert(static_cast<service_id>(pool_verb::call) == actor_service);
  const auto is_broadcast = has_verb(call.body, pool_verb::broadcast);
  const auto envelope =
      is_broadcast || has_verb(call.body, pool_verb::call) ? parse_envelope(body.substr(1)) : std::nullopt;
  // Without a key, a broadcast needs the grants for all.
  if (!envelope || (is_broadcast && envelope->key))
    return {errc::invalid_command, "the call is malformed, or a name or its key is too long"};
  if (!view->rules->judged())
    return admission.check_owner();
  const auto need = need_of_pool_call(*envelope);
  return admission.authorize(who, {&need, 1}, now, {envelope->message_name});
}

}  // namespace

std::optional<admitted_calls> admit_pool_calls(const pool_submission& submitted,
                                               const keyspace_admission& admission, const shard_view* view,
                                               bool final, time_point now) {
  std::map<std::uint64_t, failure> refusals;
  for (const auto& call : submitted.calls.list) {
    auto verdict = check_pool_call(call, submitted.who, admission, view, now);
    if (verdict.look_again && !final)
      return std::nullopt;
    if (verdict.code != errc::ok)
      refusals.emplace(call.id, failure{verdict.code, std::move(verdict.why)});
  }
  return admitted_calls{submitted.who.name, submitted.calls, std::move(refusals)};
}

}  // namespace quorate
