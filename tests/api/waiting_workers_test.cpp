// SPDX-License-Identifier: BSD-3-Clause
// The claims of workers that wait for each other's shards, or whose keyspace gets more shards.
#include "actors/probe_view.hpp"
#include "runtime/framework/effects/event_table.hpp"
#include "runtime/framework/handles/event_reader.hpp"
#include "runtime/shards/shard_count.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/api/effects_bank.hpp"

#include <deque>
#include <set>

namespace api_test::effects::waiting_workers {

using namespace quorate;

/// Grants the leases of shards that have one event each, and counts the claims.
struct lease_counter final : backend {
  struct group {
    probe_view nothing;
    batch_state rows{&nothing, consumer_jobs_level};
    effect_wire::Head head;
  };

  lease_counter(const test_cluster& time, std::uint32_t shards) : clock(time), groups(shards) {}

  void submit(std::vector<request> requests) override {
    for (const auto& one : requests) {
      if (is_closed)
        return;
      ++claims;
      auto& shard = groups.at(one.shards.shard);
      shard.head.set_now_ms(static_cast<std::uint64_t>(clock.now().time_since_epoch().count()));
      const auto claim = parse_effects_request(one.body.view().substr(1)).value().consume();
      auto grant = std::get<effect_wire::Grant>(event_table{shard.rows, shard.head}.consume(claim));
      grant.set_shards(static_cast<std::uint32_t>(groups.size()));
      response granted;
      granted.code = errc::ok;
      granted.body = payload{grant.SerializeAsString()};
      one.done(granted);
    }
  }
  std::uint64_t follow(service_id, std::uint64_t, follower) override { return 0; }
  std::uint64_t follow_shard(const shard_selector&, service_id, std::uint64_t, follower receive) override {
    effect_wire::Event event;
    event.mutable_from()->set_actor("bank");
    event.set_type("Credit");
    feed_part part;
    part.rows.push_back({ordered_key(1), payload{event.SerializeAsString()}});
    receive(part);
    return 0;
  }
  void acknowledge(std::uint64_t, std::size_t) override {}
  void unfollow(std::uint64_t) override {}
  void close() override { is_closed = true; }

  const test_cluster& clock;
  std::deque<group> groups;
  std::size_t claims = 0;
  bool is_closed = false;
};

TEST_CASE("the writes for a shard do not grow with the number of workers") {
  for (const auto size : {4U, 16U}) {
    CAPTURE(size);
    branch b{{.nodes = 1, .shards = 1}};
    const auto leases = std::make_shared<lease_counter>(b.cluster, size);
    const listener failing{b};
    *failing.failures = 1'000'000;
    event_reader_setup setup;
    setup.connection = leases;
    setup.actor = "bank";
    setup.types = {"Credit"};
    setup.consumer = "jobs";
    setup.receiver = failing.actor;
    setup.make_request = [](const auto&...) { return caf::make_message(Credit{}, event_info{}); };
    setup.make_end = [](caf::actor_id, const failure&) { return caf::make_message(subscription_ended{}); };
    for (std::uint32_t shard = 0; shard < size; ++shard)
      setup.groups.push_back({actor_shard("accounts", shard)});
    for (setup.holder = 1; setup.holder <= size; ++setup.holder)
      static_cast<void>(spawn_event_reader(b.cluster.system(), setup));
    b.cluster.run_for(40s);
    leases->claims = 0;
    b.cluster.run_for(40s);
    // The holder renews 20 times, and each other worker would ask 40 times if it polled.
    CHECK(leases->claims / size >= 20);
    CHECK(leases->claims / size <= 60);
    leases->close();
    caf::anon_send_exit(failing.actor, caf::exit_reason::kill);
    b.cluster.run_for(1s);
  }
}

/// A keyspace that doubles while it serves. Each shard has leases and a stream of its own.
struct doubling_keyspace final : backend {
  /// The first shard has the events 1 to 3, and the second 11. A child shows those of its sibling without content.
  [[nodiscard]] std::vector<std::uint64_t> positions_of(std::uint32_t shard) const {
    return shard < cursors.size() / 2 ? std::vector<std::uint64_t>{1, 2, 3} : std::vector<std::uint64_t>{11};
  }
  [[nodiscard]] std::uint32_t owner_of(std::uint64_t position) const {
    const auto last = static_cast<std::uint32_t>(cursors.size()) - 1;
    return position == 11 ? last : position == 3 ? last / 2 : 0;
  }
  [[nodiscard]] std::optional<payload> check(const shard_selector& to) const {
    return check_shard_count("accounts", to.shards, static_cast<std::uint32_t>(cursors.size()), 1);
  }
  void split() {
    for (const auto cursor : std::exchange(cursors, {}))
      cursors.insert(cursors.end(), 2, cursor);
  }

  void submit(std::vector<request> requests) override {
    for (const auto& one : requests) {
      if (const auto wrong = check(one.shards)) {
        one.done({errc::precondition_failed, *wrong});
        continue;
      }
      const auto claim = parse_effects_request(one.body.view().substr(1)).value().consume();
      CHECK(claim.shards() == cursors.size());
      // Epochs come from the clock, so those of different shards can be equal.
      auto& cursor = cursors.at(one.shards.shard);
      cursor = claim.epoch() == 7 ? std::max(cursor, claim.done()) : cursor;
      effect_wire::Grant grant;
      grant.set_epoch(7);
      grant.set_cursor(cursor);
      grant.set_shards(claim.shards());
      one.done({errc::ok, payload{grant.SerializeAsString()}});
    }
  }
  std::uint64_t follow(service_id, std::uint64_t, follower) override { return 0; }
  std::uint64_t follow_shard(const shard_selector& to, service_id, std::uint64_t, follower receive) override {
    feed_part part;
    if (const auto wrong = check(to))
      part = {{}, {}, errc::precondition_failed, *wrong};
    for (const auto position :
         part.code == errc::ok ? positions_of(to.shard) : std::vector<std::uint64_t>{}) {
      effect_wire::Event event;
      event.set_position(position);
      event.mutable_from()->set_actor(owner_of(position) == to.shard ? "bank" : "");
      event.set_type("Credit");
      part.rows.push_back({ordered_key(position), payload{event.SerializeAsString()}});
    }
    receive(part);
    return 0;
  }
  void acknowledge(std::uint64_t, std::size_t) override {}
  void unfollow(std::uint64_t) override {}
  void close() override {}

  std::vector<std::uint64_t> cursors{0, 0};
};

/// Has the events 1 to 4 of the keys "1" to "4". The stream of its only shard ends after two, because it has doubled.
struct sealed_keyspace final : backend {
  void submit(std::vector<request>) override {}
  std::uint64_t follow(service_id, std::uint64_t, follower) override { return 0; }
  std::uint64_t follow_shard(const shard_selector& to, service_id, std::uint64_t from,
                             follower receive) override {
    feed_part part;
    for (auto position = from; position <= (to.shards == 1 ? 2U : 4U); ++position) {
      const auto key = std::to_string(position);
      effect_wire::Event event;
      event.set_position(position);
      event.set_previous(position - 1);
      event.mutable_from()->set_actor(shard_of("bank/" + key, to.shards) == to.shard ? "bank" : "");
      event.mutable_from()->set_key(key);
      event.set_type("Credit");
      part.rows.push_back({ordered_key(position), payload{event.SerializeAsString()}});
    }
    receive(part);
    if (const auto wrong = check_shard_count("accounts", to.shards, 2, 1))
      receive({{}, {}, errc::precondition_failed, *wrong});
    return 0;
  }
  void describe(const std::string&, std::function<void(const keyspace_description&)> done) override {
    done({.shards = 2});
  }
  void acknowledge(std::uint64_t, std::size_t) override {}
  void unfollow(std::uint64_t) override {}
  void close() override {}
};

TEST_CASE("a wait that a parent serves names the parent in its event, although the keyspace has doubled") {
  branch b{{.nodes = 1, .shards = 1}};
  const auto shards = std::make_shared<std::vector<std::uint32_t>>();
  event_reader_setup setup;
  setup.connection = std::make_shared<sealed_keyspace>();
  setup.actor = "bank";
  setup.types = {"Credit"};
  setup.receiver = b.cluster.system().spawn(
      [shards]() -> caf::behavior { return {[shards](std::uint32_t shard) { shards->push_back(shard); }}; });
  setup.make_request = [](const effect_wire::Event&, std::uint32_t shard, std::uint64_t) {
    return caf::make_message(shard);
  };
  setup.make_end = [](caf::actor_id, const failure&) { return caf::make_message(std::uint32_t{99}); };
  setup.groups = {{actor_shard("accounts", 0)}};
  for (const auto* key : {"1", "2", "3", "4"}) {
    setup.entity.emplace().set_key(key);
    static_cast<void>(spawn_event_reader(b.cluster.system(), setup));
  }
  b.cluster.run_for(1s);
  CHECK(*shards == std::vector<std::uint32_t>(4, 0));
  caf::anon_send_exit(setup.receiver, caf::exit_reason::kill);
  b.cluster.run_for(1s);
}

TEST_CASE("a subscriber gets each event once when its keyspace doubles") {
  using positions = std::multiset<std::uint64_t>;
  for (const auto of_entity : {false, true}) {
    branch b{{.nodes = 1, .shards = 1}};
    const auto seen = std::make_shared<positions>();
    event_reader_setup setup;
    setup.connection = std::make_shared<sealed_keyspace>();
    setup.actor = "bank";
    setup.types = {"Credit"};
    setup.receiver = b.cluster.system().spawn(
        [seen]() -> caf::behavior { return {[seen](std::uint64_t position) { seen->insert(position); }}; });
    setup.make_request = [](const effect_wire::Event& event, std::uint32_t, std::uint64_t) {
      return caf::make_message(std::uint64_t{event.position()});
    };
    setup.make_end = [](caf::actor_id, const failure&) { return caf::make_message(std::uint64_t{0}); };
    setup.groups = {{actor_shard("accounts", 0, 1)}};
    if (of_entity)
      setup.entity.emplace().set_key("4");
    static_cast<void>(spawn_event_reader(b.cluster.system(), setup));
    b.cluster.run_for(1s);
    CHECK(*seen == (of_entity ? positions{4} : positions{1, 2, 3, 4}));
    caf::anon_send_exit(setup.receiver, caf::exit_reason::kill);
    b.cluster.run_for(1s);
  }
}

TEST_CASE("a worker keeps its progress and order when its keyspace doubles during a job") {
  for (const auto splits : {1U, 2U}) {
    CAPTURE(splits);
    branch b{{.nodes = 1, .shards = 1}};
    const auto keyspace = std::make_shared<doubling_keyspace>();
    using positions = std::vector<std::uint64_t>;
    const auto begun = std::make_shared<positions>();
    event_reader_setup setup;
    setup.connection = keyspace;
    setup.actor = "bank";
    setup.types = {"Credit"};
    setup.consumer = "jobs";
    setup.holder = 1;
    // The events 1 and 11 stay open until it gets a tick.
    setup.receiver = b.cluster.system().spawn([begun](caf::event_based_actor* self) -> caf::behavior {
      const auto open = std::make_shared<std::vector<caf::response_promise>>();
      return {[=](std::uint64_t position) {
                begun->push_back(position);
                open->push_back(self->make_response_promise());
                if (position % 10 != 1)
                  open->back().deliver();
              },
              [=](caf::tick_atom) {
                for (auto& promise : std::exchange(*open, {}))
                  if (promise.pending())
                    promise.deliver();
              }};
    });
    setup.make_request = [](const effect_wire::Event& event, std::uint32_t, std::uint64_t) {
      return caf::make_message(std::uint64_t{event.position()});
    };
    setup.make_end = [](caf::actor_id, const failure&) { return caf::make_message(subscription_ended{}); };
    setup.groups = {{actor_shard("accounts", 0, 2)}, {actor_shard("accounts", 1, 2)}};
    static_cast<void>(spawn_event_reader(b.cluster.system(), setup));
    b.cluster.run_for(1s);
    for (std::uint32_t i = 0; i < splits; ++i) {
      keyspace->split();
      b.cluster.run_for(15s);
    }
    CHECK(*begun == positions{1, 11});
    caf::anon_send(setup.receiver, caf::tick_atom_v);
    b.cluster.run_for(5s);
    std::ranges::sort(*begun);
    CHECK(*begun == positions{1, 2, 3, 11});
    // The late progress of the old shard 1 has not reached the new one.
    CHECK(keyspace->cursors ==
          (splits == 1 ? positions{3, 3, 11, 11} : positions{3, 3, 3, 3, 11, 11, 11, 11}));
    caf::anon_send_exit(setup.receiver, caf::exit_reason::kill);
    b.cluster.run_for(1s);
  }
}

/// Fails the requests of one step of a worker's start while `is_down`.
struct late_cluster final : backend {
  enum class step : std::uint8_t { lookup, query, claim };

  late_cluster(const test_cluster& time, step failing) : leases(time, 2), failing_step(failing) {}

  [[nodiscard]] bool fails(step now) const { return is_down && now == failing_step; }
  void describe(const std::string&, std::function<void(const keyspace_description&)> done) override {
    done(fails(step::lookup) ? keyspace_description{errc::no_quorum, "no majority"}
                             : keyspace_description{.shards = 2});
  }
  void submit(std::vector<request> requests) override {
    for (const auto& one : requests)
      if (fails(one.is_query ? step::query : step::claim))
        one.done({errc::no_quorum, payload{"no majority"}});
      else if (one.is_query)
        one.done({errc::ok, {}});
      else
        leases.submit({one});
  }
  std::uint64_t follow(service_id, std::uint64_t, follower) override { return 0; }
  std::uint64_t follow_shard(const shard_selector&, service_id, std::uint64_t, follower) override {
    return ++streams;
  }
  void acknowledge(std::uint64_t, std::size_t) override {}
  void unfollow(std::uint64_t) override {}
  void post_warning(const std::string& message) override { warnings.push_back(message); }
  void close() override { leases.close(); }

  lease_counter leases;
  step failing_step;
  bool is_down = true;
  std::uint64_t streams = 0;
  std::vector<std::string> warnings;
};

TEST_CASE("a worker that cannot start says why once, and starts when the cluster serves") {
  using step = late_cluster::step;
  for (const auto failing : {step::lookup, step::query, step::claim})
    for (const auto outage : {5s, 60s}) {
      CAPTURE(static_cast<int>(failing));
      CAPTURE(outage.count());
      branch b{{.nodes = 1, .shards = 1}};
      const auto connection = std::make_shared<late_cluster>(b.cluster, failing);
      event_reader_setup setup;
      setup.connection = connection;
      setup.actor = "bank";
      setup.types = {"Credit"};
      setup.consumer = "jobs";
      setup.holder = 1;
      setup.keyspace_to_find = "accounts";
      setup.receiver =
          b.cluster.system().spawn([]() -> caf::behavior { return {[](const subscription_ended&) {}}; });
      setup.make_end = [](caf::actor_id, const failure&) { return caf::make_message(subscription_ended{}); };
      static_cast<void>(spawn_event_reader(b.cluster.system(), setup));
      b.cluster.run_for(outage);
      CHECK(connection->streams == 0);
      connection->is_down = false;
      b.cluster.run_for(2s);
      CHECK(connection->streams == 2);
      // Reporting a later outage is left to the streams.
      connection->is_down = true;
      b.cluster.run_for(60s);
      const std::vector<std::string> expected(
          outage == 60s ? 1 : 0, "the worker \"jobs\" cannot start yet and keeps trying: no majority");
      CHECK(connection->warnings == expected);
      connection->close();
      caf::anon_send_exit(setup.receiver, caf::exit_reason::kill);
      b.cluster.run_for(1s);
    }
}

}  // namespace api_test::effects::waiting_workers
