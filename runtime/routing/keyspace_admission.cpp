// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/routing/keyspace_admission.hpp"

#include "actors/admission_hooks.hpp"
#include "actors/ensure.hpp"
#include "actors/probe_view.hpp"
#include "actors/wording.hpp"
#include "runtime/access/keyspace_needs.hpp"
#include "runtime/framework/replicated/pool_interface.hpp"
#include "runtime/framework/replicated/requested_message.hpp"
#include "runtime/shards/shard_position.hpp"
#include "runtime/shards/writable_ranges.hpp"

namespace quorate {

namespace {

/// Returns the result of `decide`, which calls a machine. An exception refuses the request, as it would at
/// execution.
template <class F>
routing_policy::verdict unless_machine_throws(F decide) {
  try {
    return decide();
  } catch (const std::bad_alloc&) {
    throw;
  } catch (const invariant_broken&) {
    throw;
  } catch (const std::exception& e) {
    return {errc::invalid_command, "the state machine cannot read the request: " + printable(e.what())};
  }
}

shard_scope scope_selected(const shard_selector& selector, std::string_view key) {
  return selector.part == shard_selector::scope::key ? shard_scope{key} : shard_scope{};
}

command_view command_of_request(const client_request& request) {
  return {{}, 0, command_kind::machine, request.key, request.body.view(), request.idempotency, request.who};
}

}  // namespace

bool marks_unchecked(const shard_view& view) {
  return !view.rules->judged() && view.record->level() >= pools_level;
}

keyspace_admission::keyspace_admission(const shard_settings& settings)
    : factories_(settings.machines), valid_for_(settings.rules_valid_for) {}

const state_machine* keyspace_admission::machine_named(std::string_view name) {
  if (const auto made = machines_.find(name); made != machines_.end())
    return made->second.get();
  const auto factory = factories_.find(name);
  return factory == factories_.end() ? nullptr
                                     : machines_.emplace(name, factory->second()).first->second.get();
}

std::optional<time_point> keyspace_admission::valid_until() const {
  return view_ && view_->rules->judged() ? std::optional{confirmed_ + valid_for_} : std::nullopt;
}

bool keyspace_admission::rules_too_old(time_point now) const {
  const auto until = valid_until();
  return until && now >= *until;
}

std::optional<time_point> keyspace_admission::renew_from() const {
  const auto until = valid_until();
  return until ? std::optional{*until - valid_for_ / 2} : std::nullopt;
}

routing_policy::verdict keyspace_admission::check_owner() const {
  return view_ && !view_->moved.empty() ? verdict{errc::moved, view_->moved} : verdict{};
}

bool keyspace_admission::needs_checking(const principal_view& who) const {
  return view_->rules->judged() && !view_->rules->is_admin(who);
}

routing_policy::verdict keyspace_admission::authorize(const principal_view& who,
                                                      std::span<const access_need> needs, time_point now,
                                                      sent_messages message) const {
  if (auto refusal = check_owner(); refusal.code != errc::ok)
    return refusal;
  if (rules_too_old(now))
    return {
        errc::no_quorum,
        "this node has not confirmed its access rules with a majority of the cluster's voting members within "
        "timeouts.rules; the request was not and will not be executed (try another node)",
        true};
  if (auto why = view_->rules->refuse(who, needs, message))
    return {errc::forbidden, std::move(*why), true};
  return {};
}

routing_policy::verdict keyspace_admission::admit_blindly(const principal_view& who,
                                                          const keyspace_routes& keyspace,
                                                          time_point now) const {
  auto result = authorize(who, {}, now);
  // The shard checks the scope again, but only this node could check the grants.
  if (result.code != errc::ok || !needs_checking(who))
    return result;
  return {errc::not_spoken,
          "this node's program lacks the state machine " + quoted(keyspace.machine) + " of keyspace " +
              quoted(keyspace.name) +
              ", so it cannot authorize the request; send it to a node that has the machine"};
}

routing_policy::verdict keyspace_admission::check(const principal_view& who, std::vector<access_need> needs,
                                                  std::vector<access_need> further, const target& to,
                                                  time_point now, sent_messages message) const {
  const auto shards = to.shards != 0 ? to.shards : static_cast<std::uint32_t>(to.keyspace.shards.size());
  if (auto wrong = check_scope(to.scope, needs, to.shard, shards))
    return {wrong->code, std::move(wrong->message)};
  if (!needs_checking(who))
    return authorize(who, {}, now);
  // A grant for the message covers the first need, which therefore must not be a further one.
  if (needs.empty())
    message = {};
  std::ranges::move(further, std::back_inserter(needs));
  place_in_keyspace(needs, to.keyspace.name, to.keyspace.machine);
  return authorize(who, needs, now, message);
}

routing_policy::verdict keyspace_admission::admit_command(const command_view& command, const target& to,
                                                          time_point now) {
  const auto* machine = machine_named(to.keyspace.machine);
  if (machine == nullptr)
    return admit_blindly(command.who, to.keyspace, now);
  return unless_machine_throws([&] {
    if (auto wrong = admission_hooks::in(*machine).check_on_arrival(command))
      return verdict{wrong->code, std::move(wrong->message)};
    auto needs = machine->needs(command);
    std::vector<access_need> further;
    if (needs_checking(command.who)) {
      const probe_view state;
      further = machine->needs_in_state(command, state);
      // The state is in the shard and the rules are here, so rights that depend on both require all keys.
      if (state.was_read) {
        const auto& named = further.empty() ? needs : further;
        further.push_back({access_verb::write, named.empty() ? service_id{0} : named.front().service});
      }
    }
    std::string suffix;
    if (const auto open = std::ranges::find(further, true, &access_need::wants_writable_ranges);
        open != further.end())
      suffix = writable_ranges::suffix_for(view_->rules->granted_ranges(
          command.who, access_verb::write, granted_service(to.keyspace.machine, open->service),
          to.keyspace.name));
    auto result =
        check(command.who, std::move(needs), std::move(further), to, now, requested_message(command.body));
    result.suffix = std::move(suffix);
    return result;
  });
}

routing_policy::verdict keyspace_admission::admit_query(const principal_view& who, std::string_view request,
                                                        const target& to, time_point now) {
  if (request == position_query && !to.scope.key)
    return authorize(who, std::vector{access_need{access_verb::backup}}, now);
  const auto* machine = machine_named(to.keyspace.machine);
  if (machine == nullptr)
    return admit_blindly(who, to.keyspace, now);
  return unless_machine_throws([&] {
    auto result = check(who, machine->needs_to_ask(request), {}, to, now, requested_message(request));
    const auto* hooks =
        result.code == errc::forbidden ? dynamic_cast<const partial_access*>(machine) : nullptr;
    if (hooks == nullptr)
      return result;
    const probe_view state;
    auto alternative = hooks->alternative_needs_to_ask(request, who, state);
    if (!alternative || state.was_read)
      return result;
    place_in_keyspace(*alternative, to.keyspace.name, to.keyspace.machine);
    return view_->rules->refuse(who, *alternative) ? result : verdict{};
  });
}

routing_policy::verdict keyspace_admission::admit(const client_request& request,
                                                  const keyspace_routes& keyspace, time_point now) {
  const target to{keyspace, request.shards.shard, scope_selected(request.shards, request.key)};
  return request.kind == request_kind::write ? admit_command(command_of_request(request), to, now)
                                             : admit_query(request.who, request.body.view(), to, now);
}

routing_policy::verdict keyspace_admission::admit_stream(const feed_subscribe& request,
                                                         const keyspace_routes& keyspace, time_point now) {
  const auto scope = scope_selected(request.shards, request.key);
  // The keyspace may have been split since the stream began.
  const auto shard = scope.key ? shard_of(*scope.key, static_cast<std::uint32_t>(keyspace.shards.size()))
                               : request.shards.shard;
  return check(request.who, request.needs, {}, {keyspace, shard, scope}, now);
}

keyspace_admission::stream_view keyspace_admission::view_of_stream(const principal_view& who,
                                                                   const keyspace_routes& keyspace,
                                                                   service_id service) {
  const auto granted = granted_service(keyspace.machine, service);
  stream_view all{{access_need{access_verb::read, granted, {}, {}, keyspace.name}}};
  if (!view_->rules->refuse(who, all.ranges))
    return all;
  const auto* hooks = dynamic_cast<const partial_access*>(machine_named(keyspace.machine));
  stream_view part{view_->rules->readable_ranges(who, granted, keyspace.name),
                   hooks != nullptr ? hooks->redactor_of(service) : nullptr};
  place_in_keyspace(part.ranges, keyspace.name, keyspace.machine);
  return part.ranges.empty() || part.redact == nullptr ? all : part;
}

bool keyspace_admission::command_frees_space(std::string_view machine, const command_view& command) {
  const auto* classifier = machine_named(machine);
  const auto decide = [&] { return verdict{classifier->frees_space(command) ? errc::ok : errc::disk_full}; };
  return classifier != nullptr && unless_machine_throws(decide).code == errc::ok;
}

bool keyspace_admission::frees_space(const client_request& request) {
  const auto* keyspace = view_->map->find(request.shards.keyspace);
  return keyspace != nullptr &&
         command_frees_space(keyspace->settings.machine(), command_of_request(request));
}

bool keyspace_admission::marks_admin(const principal& who) const {
  return view_ && view_->rules->judged() && view_->record->level() >= pools_level &&
         view_->rules->is_admin(who);
}

std::string keyspace_admission::why_unknown(std::string_view keyspace) const {
  if (!view_ || view_->record->level() >= shards_level)
    return routing_policy::why_unknown(keyspace);
  return "there is no keyspace " + quoted(keyspace) + ": keyspaces need feature level " +
         std::to_string(shards_level) + ", and the cluster is at level " +
         std::to_string(view_->record->level()) + "; upgrade all nodes and raise the level";
}

}  // namespace quorate
