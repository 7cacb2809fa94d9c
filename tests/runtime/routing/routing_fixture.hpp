// SPDX-License-Identifier: BSD-3-Clause
// Drives a routing role by hand, and builds the views and messages that its tests need.
#pragma once

#include "actors/bytes.hpp"
#include "actors/timers.hpp"
#include "runtime/routing/router.hpp"

#include <deque>

namespace quorate::testing::routing {

using namespace std::chrono_literals;

inline constexpr node_id n1{1};
inline constexpr node_id n2{2};
inline constexpr node_id n3{3};
inline constexpr node_id n4{4};

/// Runs a role's timers, verifies it after each step, and keeps what it sends until a test takes it.
template <class R>
class driven {
public:
  template <class Setup>
  explicit driven(const Setup& setup) : role(setup) {}

  template <class M>
  void on(node_id from, const M& message, group_id sender = {}) {
    out_.set_sender(lasting_role(role_kind::replica, sender));
    role.on(from, message, out_);
    collect();
  }
  void pass(duration time) {
    const auto end = out_.now() + time;
    for (auto due = timers_.next(); due && *due <= end; due = timers_.next()) {
      out_.set_now(*due);
      role.on(timers_.pop(*due).value_or(timer_tag{}), out_);
      collect();
    }
    out_.set_now(end);
  }
  [[nodiscard]] time_point now() const { return out_.now(); }
  [[nodiscard]] bool has_timers() const { return timers_.next().has_value(); }

  template <class M>
  struct sent {
    node_id to;
    group_id group;  ///< that it was aimed at
    M message;
  };
  /// Removes and returns the messages of this type.
  template <class M>
  std::vector<sent<M>> take() {
    std::vector<sent<M>> found;
    std::erase_if(outgoing, [&](const send_effect& e) {
      const auto* m = e.message.template get<M>();
      if (m != nullptr)
        found.push_back({e.to.front(), e.at.group.value_or(group_id{}), *m});
      return m != nullptr;
    });
    return found;
  }
  /// The same for messages that are lists, joined.
  template <class M>
  auto take_list() {
    decltype(M::list) all;
    for (const auto& one : take<M>())
      all.insert(all.end(), one.message.list.begin(), one.message.list.end());
    return all;
  }

  R role;
  std::vector<send_effect> outgoing;

private:
  void collect() {
    role.verify();
    for (auto& e : out_.list())
      if (auto* send = std::get_if<send_effect>(&e))
        outgoing.push_back(std::move(*send));
      else if (const auto* timer = std::get_if<timer_effect>(&e))
        timers_.set(timer->tag, out_.now() + timer->after);
    out_.clear();
  }

  typename R::out out_;
  timers timers_;
};

/// The keyspace "k", whose shards have the groups from `first_group` on, each stable on `nodes`.
inline keyspace_entry keyspace_on(const std::vector<node_id>& nodes, std::uint32_t shards = 1,
                                  std::uint32_t first_group = 1) {
  keyspace_entry entry;
  entry.settings.set_name("k");
  entry.settings.set_machine("keys");
  for (std::uint32_t i = 0; i < shards; ++i) {
    shards::Shard row;
    row.set_keyspace("k");
    row.set_shard(i);
    row.set_shards(shards);
    row.set_group(first_group + i);
    for (const auto node : nodes) {
      row.add_target()->set_id(node.value);
      row.add_holders()->set_id(node.value);
      row.add_stable_members(node.value);
    }
    entry.shards.push_back(std::make_shared<const shards::Shard>(std::move(row)));
  }
  return entry;
}

/// With open access, and without knowledge of any node's health.
inline shard_view view_with(std::vector<keyspace_entry> keyspaces, std::uint64_t version = 1) {
  wire::Epoch record;
  record.set_level(shards_level);
  for (std::uint32_t id = 1; id <= 4; ++id) {
    auto& node = *record.add_members();
    node.set_id(id);
    node.set_address("host:" + std::to_string(id));
  }
  return {std::make_shared<const shard_map>(shard_map::of(version, std::move(keyspaces))),
          std::make_shared<const wire::Epoch>(std::move(record)),
          std::make_shared<const access_rules>(),
          {}};
}

/// A command or query touches the key that is its body. "throw" cannot be read, and "delete" frees space.
class keys_machine final : public state_machine {
public:
  [[nodiscard]] std::string_view name() const override { return "keys"; }
  void apply(log_index, std::span<const command_view>, machine_state&,
             std::vector<machine_answer>&) override {}
  [[nodiscard]] machine_answer query(std::string_view, const store_view&) const override { return {}; }
  [[nodiscard]] bool frees_space(const command_view& command) const override {
    return command.body == "delete";
  }
  [[nodiscard]] std::vector<access_need> needs(const command_view& command) const override {
    if (command.body == "throw")
      throw std::invalid_argument{"unreadable"};
    return {access_need::key(access_verb::write, command.body)};
  }
  [[nodiscard]] std::vector<access_need> needs_to_ask(std::string_view request) const override {
    return {request == "all" ? access_need{access_verb::read} : access_need::key(access_verb::read, request)};
  }
};

inline router_setup setup_at(node_id self) {
  router_setup setup{self, boot_id{7}};
  setup.settings.machines["keys"] = [] { return std::make_unique<keys_machine>(); };
  return setup;
}

inline client_request request_for(std::uint64_t id, const std::string& key,
                                  request_kind kind = request_kind::write) {
  client_request request{token{id}, kind, key, payload{key}, 5s};
  request.shards.keyspace = "k";
  return request;
}

inline feed_subscribe stream_from(std::uint64_t id, std::uint64_t from) {
  feed_subscribe request{token{id}, from, 1'000};
  request.shards = {"k", shard_selector::scope::shard};
  return request;
}

inline payload number_bytes(std::uint64_t number) {
  std::string bytes;
  put_little(bytes, number);
  return payload{std::move(bytes)};
}

/// A router, with the test in the place of the shard services, the edge and the gateway.
struct router_fixture : driven<router> {
  explicit router_fixture(const router_setup& setup = setup_at(n4), std::uint32_t shards = 1)
      : driven{setup}, self(setup.self), view(view_with({keyspace_on({n1, n2, n3}, shards)})) {
    show();
  }

  void show() { on(self, router_view{std::make_shared<const shard_view>(view)}); }
  void submit(const client_request& request) { on(self, keyspace_requests{{request}}); }
  void reply(node_id from, group_replies replies) {
    replies.status = replies.status.value_or(shard_status{});
    on(from, shard_replies{7, {std::move(replies)}});
  }
  void complete(node_id from, const command& c, errc code = errc::ok, group_id group = group_id{1}) {
    reply(from, {.group = group, .outcomes = {{c.id, code, payload{"done"}}}});
  }
  /// The calls since the last time, in order. Probes go to `probed`.
  std::vector<std::pair<node_id, group_calls>> calls() {
    std::vector<std::pair<node_id, group_calls>> all;
    for (const auto& one : take<shard_calls>())
      for (const auto& group : one.message.list)
        if (group.is_probe())
          probed.insert(one.to);
        else
          all.emplace_back(one.to, group);
    return all;
  }
  /// Where the calls since the last time went, as in "n1 n2".
  std::string called() {
    std::string nodes;
    for (const auto& [node, group] : calls()) {
      nodes += (nodes.empty() ? "" : " ") + text(node);
      last = group;
    }
    return nodes;
  }
  /// The first command of the last call that `called` has seen.
  [[nodiscard]] command last_command() const { return last.commands.at(0).what; }
  /// Grants the session that is being opened.
  void open(std::uint64_t session = 8) {
    for (const auto& [node, group] : calls())
      reply(node, {.group = group.group,
                   .outcomes = {{group.commands.at(0).what.id, errc::ok, number_bytes(session)}}});
  }
  /// Opens the session with one write, which the first member executes.
  void warm_up() {
    submit(request_for(99, "a"));
    open();
    called();
    complete(n1, last_command());
    answers();
  }
  /// The replies since the last time, as in "1 ok, 2 no_quorum".
  std::string answers() {
    std::string all;
    for (const auto& one : take_list<client_replies>()) {
      all +=
          (all.empty() ? "" : ", ") + std::to_string(one.id.value) + " " + std::string{to_string(one.code)};
      last_reply = one;
    }
    return all;
  }
  /// Answers the barrier in progress. Returns false if there is none.
  bool barrier(std::uint64_t map_version, errc code = errc::ok) {
    const auto reads = take_list<client_requests>();
    std::string versions;
    put_little(versions, map_version, rules_version);
    for (const auto& read : reads)
      on(self, router_replies{{{read.id, code, payload{versions}}}});
    return reads.size() == 1 && reads[0].about_keyspaces && edge_of(reads[0].id) == router_edge;
  }

  node_id self;
  shard_view view;
  std::uint64_t rules_version = 0;
  std::set<node_id> probed;
  group_calls last;
  client_reply last_reply;
};

}  // namespace quorate::testing::routing
