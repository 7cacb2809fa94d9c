// SPDX-License-Identifier: BSD-3-Clause
// The planners of a cluster, and a group 0 that executes their commands.
#pragma once

#include "actors/bytes.hpp"
#include "runtime/placement/planner.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/runtime/shards/map_fixture.hpp"

#include <deque>

namespace quorate::testing::planner_fixture {

using namespace map_fixture;
using namespace std::chrono_literals;

inline const protocol* any_protocol(std::string_view name) {
  static const protocol accepts_all{
      "", true, [](const std::map<std::string, std::string>&) { return status{}; }, nullptr};
  return name == "mencius" || name == "raft" ? &accepts_all : nullptr;
}

/// A planner on each node, around one copy of group 0 that executes commands at once.
struct planner_cluster : stored_map {
  struct node {
    explicit node(planner_setup setup) : role(std::move(setup)) {}
    lone_role<planner> role;
    std::map<timer_tag, time_point> timers;
  };

  explicit planner_cluster(std::uint32_t size, const shard_settings& settings = {},
                           duration replace_after = {})
      : stored_map(size) {
    for (std::uint32_t id = 1; id <= size; ++id)
      nodes.try_emplace(id, planner_setup{node_id{id}, boot_id{1}, settings, replace_after, any_protocol});
    publish();
  }

  void collect(std::uint32_t id) {
    auto& n = nodes.at(id);
    for (const auto& timer : n.role.wanted<timer_effect>())
      n.timers[timer.tag] = now + timer.after;
    for (const auto& sent : n.role.sent<client_requests>())
      for (const auto& request : sent.list)
        requests.emplace_back(id, request);
    for (const auto& sent : n.role.sent<client_replies>())
      replies.insert(replies.end(), sent.list.begin(), sent.list.end());
    for (const auto& sent : n.role.sent<change_requests>())
      removals.push_back(sent.list.at(0).what.node.name);
  }
  template <class Message>
  void tell(std::uint32_t id, const Message& message) {
    nodes.at(id).role.on(node_id{id}, message);
    collect(id);
  }
  /// Only members know which nodes are dead.
  void publish() {
    for (const auto& entry : nodes) {
      const auto id = entry.first;
      shard_view view{
          map, std::make_shared<const wire::Epoch>(record), std::make_shared<const access_rules>(), {}};
      for (const auto& [other, described] : nodes_in(record))
        if (const auto is_dead = dead.contains(other.value); id <= 3)
          view.health[other] = {!is_dead, is_dead};
      if (adjust_view)
        adjust_view(view);
      if (!dead.contains(id) && !stuck.contains(id))
        tell(id, planner_view{std::make_shared<const shard_view>(std::move(view))});
    }
  }
  void serve() {
    for (; !requests.empty(); requests.pop_front()) {
      const auto [id, request] = requests.front();
      client_reply reply{request.id, errc::ok, {}};
      const auto before = map;
      if (request.kind == request_kind::write) {
        ++writes[id];
        auto result = execute(request.body.view());
        reply = {request.id, result.code, payload{std::move(result.body)}};
        if (std::exchange(lose_response, false))
          reply.code = errc::unknown_outcome;
      } else {
        std::string version;
        put_little(version, map->version());
        reply = {request.id, majority ? errc::ok : errc::no_quorum, payload{version}};
      }
      tell(id, planner_replies{{reply}});
      if (map != before)
        publish();
    }
  }
  void pass(duration time) {
    for (const auto end = now + time; serve(), now < end;) {
      auto next = end;
      for (const auto& [id, n] : nodes)
        for (const auto& [tag, due] : n.timers)
          next = std::min(next, due);
      for (auto& [id, n] : nodes)
        n.role.pass(next - now);
      now = next;
      for (auto& [id, n] : nodes)
        for (const auto& [tag, due] : std::map{n.timers})
          if (due <= now && n.timers.erase(tag) > 0 && !dead.contains(id)) {
            n.role.tick(tag.value);
            collect(id);
          }
    }
  }
  /// Returns the one response.
  client_reply ask(std::uint32_t id, keyspace_admin request) {
    request.id = token{7};
    request.timeout = 5s;
    replies.clear();
    tell(id, request);
    for (const auto end = now + 6s; replies.empty() && now < end;)
      pass(10ms);
    REQUIRE(replies.size() == 1);
    return replies[0];
  }
  client_reply put(const std::string& name, std::uint32_t shards = 0, std::uint32_t replicas = 0,
                   const std::string& machine = "", const std::string& protocol = "") {
    keyspace_admin request;
    request.keyspace.set_name(name);
    request.keyspace.set_shards(shards);
    request.keyspace.set_replicas(replicas);
    request.keyspace.set_machine(machine);
    request.keyspace.set_protocol(protocol);
    return ask(via, request);
  }
  client_reply drop(const std::string& name, bool force = false) {
    keyspace_admin request{{}, keyspace_admin::action::drop};
    request.keyspace.set_name(name);
    request.force = force;
    return ask(via, request);
  }
  client_reply drain(const std::string& name, bool force = false) {
    return ask(via, {{}, keyspace_admin::action::drain, {}, name, force});
  }
  /// All shards report that they have finished.
  void finish_moves() {
    pass(100ms);
    for (const auto& one : std::vector{map->rows()})
      tell(via, shard_reports{finishing(*one).reports()});
    pass(100ms);
  }
  [[nodiscard]] std::size_t targets_on(std::uint32_t id) const {
    return static_cast<std::size_t>(std::ranges::count_if(
        map->rows(), [&](const shard_row& one) { return is_target(*one, node_id{id}); }));
  }
  [[nodiscard]] bool is_idle() const {
    return std::ranges::all_of(nodes, [](const auto& one) { return one.second.timers.empty(); });
  }

  std::map<std::uint32_t, node> nodes;
  std::uint32_t via = 1;  ///< the node that takes requests
  std::set<std::uint32_t> dead;
  std::set<std::uint32_t> stuck;  ///< reachable, but without new views
  std::function<void(shard_view&)> adjust_view;
  bool majority = true;
  bool lose_response = false;
  time_point now{};
  std::deque<std::pair<std::uint32_t, client_request>> requests;
  std::vector<client_reply> replies;
  std::vector<std::string> removals;
  std::map<std::uint32_t, std::size_t> writes;
};

inline bool fails(const client_reply& reply, errc code, std::string_view words) {
  const std::string body{reply.body.view()};
  CHECK_MESSAGE(has(body, words), body);
  return reply.code == code;
}

}  // namespace quorate::testing::planner_fixture
