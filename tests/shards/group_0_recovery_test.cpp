// SPDX-License-Identifier: BSD-3-Clause
// A forced recovery of group 0 from an outdated member costs no write of a shard.
#include "balancers/registry.hpp"
#include "protocols/registry.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/shard_view.hpp"
#include "tests/harness/core/invariant_trap.hpp"
#include "tests/known_seeds.hpp"
#include "tests/shards/recoverable_node.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::group_0_recovery_test {

namespace {

using namespace std::chrono_literals;

/// What the cluster does after the member that will be recovered has stopped.
enum class lost_history : std::uint8_t { nothing, moves, new_keyspace, recreation, count };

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
    const invariant_trap trap;
    try {
      set_up();
      go_on_without_first(what);
      recover();
      read_all();
    } catch (const invariant_broken& e) {
      fail("ensure", e.what());
    } catch (const std::exception& e) {
      fail("exception", e.what());
    }
    return failure_;
  }

private:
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
               std::to_string(one->map().version()) + "\n";
    const auto map = nodes_.front()->map();
    for (const auto& row : map.rows()) {
      out += row->keyspace() + "/" + std::to_string(row->shard()) + (row->lost() ? " is lost," : "") + " on";
      for (const auto& node : row->target())
        out += " " + node.name();
      out += "\n";
    }
    return out;
  }

  /// Calls `reached` again and again while clients write.
  void await(std::string_view check, const std::string& goal, const std::function<bool()>& reached) {
    for (const auto deadline = events_.now() + 30s; failure_.empty() && !reached(); load_for(100ms))
      if (events_.now() > deadline)
        fail(check, "timed out waiting for " + goal + "\n" + positions());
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
    n(1).crash();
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
  std::uint64_t tokens_ = 0;
  std::set<std::string> loaded_;  ///< the keyspaces that clients write to
  std::map<token, written_key> writes_;
  std::map<token, client_reply> replies_;
};

/// The reconciler sees each lost row as `spoil` leaves it.
std::function<defect()> spoiling_lost_rows(void (*spoil)(shards::Shard&)) {
  const auto rewrite = [spoil](cluster_changed& changed) {
    if (std::ranges::none_of(changed.map->rows(), &shards::Shard::lost))
      return;
    std::vector<keyspace_entry> keyspaces;
    for (const auto& [name, keyspace] : changed.map->keyspaces())
      for (auto& row : keyspaces.emplace_back(keyspace).shards) {
        auto spoiled = *row;
        if (row->lost())
          spoil(spoiled);
        row = std::make_shared<const shards::Shard>(std::move(spoiled));
      }
    changed.map = std::make_shared<const shard_map>(
        shard_map::of(changed.map->version(), std::move(keyspaces), changed.map->history()));
  };
  return [rewrite] {
    return defect{nullptr, [rewrite](node_id&, box& message) {
                    change<cluster_changed>(message, rewrite);
                    return true;
                  }};
  };
}

void swap_keyspaces(router_view& told) {
  const auto& map = *told.view->map;
  if (map.history() == 0 || map.keyspaces().size() != 2)
    return;
  std::vector keyspaces{*map.find("k"), *map.find("late")};
  std::swap(keyspaces[0].shards, keyspaces[1].shards);
  auto view = *told.view;
  view.map =
      std::make_shared<const shard_map>(shard_map::of(map.version(), std::move(keyspaces), map.history()));
  told.view = std::make_shared<const shard_view>(std::move(view));
}

bool is_caught(std::string_view check, lost_history what, const std::function<defect()>& mutant) {
  return any_seed("recovery of group 0: " + std::string{check}, 200, [&](std::uint64_t seed) {
    return disaster{seed, mutant}.play(what).starts_with(check);
  });
}

}  // namespace

TEST_CASE("shards keep all acknowledged writes when group 0 is recovered from an outdated member") {
  constexpr auto kinds = static_cast<std::uint64_t>(lost_history::count);
  const auto* wanted = std::getenv("QUORATE_SEEDS");
  const auto seeds = wanted != nullptr ? std::stoull(wanted) : seeds_for_tier(600, 50);
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    INFO("seed " << seed);
    CHECK(disaster{seed, {}}.play(static_cast<lost_history>(seed % kinds)) == "");
  }
}

TEST_CASE("mutants of the recovery of group 0 are caught") {
  SUBCASE("a claimed row starts replicas") {
    CHECK(is_caught("votes", lost_history::recreation,
                    spoiling_lost_rows([](shards::Shard& row) { row.set_lost(row.target().empty()); })));
  }
  SUBCASE("a node erases the replicas that the recovered map does not list") {
    CHECK(is_caught("return", lost_history::nothing, spoiling_lost_rows([](shards::Shard& row) {
                      row.set_lost(false);
                      row.set_votes_from(1);
                    })));
  }
  SUBCASE("the groups of one keyspace are taken back as another's") {
    const auto mixes_up = [] {
      return defect{[](std::vector<effect>& list) { change<router_view>(list, swap_keyspaces); }};
    };
    CHECK(is_caught("data", lost_history::new_keyspace, mixes_up));
  }
}

}  // namespace quorate::testing::group_0_recovery_test
