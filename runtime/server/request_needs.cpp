// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/request_needs.hpp"

#include "actors/admission_hooks.hpp"
#include "runtime/access/keyspace_needs.hpp"
#include "runtime/framework/replicated/actor_request.hpp"
#include "runtime/machines/machines.hpp"
#include "runtime/replica/command_runner.hpp"

namespace quorate {

namespace {

/// As for a replicated actor's command, whichever state machine the cluster runs.
std::vector<access_need> needs_of_pool_request(const client_request& request) {
  if (request.kind != request_kind::write)
    return {{access_verb::observe}};
  const auto envelope = request.body.empty() ? std::nullopt : parse_envelope(request.body.view().substr(1));
  return envelope ? std::vector{need_of_pool_call(*envelope)} : std::vector<access_need>{};
}

}  // namespace

request_needs::request_needs(const std::string& name, std::shared_ptr<const state_machine> machine,
                             std::function<shared_view()> shards)
    : own_(std::move(machine)), shards_(std::move(shards)), machines_{{name, own_}} {}

request_needs::named_machine request_needs::machine_of(const std::string& keyspace) {
  if (keyspace.empty())
    return {{}, own_.get()};
  const auto view = shards_ ? shards_() : nullptr;
  const auto* entry = view ? view->map->find(keyspace) : nullptr;
  if (entry == nullptr)
    return {};
  const std::lock_guard lock{mutex_};
  const auto [found, is_new] = machines_.try_emplace(entry->settings.machine());
  if (const auto* row = is_new ? find_machine(found->first) : nullptr)
    found->second = row->make();
  return {found->first, found->second.get()};
}

std::vector<access_need> request_needs::of(const client_request& request) {
  if (request.for_pool)
    return needs_of_pool_request(request);
  const auto& keyspace = request.shards.keyspace;
  const auto [name, machine] = machine_of(keyspace);
  if (machine == nullptr)
    return {};
  command_view command;
  command.key = request.key;
  command.body = request.body.view();
  // The node refuses such a command before replicating it, and parsing it could take long.
  if (request.kind == request_kind::write && admission_hooks::in(*machine).check_on_arrival(command))
    return {};
  auto needs = request.kind == request_kind::write ? needs_of_command(*machine, command, UINT32_MAX)
                                                   : needs_of_query(*machine, command.body);
  if (!keyspace.empty())
    place_in_keyspace(needs, keyspace, name);
  return needs;
}

std::optional<std::vector<access_need>> request_needs::alternative_of(const client_request& request,
                                                                      const principal& who) {
  const auto& keyspace = request.shards.keyspace;
  const auto [name, machine] = machine_of(keyspace);
  if (machine == nullptr)
    return std::nullopt;
  auto needs = alternative_needs_of_query(*machine, request.body.view(), who, nullptr);
  if (needs && !keyspace.empty())
    place_in_keyspace(*needs, keyspace, name);
  return needs;
}

}  // namespace quorate
