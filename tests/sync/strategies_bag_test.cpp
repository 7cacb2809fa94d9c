// SPDX-License-Identifier: BSD-3-Clause
// Every strategy among several nodes: what goes between them is lost, doubled, late or damaged, and peers fall silent.
#include "sync/registry.hpp"

#include "actors/role.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/sync/toy_journal.hpp"
#include "tests/sync/toy_replica.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::strategies_bag_test {

namespace {

namespace wire = sync::wire;
using namespace std::chrono_literals;
using chunk = with_payload<wire::Entries>;
using part = with_payload<wire::SnapshotPart>;

constexpr duration again = 300ms;

struct plan {
  const sync::strategy* how = nullptr;
  bool follows = false;  ///< the first node has no vote
  std::uint32_t nodes = 3;
  std::size_t large = 300;  ///< bytes of most batches
  double restarts = 10;     ///< in percent of one kind of step
  double cuts = 20;
  std::size_t file_bytes = 0;  ///< see toy_replica
};

struct cluster {
  struct node {
    std::unique_ptr<any_role> role;
    prng own{5};
    std::map<std::uint64_t, time_point> timers;
    toy_replica replica;
    std::deque<box> to_replica;
    std::deque<box> to_sync;
    std::uint64_t boot = 0;
    bool mute = false;
    toy_journal journal = {};
    std::deque<journal_rows> rows = {};
  };
  struct letter {
    std::uint32_t from;
    std::uint32_t to;
    box body;
  };

  cluster(std::uint64_t seed, const plan& p) : random(seed), faults_of(p) {
    const auto count = p.nodes;
    for (std::uint32_t i = 0; i < count; ++i)
      nodes.push_back({nullptr, prng{i}, {}, toy_replica{p.large, p.file_bytes}, {}, {}, 0, false});
    for (std::uint32_t i = 0; i < count; ++i)
      restart(i);
    target = random.between(5, 40);
    for (std::uint32_t i = 1; i < count; ++i) {
      nodes[i].replica.grow_to(random.between(target / 2, target));
      nodes[i].replica.cut_to(random.below(target + 5));
    }
    nodes[1].replica.grow_to(target);
    nodes[0].replica.grow_to(random.below(target));
  }

  // A new process, whose replica is as it was: it stands for what is on disk.
  void restart(std::uint32_t i) {
    auto& n = nodes[i];
    sync::sync_setup setup{{}, node_id{i + 1}, boot_id{++n.boot}, again};
    setup.memory.set("sync.leaf_rows", 3);
    setup.memory.set("sync.leaves_max", 4);
    epoch_view all{epoch_id{1}, {}, {}};
    for (std::uint32_t m = 0; m < nodes.size(); ++m) {
      const member one{node_id{m + 1}, "n" + std::to_string(m + 1), disk_id{m + 1}};
      (m == 0 && faults_of.follows ? all.observers : all.members).push_back(one);
    }
    setup.members = all.members;
    n.role = faults_of.how->make(setup);
    n.to_replica.clear();
    n.to_sync.clear();
    n.timers.clear();
    n.journal = {};
    n.rows.clear();
    n.role->start();
    take(i);
    n.role->adopt(all);
    take(i);
  }

  void take(std::uint32_t i) {
    auto& n = nodes[i];
    for (const auto& e : n.role->out().list())
      if (const auto* send = std::get_if<send_effect>(&e)) {
        for (const auto to : send->to)
          if (send->message.to() == role_kind::replica)
            n.to_replica.push_back(send->message);
          else if (send->message.to() == role_kind::sync)
            letters.push_back({i, to.value - 1, send->message});
      } else if (const auto* timer = std::get_if<timer_effect>(&e)) {
        n.timers[timer->tag.value] = now + timer->after;
      } else if (auto rows = n.journal.run(e)) {
        n.rows.push_back(std::move(*rows));
      }
    n.role->out().clear();
    n.role->verify();
  }

  void hand(std::uint32_t i, node_id from, const box& message) {
    auto& n = nodes[i];
    n.role->out().set_now(now);
    n.role->out().set_prng(n.own);
    REQUIRE(n.role->on(from, message));
    take(i);
  }

  void deliver() {
    if (letters.empty())
      return;
    const auto at =
        letters.begin() + static_cast<std::ptrdiff_t>(random.chance(70) ? 0 : random.below(letters.size()));
    auto l = *at;
    if (!faults || !random.chance(10))
      letters.erase(at);
    if (faults && (random.chance(15) || nodes[l.from].mute || nodes[l.to].mute))
      return;
    if (faults && random.chance(3)) {
      damage<chunk>(l.body);
      damage<part>(l.body);
    }
    hand(l.to, node_id{l.from + 1}, l.body);
  }

  template <class M>
  void damage(box& message) {
    const auto* m = message.get<M>();
    if (!m || m->body.empty())
      return;
    std::string bytes{m->body.view()};
    auto& byte = bytes[random.below(bytes.size())];
    byte = static_cast<char>(byte ^ static_cast<char>(1 << random.below(8)));
    message = box::of(M{m->head, payload{std::move(bytes)}});
  }

  // Within a node nothing is lost and everything keeps its order, but it may take its time.
  void work(std::uint32_t i) {
    auto& n = nodes[i];
    const node_id self{i + 1};
    if (!n.to_replica.empty() && random.chance(60)) {
      const auto message = n.to_replica.front();
      n.to_replica.pop_front();
      if (const auto* fetch = message.get<fetch_log>()) {
        if (auto answer = n.replica.on(*fetch))
          n.to_sync.push_back(std::move(*answer));
      } else if (const auto* entries = message.get<apply_entries>())
        n.to_sync.push_back(n.replica.on(*entries));
      else if (const auto* begin = message.get<begin_other>())
        n.to_sync.push_back(n.replica.on(*begin));
      else if (const auto* whole = message.get<other_whole>())
        n.to_sync.push_back(n.replica.on(*whole));
    }
    if (!n.rows.empty() && random.chance(60)) {
      n.role->out().set_now(now);
      n.role->on_rows(std::move(n.rows.front()));
      n.rows.pop_front();
      take(i);
    }
    if (random.chance(60))
      fire_timers(i);
    if (auto news = n.replica.news())
      n.to_sync.push_back(std::move(*news));
    if (!n.to_sync.empty() && random.chance(60)) {
      const auto message = n.to_sync.front();
      n.to_sync.pop_front();
      hand(i, self, message);
    }
  }

  void pass(duration time) { now += time; }

  void fire_timers(std::uint32_t i) {
    auto& n = nodes[i];
    const auto timers = n.timers;
    for (const auto& [tag, due] : timers)
      if (due <= now) {
        n.timers.erase(tag);
        n.role->out().set_now(now);
        n.role->out().set_prng(n.own);
        n.role->on_timer(timer_tag{tag});
        take(i);
      }
  }

  // What replicas do once in a while: notice that others are ahead.
  void ticks() {
    for (std::uint32_t i = 0; i < nodes.size(); ++i) {
      fire_timers(i);
      catch_up behind{nodes[i].replica.next(), {}};
      for (std::uint32_t other = 0; other < nodes.size(); ++other)
        if (nodes[other].replica.next() > behind.next)
          behind.ahead.push_back(node_id{other + 1});
        else if (nodes[other].replica.next() < behind.next && random.chance(30))
          hand(i, node_id{i + 1}, box::of(peer_lags{node_id{other + 1}, nodes[other].replica.next()}));
      if (!behind.ahead.empty()) {
        behind.until = nodes[behind.ahead.front().value - 1].replica.next();
        hand(i, node_id{i + 1}, box::of(behind));
      }
    }
  }

  void step() {
    const auto any = static_cast<std::uint32_t>(random.below(nodes.size()));
    switch (random.below(20)) {
    case 0:
      pass(again / 2);
      return ticks();
    case 1:
      if (random.chance(faults_of.restarts))
        return restart(any);
      if (random.chance(20))
        nodes[any].mute = !nodes[any].mute;
      return;
    case 2:
      if (random.chance(20))
        nodes[1].replica.grow_to(target += random.below(4));
      if (random.chance(faults_of.cuts))
        nodes[any].replica.cut_to(random.below(target + 1));
      return;
    default:
      deliver();
      work(any);
    }
  }

  [[nodiscard]] bool done() const {
    for (const auto& n : nodes)
      if (n.replica.next().value < target)
        return false;
    return true;
  }

  // Without faults; false where it does not end.
  bool calm() {
    faults = false;
    for (auto& n : nodes)
      n.mute = false;
    for (int round = 0; round < 200 && !done(); ++round) {
      pass(again);
      ticks();
      for (int i = 0; i < 400; ++i) {
        deliver();
        work(static_cast<std::uint32_t>(random.below(nodes.size())));
      }
    }
    return done();
  }

  prng random;
  plan faults_of;
  bool faults = true;
  time_point now{};
  std::uint64_t target = 0;
  std::vector<node> nodes;
  std::deque<letter> letters;
};

// Returns whether more than `snapshots_wanted` were taken over. The default run stops early once they were.
bool explore(std::uint64_t seeds, std::uint64_t snapshots_wanted, const plan& p) {
  std::uint64_t snapshots = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    if (seed > seeds_for_tier(seeds, 6) && snapshots > snapshots_wanted)
      break;
    CAPTURE(seed);
    cluster c{seed, p};
    for (int i = 0; i < 1'500; ++i)
      c.step();
    REQUIRE(c.calm());
    for (const auto& n : c.nodes) {
      n.replica.check();
      snapshots += n.replica.snapshots();
    }
  }
  return snapshots > snapshots_wanted;
}

}  // namespace

TEST_CASE("with every strategy, whatever is lost, doubled, late or damaged, all replicas catch up with "
          "exactly the right "
          "state") {
  for (const auto& one : sync::all_strategies())
    for (const auto follows : {false, true}) {
      CAPTURE(one.name);
      CAPTURE(follows);
      // Small states, many seeds.
      CHECK(explore(60, 20, {&one, follows}));
      // Answers of several parts.
      CHECK(explore(6, 3, {&one, follows, 3, 200'000, 60, 80}));
      if (!follows)
        CHECK(explore(6, 3, {&one, follows, 2, 200'000, 60, 80}));
    }
}

TEST_CASE("files arrive whole under the same faults, or rows take their place") {
  for (const auto& one : sync::all_strategies())
    CHECK(explore(100, 15, {.how = &one, .cuts = 80, .file_bytes = 900'000}));
}

}  // namespace quorate::testing::strategies_bag_test
