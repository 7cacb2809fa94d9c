// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/shard_relay.hpp"
#include "runtime/messages/shell/type_ids.hpp"
#include "tests/harness/caf/deterministic_system.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

namespace quorate::testing::shard_relay_test {

namespace {

constexpr node_id here{1};
constexpr node_id peer{2};

struct fixture {
  ~fixture() {
    for (const auto& role : roles)
      caf::anon_send_exit(role, caf::exit_reason::user_shutdown);
    det.drain();
  }
  /// Starts a role that records the sender and the number of each message.
  void add(const role_address& address) {
    roles.push_back(det.system().spawn([this, address]() -> caf::behavior {
      return {[this, address](const origin& from, const wire::Applied& message) {
        received.push_back(text(address) + " < " + text(from.address()) + ": " +
                           std::to_string(message.next()));
      }};
    }));
    relay->add(address, caf::actor_cast<caf::strong_actor_ptr>(roles.back()));
    det.drain();
  }
  /// Returns the size that the sender counts.
  std::size_t send(const role_address& from, const role_address& to, std::uint64_t number) {
    wire::Applied message;
    message.set_next(number);
    const auto stamp =
        relayed_origin({1, from.group, from.epoch, peer, disk_id{2}, boot_id{1}, from.role}, to);
    if (stamp)
      caf::anon_send(caf::actor_cast<caf::actor>(relay->make_handle(to.role)), *stamp, message);
    det.drain();
    return wire_size(message);
  }

  deterministic_system det{1};
  std::shared_ptr<links> peers = std::make_shared<links>(here, std::vector{here, peer}, 1'000);
  std::shared_ptr<shard_relay> relay = std::make_shared<shard_relay>(det.system(), peers);
  std::vector<caf::actor> roles;
  std::vector<std::string> received;
};

constexpr role_address replica_of(std::uint32_t group) {
  return lasting_role(role_kind::replica, group_id{group});
}
constexpr role_address learner_of(std::uint32_t group, std::uint64_t epoch) {
  return {group_id{group}, epoch_id{epoch}, role_kind::learner};
}

}  // namespace

TEST_CASE("a relay delivers to the addressed group and epoch, with the sender's own origin") {
  fixture f;
  for (const auto& address : {replica_of(7), replica_of(8), learner_of(7, 1), learner_of(7, 2)})
    f.add(address);
  f.send(replica_of(8), replica_of(8), 1);
  f.send(learner_of(7, 2), replica_of(7), 2);
  f.send(replica_of(7), learner_of(7, 2), 3);
  f.send(lasting_role(role_kind::router), replica_of(7), 4);
  f.send(learner_of(7, 1), learner_of(7, 2), 5);
  f.send(replica_of(7), replica_of(8), 6);
  CHECK(f.received ==
        std::vector<std::string>{"replica g8 e0 < replica g8 e0: 1", "replica g7 e0 < learner g7 e2: 2",
                                 "learner g7 e2 < replica g7 e0: 3", "replica g7 e0 < router g0 e0: 4"});
}

TEST_CASE("a message for a missing role is acknowledged, and held briefly in order") {
  fixture f;
  auto bytes = f.send(replica_of(7), replica_of(7), 1);
  f.det.run_for(2 * shard_relay::held_for);
  bytes += f.send(replica_of(7), replica_of(7), 2);
  bytes += f.send(replica_of(7), replica_of(7), 3);
  CHECK(f.peers->find(peer)->take_received() == bytes);
  f.add(replica_of(7));
  f.send(replica_of(7), replica_of(7), 4);
  f.relay->remove(replica_of(7));
  f.send(replica_of(7), replica_of(7), 5);
  CHECK(f.received == std::vector<std::string>{"replica g7 e0 < replica g7 e0: 2",
                                               "replica g7 e0 < replica g7 e0: 3",
                                               "replica g7 e0 < replica g7 e0: 4"});
}

TEST_CASE("a link falls back to the relay only for shards") {
  fixture f;
  auto& link = *f.peers->find(peer);
  const auto handle = f.relay->make_handle(role_kind::replica);
  link.add(relay_address(role_kind::replica), handle);
  CHECK((link.find(replica_of(7)) == handle));
  CHECK(!link.find(replica_of(0)));
  CHECK(!link.find(learner_of(7, 0)));
}

}  // namespace quorate::testing::shard_relay_test
