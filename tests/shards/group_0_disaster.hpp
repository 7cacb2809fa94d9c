// SPDX-License-Identifier: BSD-3-Clause
// A cluster with keyspaces whose group 0 is recovered by force from an outdated member.
#pragma once

#include "balancers/registry.hpp"
#include "protocols/registry.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "tests/harness/core/invariant_trap.hpp"
#include "tests/shards/recoverable_node.hpp"

namespace quorate::testing::group_0_recovery_test {

using namespace std::chrono_literals;

/// What the cluster does after the member that will be recovered has stopped.
enum class lost_history : std::uint8_t { nothing, moves, new_keyspace, recreation, count };

/// The steps of a split of "k" from 3 to 6 shards, as group 0 sees them.
enum class split_stage : std::uint8_t { none, requested, doubled, sealed, succeeded, finished };

[[nodiscard]] inline split_stage stage_of(const shard_map& map) {
  const auto& keyspace = *map.find("k");
  if (keyspace.settings.split_from() == 0)
    return keyspace.settings.split_to() == 0 ? split_stage::none : split_stage::requested;
  if (map.parents().empty())
    return split_stage::finished;
  if (!map.is_splitting(keyspace))
    return split_stage::succeeded;
  return std::ranges::any_of(map.parents(), &shards::Shard::ended) ? split_stage::sealed
                                                                   : split_stage::doubled;
}

/// n1 to n3 vote, and n2 to n7 hold shards. n1 stops early, and the cluster is later recovered from it.
class disaster {
public:
  disaster(std::uint64_t seed, std::function<defect()> mutant) : random_(seed) {
    around_.reconciler_defect = std::move(mutant);
    node_setup setup;
    setup.cluster = "simulated";
    for (std::uint32_t id = 1; id <= voters; ++id)
      setup.nodes.push_back({node_id{id}, "n" + std::to_string(id), disk_id{}});
    setup.ordering = &all_protocols()[seed % all_protocols().size()];
    setup.find_protocol = [](std::string_view name) { return find_protocol(name); };
    setup.protocols = {std::string{setup.ordering->name}};
    setup.machine = "key_value";
    setup.make_machine = [] { return std::make_unique<key_value>(); };
    setup.catching_up = sync::find_strategy("push-pull");
    setup.balancing = std::get<balancers::chosen_policy>(choose_balancer("local", {}));
    setup.shards.machines[setup.machine] = setup.make_machine;
    setup.shards.sleep_after = 24h;
    setup.shards.keep_parents_for = 2s;
    for (std::uint32_t place = 1; place <= 7; ++place) {
      setup.self = node_id{place <= voters ? place : 0};
      setup.name = "n" + std::to_string(place);
      setup.http = setup.name + ":80";
      setup.purpose = place <= voters ? observer_purpose::joining : observer_purpose::permanent;
      setup.shards.holds_shards = place > 1;
      nodes_.push_back(std::make_unique<recoverable_node>(setup, around_));
    }
  }

  /// Returns "CHECK: cause" for the first failure, or an empty string.
  std::string play(lost_history what) {
    return play_after([&] {
      n(1).crash();
      go_on_without_first(what);
    });
  }

  /// The same where n1 stops at the stage `known` of a split, and the others at the stage `reached`.
  std::string play_split(split_stage known, split_stage reached) {
    splits_ = true;
    return play_after([&] {
      if (known == split_stage::none)
        n(1).crash();
      keyspace_admin request{token{++tokens_}, keyspace_admin::action::split};
      request.keyspace.set_name("k");
      request.keyspace.set_shards(6);
      request.timeout = 10s;
      n(2).from_client(box::of(request));
      if (known != split_stage::none) {
        await_stage(n(1), known);
        n(1).crash();
      }
      await_stage(n(2), reached);
      run_for(std::chrono::microseconds(random_.below(3'000)));
    });
  }

private:
  std::string play_after(const std::function<void()>& lost) {
    const invariant_trap trap;
    try {
      set_up();
      lost();
      recover();
      read_all();
    } catch (const invariant_broken& e) {
      fail("ensure", e.what());
    } catch (const std::exception& e) {
      fail("exception", e.what());
    }
    return failure_;
  }

  static constexpr std::uint32_t voters = 3;
  using written_key = std::pair<std::string, std::string>;  ///< keyspace and key, which is also the value

  recoverable_node& n(std::size_t place) { return *nodes_[place - 1]; }

  void fail(std::string_view check, const std::string& why) {
    if (failure_.empty())
      failure_ = std::string{check} + ": " + why;
  }

  void transmit(const origin& from, node_id to, const role_address& role, const box& message) {
    for (auto copies = lossy_ && random_.chance(6) ? 2 * random_.below(2) : 1; copies > 0; --copies)
      events_.after(std::chrono::microseconds(random_.between(50, lossy_ ? 5'000 : 500)), [=, this] {
        for (const auto& one : nodes_)
          if (one->id() == to)
            one->receive(from, role, message);
      });
  }

  void run_for(duration span) {
    const auto until = events_.now() + span;
    events_.at(until, [] {});
    while (failure_.empty() && !events_.empty() && events_.next() <= until)
      events_.step();
  }

  [[nodiscard]] std::string positions() const {
    std::string out;
    for (const auto& one : nodes_)
      if (one->alive())
        out += one->seat().name + " is at epoch " + std::to_string(one->record().number()) + ", map " +
               std::to_string(one->map().version()) + "\n" + (splits_ ? one->describe_replicas() : "");
    const auto map = nodes_.front()->map();
    for (const auto& row : map.rows()) {
      out += row->keyspace() + "/" + std::to_string(row->shard()) + (row->lost() ? " is lost," : "") + " on";
      for (const auto& node : row->target())
        out += " " + node.name();
      out += "\n";
    }
    for (const auto* rows : {&map.rows(), &map.parents()})
      for (const auto& row : *rows)
        out += splits_ ? row->ShortDebugString() + "\n" : "";
    return out;
  }

  /// Calls `reached` again and again while clients write.
  void await(std::string_view check, const std::string& goal, const std::function<bool()>& reached) {
    for (const auto deadline = events_.now() + 30s; failure_.empty() && !reached(); load_for(100ms))
      if (events_.now() > deadline)
        fail(check, "timed out waiting for " + goal + "\n" + positions());
  }

  /// Unlike `await`, it returns within the step. Clients write meanwhile.
  void await_stage(const recoverable_node& at, split_stage wanted) {
    const auto deadline = events_.now() + 30s;
    std::uint64_t version = 0;
    for (auto next_write = events_.now(); failure_.empty(); run_for(200us)) {
      if (std::exchange(version, at.map_version()) != at.map_version() && stage_of(at.map()) >= wanted)
        return;
      if (events_.now() > deadline)
        fail("setup", "timed out waiting for a step of the split\n" + positions());
      if (events_.now() >= next_write) {
        write_to_all();
        next_write += 20ms;
      }
    }
  }

  token submit(recoverable_node& at, request_kind kind, const written_key& item) {
    const auto& [keyspace, key] = item;
    client_request request{token{++tokens_}, kind, key,
                           payload{kind == request_kind::write ? kvs::put(key, key) : kvs::get(key)}, 1s};
    request.shards.keyspace = keyspace;
    at.from_client(box::of(keyspace_requests{{std::move(request)}}));
    return token{tokens_};
  }

  void load_for(duration span) {
    for (const auto until = events_.now() + span; failure_.empty() && events_.now() < until; run_for(50ms))
      write_to_all();
  }

  void write_to_all() {
    for (const auto& keyspace : loaded_) {
      written_key item{keyspace, "key" + std::to_string(tokens_)};
      const auto id = submit(n(random_.between(1, nodes_.size())), request_kind::write, item);
      writes_.emplace(id, std::move(item));
    }
  }

  [[nodiscard]] bool succeeded(token id) const {
    return replies_.contains(id) && replies_.at(id).code == errc::ok;
  }

  void administer(recoverable_node& at, keyspace_admin::action what, const std::string& name) {
    keyspace_admin request{token{++tokens_}, what};
    request.keyspace.set_name(name);
    request.keyspace.set_shards(3);
    request.force = true;
    request.timeout = 10s;
    at.from_client(box::of(request));
    await("setup", "a change of " + name, [&] { return succeeded(request.id); });
  }

  void create(recoverable_node& at, const std::string& name) {
    administer(at, keyspace_admin::action::put, name);
    loaded_.insert(name);
    // A member that never had its replica is one failure more than the shard is meant to survive.
    const auto version = at.map().version();
    await("setup", "all nodes to know " + name, [&] {
      return std::ranges::all_of(
          nodes_, [&](const auto& one) { return !one->alive() || one->map().version() >= version; });
    });
    load_for(500ms);
  }

  void join(recoverable_node& node, recoverable_node& member) {
    const auto seat = node.seat();
    await("return", seat.name + " to be admitted", [&] {
      wire::Hello welcome = member.bootstrap();
      *welcome.mutable_epoch() = member.record();
      if (const auto* admitted = find_disk(welcome.epoch(), seat.disk)) {
        welcome.set_admitted(admitted->id());
        node.join(welcome);
        return true;
      }
      const auto votes = seat.purpose == observer_purpose::joining;
      const cluster_wish wish{votes ? cluster_wish::kind::add : cluster_wish::kind::follow, seat};
      member.from_client(box::of(change_requests{{{token{++tokens_}, wish, 300ms}}}));
      return false;
    });
    if (failure_.empty())
      node.start();
  }

  void set_up() {
    for (std::size_t place = 1; place <= voters; ++place)
      n(place).start();
    run_for(500ms);
    join(n(4), n(1));
    join(n(5), n(1));
    run_for(500ms);
    create(n(1), "k");
  }

  void go_on_without_first(lost_history what) {
    if (what == lost_history::moves) {
      join(n(6), n(2));
      join(n(7), n(2));
      // The disaster may strike in the middle of the moves.
      run_for(std::chrono::milliseconds(random_.below(random_.chance(50) ? 300 : 2'000)));
    } else if (what == lost_history::new_keyspace) {
      create(n(2), "late");
    } else if (what == lost_history::recreation) {
      // n5 keeps replicas of the dropped keyspace, whose other members erase theirs.
      n(5).crash();
      loaded_.clear();
      run_for(2s);
      writes_.clear();
      administer(n(2), keyspace_admin::action::drop, "k");
      create(n(2), "k");
    }
    load_for(std::chrono::milliseconds(random_.below(300)));
  }

  void recover() {
    std::vector<recoverable_node*> survivors;
    for (const auto& one : nodes_) {
      one->crash();
      if (one->id().value > 1)
        survivors.insert(survivors.begin() + static_cast<std::ptrdiff_t>(random_.below(survivors.size() + 1)),
                         one.get());
    }
    if (!failure_.empty())
      return;
    if (random_.chance(50))
      survivors.pop_back();
    lossy_ = true;
    n(1).force(random_.next());
    n(1).start();
    run_for(10ms);
    for (std::size_t count = 1; count <= survivors.size(); ++count) {
      join(*survivors[count - 1], n(1));
      load_for(std::chrono::milliseconds(random_.below(1'000)));
      if (auto& victim = *survivors[random_.below(count)]; failure_.empty() && random_.chance(40)) {
        victim.crash();
        victim.start();
      }
    }
    lossy_ = false;
  }

  void read_all() {
    await("return", "all shards to serve", [&] {
      const auto map = n(1).map();
      return map.keyspaces().size() >= loaded_.size() &&
             std::ranges::all_of(loaded_, [&](const std::string& name) {
               return map.find(name) != nullptr &&
                      std::ranges::none_of(map.find(name)->shards, &shards::Shard::lost);
             });
    });
    if (splits_)
      await("return", "the split to end", [&] {
        const auto map = n(1).map();
        return map.keyspaces().size() == 1 && map.parents().empty() && !map.is_splitting(*map.find("k")) &&
               std::ranges::none_of(map.rows(), [](const shard_row& row) {
                 return row->lost() || row->pruning() || !is_stable(*row);
               });
      });
    load_for(1s);
    loaded_.clear();
    run_for(1s);
    std::map<written_key, token> unread;
    for (const auto& [id, item] : writes_)
      if (succeeded(id))
        unread.emplace(item, token{});
    if (unread.size() < 10)
      fail("setup", "too few writes were acknowledged");
    await("return", "all keys to be read", [&] {
      std::erase_if(unread, [&](const auto& one) {
        if (succeeded(one.second) &&
            kvs::value_in(replies_.at(one.second).body.view())->value != one.first.second)
          fail("data", one.first.second + " of " + one.first.first + " was acknowledged and is lost");
        return succeeded(one.second);
      });
      for (auto& [item, id] : unread)
        if (id == token{} || replies_.contains(id))
          id = submit(n(1), request_kind::read, item);
      return unread.empty();
    });
  }

  event_queue events_;
  prng random_;
  std::string failure_;
  recoverable_node::surroundings around_{
      events_,
      random_,
      std::bind_front(&disaster::transmit, this),
      [this](const client_reply& reply) { replies_.insert_or_assign(reply.id, reply); },
      std::bind_front(&disaster::fail, this),
      {}};
  std::vector<std::unique_ptr<recoverable_node>> nodes_;
  bool lossy_ = false;
  bool splits_ = false;
  std::uint64_t tokens_ = 0;
  std::set<std::string> loaded_;  ///< the keyspaces that clients write to
  std::map<token, written_key> writes_;
  std::map<token, client_reply> replies_;
};

}  // namespace quorate::testing::group_0_recovery_test
