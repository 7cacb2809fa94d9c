// SPDX-License-Identifier: BSD-3-Clause
// One shard of actors without replication, which can be split as a restore does it.
#pragma once

#include "actors/probe_view.hpp"
#include "quorate/messages.hpp"
#include "quorate/workflow.hpp"
#include "runtime/framework/effects/effect_admin.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/effects/workflow_requests.hpp"
#include "runtime/framework/host/actor_host.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"

namespace quorate::testing::actor_split {

[[nodiscard]] inline actor_host::actor_list program_of(std::vector<replicated_actor> actors) {
  return std::make_shared<const std::vector<replicated_actor>>(std::move(actors));
}

struct split_group {
  split_group(const actor_host::actor_list& program, std::string name, std::uint32_t number,
              std::uint32_t count, std::uint32_t level = workflows_level)
      : keyspace(std::move(name)), shard(number), shards(count), host(program), rows(&nothing, level) {
    host.set_shard(keyspace, shard);
    host.run_in_shard(shards);
  }

  void enable_features() { host.enable(host.features(), rows); }

  void copy_rows_of(const split_group& parent) {
    parent.rows.scan({}, {}, [&](std::string_view key, std::string_view row) {
      rows.put(std::string{key}, std::string{row});
      return true;
    });
  }

  machine_answer apply(const payload& body, command_kind kind, std::uint64_t time_ms) {
    command_view command;
    command.kind = kind;
    command.body = body.view().substr(1);
    command.time_ms = time_ms;
    std::vector<machine_answer> answers;
    host.apply(log_index{++index}, {&command, 1}, rows, answers);
    return answers.front();
  }
  machine_answer apply(const effect_wire::Request& request, std::uint64_t time_ms) {
    return apply(encode_effects_request(request), command_kind::node, time_ms);
  }

  template <class Class, class Query>
  [[nodiscard]] auto ask(std::string_view actor, const Query& query) const {
    const auto answer = host.query(encode_request<Class>(actor, query).body.view().substr(1), rows);
    return decode_value<response_t<Class, Query>>(answer.body).value();
  }

  [[nodiscard]] workflow_wire::Listing runs(std::string_view workflow,
                                            workflow_wire::List wanted = {}) const {
    wanted.set_limit(limits::listed_runs_max);
    const auto request = workflow_request(workflow, workflow_messages::list, std::nullopt, wanted);
    return effect_rows::parse<workflow_wire::Listing>(host.query(request.body.view().substr(1), rows).body);
  }

  [[nodiscard]] effect_wire::Listing list(effect_wire::Selection::Table table) const {
    effect_wire::Inspection wanted;
    wanted.mutable_of()->set_table(table);
    wanted.set_limit(limits::inspected_rows_max);
    return list_effects(rows, wanted);
  }

  /// The events as a subscriber receives them, or else as they are stored.
  [[nodiscard]] std::vector<effect_wire::Event> events(std::uint64_t after, std::size_t count_max,
                                                       bool are_expanded = true) const {
    const auto table = host.events().front();
    const auto expands = are_expanded && rows.get(table.expand_if);
    std::vector<effect_wire::Event> found;
    rows.scan(effect_rows::key(table.prefix, after + 1), store_keys::end_of(table.prefix),
              [&](std::string_view, std::string_view row) {
                const auto shown = expands ? table.expand(table.prefix, row, rows, {}) : std::nullopt;
                found.push_back(effect_rows::parse<effect_wire::Event>(shown.value_or(std::string{row})));
                return found.size() < count_max;
              });
    return found;
  }

  [[nodiscard]] std::size_t count_rows(const std::string& prefix) const {
    std::size_t count = 0;
    rows.scan(prefix, store_keys::end_of(prefix), [&](std::string_view, std::string_view) {
      ++count;
      return true;
    });
    return count;
  }

  [[nodiscard]] effect_wire::Head head() const { return read_effects_head(rows); }
  [[nodiscard]] bool holds(std::string_view actor, std::string_view key) const {
    return shard_of(std::string{actor}.append("/").append(key), shards) == shard;
  }

  std::string keyspace;
  std::uint32_t shard;
  std::uint32_t shards;
  actor_host host;
  probe_view nothing;
  batch_state rows;
  std::uint64_t index = 0;
};

}  // namespace quorate::testing::actor_split
