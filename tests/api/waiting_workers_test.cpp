// SPDX-License-Identifier: BSD-3-Clause
// The writes of workers that wait for each other's shards.
#include "actors/probe_view.hpp"
#include "runtime/effects/event_table.hpp"
#include "runtime/handle/event_reader.hpp"
#include "runtime/state/machine_view.hpp"
#include "tests/api/effects_bank.hpp"

#include <deque>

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

}  // namespace api_test::effects::waiting_workers
