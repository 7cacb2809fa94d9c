// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/program_figures.hpp"

#include "actors/handler_guard.hpp"
#include "runtime/encoding/base64.hpp"
#include "runtime/encoding/utf8.hpp"
#include "runtime/observe/hexadecimal.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace quorate {

namespace {

nlohmann::ordered_json call_json(const std::string& actor, const std::string& message, const std::string& key,
                                 bool with_key) {
  nlohmann::ordered_json call{{"actor", actor}, {"message", message}};
  if (with_key && encoding::is_well_formed_utf8(key))
    call["key"] = key;
  else if (with_key)
    call["key_base64"] = encoding::to_base64(key);
  return call;
}

nlohmann::ordered_json call_json(const wire::HandlerCall& call, bool with_key) {
  auto entry = call_json(call.actor(), call.message(), call.key(), with_key);
  entry["index"] = call.index();
  return entry;
}

template <class Calls>
nlohmann::ordered_json calls_json(const Calls& calls, bool with_keys) {
  auto list = nlohmann::ordered_json::array();
  for (const auto& one : calls)
    list.push_back(call_json(one, with_keys));
  return list;
}

nlohmann::ordered_json suspensions_json(const wire::ProgramState& state, bool with_keys) {
  constexpr std::array scopes{"key", "none", "clients", "all"};
  auto list = calls_json(state.suspensions(), with_keys);
  auto entry = list.begin();
  for (const auto& call : state.suspensions())
    (*entry++)["scope"] = scopes.at(static_cast<std::size_t>(call.scope()) % scopes.size());
  return list;
}

nlohmann::ordered_json program_group_json(const program_figures::group& group, bool with_keys) {
  const auto& status = *group.status;
  const auto& announcements = status.state->announcements();
  auto members = nlohmann::ordered_json::array();
  auto waits_for = nlohmann::ordered_json::array();
  auto winners = nlohmann::ordered_json::array();
  auto crashes = nlohmann::ordered_json::array();
  for (const auto& member : group.epoch->members()) {
    const auto announced = std::ranges::find(announcements, member.id(), &wire::ProgramAnnouncement::node);
    members.push_back(
        {{"name", member.name()},
         {"program", announced != announcements.end() ? hexadecimal(announced->program()) : ""}});
    if (std::ranges::count(status.waits_for, node_id{member.id()}) > 0)
      waits_for.push_back(member.name());
    if (status.winners && std::ranges::count(*status.winners, node_id{member.id()}) > 0)
      winners.push_back(member.name());
    for (const auto& crash : status.state->crashes()) {
      if (crash.node() != member.id())
        continue;
      crashes.push_back(call_json(crash.call(), with_keys));
      crashes.back()["node"] = member.name();
    }
  }
  nlohmann::ordered_json entry{
      {"keyspace", group.keyspace},
      {"shard", group.shard},
      {"program", hexadecimal(status.state->program())},
      {"members", std::move(members)},
      {"programs_differ", programs_differ(*status.state)},
      {"shows_only_confirmed", shows_only_confirmed(status.state.get(), group.epoch->level())},
      {"confirms_results", agrees_on_results(*status.state)},
      {"suspensions", suspensions_json(*status.state, with_keys)},
      {"disputes", calls_json(status.state->disputes(), with_keys)},
      {"crashes", std::move(crashes)},
      {"undecided", status.winners.has_value()},
      {"possible_winners", std::move(winners)},
      {"waited_s", status.waited.count()},
      {"waits_for", std::move(waits_for)}};
  if (const auto& call = status.slow_call) {
    entry["slow_call"] = call_json(call->actor, call->message, call->key, with_keys);
    entry["slow_call"]["running_s"] = status.slow_for.count();
  }
  if (status.failed_sample)
    entry["failed_sample"] = call_json(*status.failed_sample, with_keys);
  return entry;
}

}  // namespace

program_figures program_figures::of(std::uint64_t program, const crash_notes* crashes,
                                    const replica_stats& cluster, const shard_board::contents& shards) {
  program_figures figures{program};
  const auto add = [&figures](const std::string& keyspace, std::uint32_t shard,
                              const replica_stats& replica) {
    // The children of a split shard have its suspensions.
    if (replica.programs && replica.epoch && !replica.epoch->ended())
      figures.groups.push_back({keyspace, shard, replica.epoch, replica.programs});
  };
  add({}, 0, cluster);
  for (const auto& [id, local] : shards.replicas)
    add(local.keyspace, local.shard, local.replica);
  if (crashes == nullptr)
    return figures;
  figures.slow_queries = crashes->queries_older_than(crash_notes::slow_query_min);
  figures.suspects = crashes->suspects();
  figures.queries = crashes->crashes();
  std::erase_if(figures.queries, [](const noted_call& call) { return !call.is_query; });
  return figures;
}

std::uint64_t program_figures::suspensions() const {
  std::uint64_t count = queries.size();
  for (const auto& one : groups)
    count +=
        static_cast<std::uint64_t>(one.status->state->suspensions_size() + one.status->state->crashes_size());
  return count;
}

std::optional<health_check> program_figures::release_check(bool is_sampling) const {
  std::optional<health_check> check;
  for (const auto& one : groups) {
    if (const auto& call = one.status->failed_sample)
      return health_check{"release",
                          "This node's program crashes at " +
                              describe_call(call->actor(), call->message(), {}) +
                              ", which the other nodes execute; roll it back.",
                          errc::not_caught_up};
    if (one.status->state->program() != program)
      check = {"release", is_sampling ? "This node is still trying its program on live calls." : "",
               errc::not_caught_up};
  }
  return check;
}

std::string program_page(const program_figures& figures, bool with_keys) {
  nlohmann::ordered_json page{
      {"program", hexadecimal(figures.program)},     {"has_probes", figures.has_probes},
      {"suspects", nlohmann::ordered_json::array()}, {"groups", nlohmann::ordered_json::array()},
      {"queries", nlohmann::ordered_json::array()},  {"slow_queries", nlohmann::ordered_json::array()}};
  for (const auto& group : figures.groups)
    page["groups"].push_back(program_group_json(group, with_keys));
  for (const auto& type : figures.suspects)
    page["suspects"].push_back({{"actor", type.actor},
                                {"message", type.message},
                                {"is_query", type.is_query},
                                {"crashes", type.crashes}});
  for (const auto& call : figures.queries)
    page["queries"].push_back(call_json(call.actor, call.message, call.key, with_keys));
  for (const auto& [call, running_for] : figures.slow_queries) {
    page["slow_queries"].push_back(call_json(call.actor, call.message, call.key, with_keys));
    page["slow_queries"].back()["running_s"] = std::chrono::floor<std::chrono::seconds>(running_for).count();
  }
  return page.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace quorate
