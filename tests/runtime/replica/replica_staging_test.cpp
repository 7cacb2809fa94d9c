// SPDX-License-Identifier: BSD-3-Clause
// A replica checks the space for a snapshot, drops its own state only if that is safe, and keeps its log for receivers.
#include "runtime/replica/copy_space.hpp"
#include "runtime/replica/state_restore.hpp"
#include "tests/runtime/replica/replica_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::replica_staging_test {

namespace {

constexpr std::uint64_t mib = 1 << 20;

struct store_on_disk : memory_store, disk_backed {
  [[nodiscard]] disk_space space() const override { return disk; }
  [[nodiscard]] state_size size() const override { return {disk.state, disk.state}; }
  [[nodiscard]] begun resume_other(std::uint64_t) override { return begin_other(); }

  disk_space disk{.free = 100 * mib, .journal_free = 100 * mib, .reserve = 40 * mib, .state = 300 * mib};
};

/// Has applied ten batches, on a disk that holds its state once.
struct cramped_replica : replica_fixture {
  explicit cramped_replica(log_limits limits = {}) : replica_fixture{limits} {
    adjust = [this](replica_setup& setup) {
      setup.state = &own;
      setup.memory.set("replica.snapshot_holds_log_ms", 30'000);
    };
    restart();
    session = open();
    count(session, 0, 9);
    pass_and_tick();
  }
  other_begun offer(std::uint64_t at) {
    on(n1, begin_other{token{6}, log_index{at}, 300 * mib});
    return sent<other_begun>().at(0);
  }
  void drop() {
    on(n2, applied(50, 50));
    on(n3, applied(50, 50));
    REQUIRE(offer(50).state_dropped);
  }
  std::string install(std::uint64_t at) {
    own.disk.free += std::exchange(own.disk.state, 0);
    const auto begun = offer(at);
    REQUIRE(begun.missing_bytes == 0);
    replica_fixture peer;
    peer.count(peer.open(), 0, at - 1);
    store_batch rows;
    for (const auto& [key, value] : pairs_of(peer.state))
      rows.put(key, value);
    REQUIRE(!begun.other->fill(rows));
    return on(n1, other_whole{token{6}, begun.other, log_index{at}, 0});
  }
  [[nodiscard]] std::string count_of_x() const { return own.get("mx").value_or("none"); }

  store_on_disk own;
  session_id session;
};

}  // namespace

TEST_CASE("whether a snapshot fits, and whether the replica's own state is in the way") {
  struct row {
    std::uint64_t free, state, staged, size;  // MiB, with a floor of 10
    bool ran_out, fits, needs_own;
  };
  for (const auto& r : std::initializer_list<row>{
           {400, 300, 0, 300, false, true, false},
           {100, 300, 0, 300, false, false, true},
           {100, 300, 0, 0, false, false, true},      // an older sender: as large as this state
           {250, 300, 0, 300, false, true, true},     // worth a try if the state has to stay
           {250, 10, 0, 300, false, true, false},     // the state is too small to matter
           {100, 300, 0, 900, false, false, false},   // dropping it would not help
           {100, 300, 250, 300, false, true, false},  // most of it is staged
           {20, 300, 300, 300, true, false, true},    // the estimate was too low
           {10, 0, 0, 1, false, false, false},
       }) {
    CAPTURE(r.free);
    CAPTURE(r.size);
    const auto found =
        copy_space::judge({.free = r.free * mib, .state = r.state * mib, .staged = r.staged * mib},
                          {10 * mib, r.size * mib, r.ran_out});
    CHECK(found.fits == r.fits);
    CHECK(found.needs_own == r.needs_own);
  }
}

TEST_CASE("a replica keeps its state unless two live nodes have a newer one on disk") {
  cramped_replica d;
  std::uint64_t at = 50;
  d.on(n2, applied(50, 50));
  SUBCASE("the third was never heard") {
    CHECK(d.offer(at).obstacle.empty());
    d.pass_and_tick(3s);
    d.on(n2, applied(50, 50));
  }
  SUBCASE("the third is no further") {
    d.on(n3, applied(10, 10));
  }
  SUBCASE("the third has not saved what it has") {
    d.on(n3, applied(50, 10));
  }
  SUBCASE("the third is in quarantine") {
    auto report = applied(50, 50);
    report.set_quarantined(true);
    d.on(n3, report);
  }
  SUBCASE("the third has fallen silent") {
    d.on(n3, applied(50, 50));
    d.pass_and_tick(2s);
    d.on(n2, applied(50, 50));
  }
  SUBCASE("the snapshot is not newer") {
    d.on(n3, applied(50, 50));
    at = 10;
  }
  const auto begun = d.offer(at);
  CHECK(!begun.state_dropped);
  CHECK(begun.missing_bytes == 220 * mib);
  CHECK(has(begun.obstacle, "which is kept because"));
  CHECK(d.count_of_x() == "9");
}

TEST_CASE("a replica drops its state rather than make its node full, and uses the reserve if the state has "
          "to stay") {
  cramped_replica d;
  d.own.disk.free = 350 * mib;
  d.on(n2, applied(50, 50));
  SUBCASE("two others have it") {
    d.on(n3, applied(50, 50));
    CHECK(d.offer(50).state_dropped);
  }
  SUBCASE("one other has it") {
    d.on(n3, applied(10, 10));
    const auto begun = d.offer(50);
    CHECK(!begun.state_dropped);
    CHECK(begun.missing_bytes == 0);
  }
}

TEST_CASE("a replica without its state applies, hashes and serves nothing, and goes on after the snapshot") {
  cramped_replica d;
  d.drop();
  CHECK(d.sent<other_begun>().at(0).obstacle.empty());
  CHECK(d.sent<other_begun>().at(0).missing_bytes > 0);
  CHECK(has(std::string{d.sent<quarantined>().at(0).why.view()}, "dropped its outdated state"));
  CHECK(d.sent<stop_serving>().size() == 1);
  CHECK(d.count_of_x() == "none");
  d.count(d.session, 9, 12);
  for (int i = 0; i < 3; ++i) {
    d.pass_and_tick(20s);
    CHECK(d.sent<hash_state>().empty());
    CHECK(d.sent<wire::Applied>().at(0).durable() == 0);
  }
  CHECK(d.next() == 10);
  CHECK(d.role().role.epochs_to_run().size() == 1);
  CHECK(has(d.offer(50).obstacle, "more disk space"));

  d.install(9);
  CHECK(d.count_of_x() == "none");
  for (const std::uint64_t at : {10, 50}) {
    cramped_replica other;
    other.drop();
    other.install(at);
    CHECK(other.sent<fast_forward>().at(0).at == cursor{at});
    CHECK(other.sent<serve_again>().size() == 1);
    CHECK(other.role().role.quarantine().empty());
    CHECK(other.count_of_x() == std::to_string(at - 1));
    other.role().role.verify();
  }
}

TEST_CASE("a crash while the state is dropped leaves all of it, or a placeholder that a snapshot replaces") {
  cramped_replica d;
  d.drop();
  SUBCASE("before the flush") {
    d.own.crash();
    d.crash(0);
    CHECK(d.role().role.quarantine().empty());
    CHECK(d.count_of_x() == "9");
  }
  SUBCASE("after the flush") {
    d.own.flush();
    d.crash(0);
    CHECK(has(d.role().role.quarantine(), "dropped its outdated state"));
    CHECK(state_restore::awaited_index(d.own) == log_index{10});
    d.install(50);
    d.crash(0);
    CHECK(d.role().role.quarantine().empty());
    CHECK(d.count_of_x() == "49");
  }
}

TEST_CASE(
    "the log outgrows its limits for the receiver of a snapshot, while that lives and the disk has room") {
  cramped_replica d{{.entries_max = 4}};
  auto write = [&d, sequence = std::uint64_t{9}]() mutable {
    d.count(d.session, sequence, sequence + 10);
    sequence += 10;
    d.own.flush();
    d.pass_and_tick(20s);
  };
  fetch_log asked{n3, token{1}, log_index{0}};
  asked.state = true;
  d.on(n1, asked);
  write();
  CHECK(d.log_range() == "10..20");
  fetch_log renewal{n3, token{1}, log_index{10}};
  renewal.hold = true;
  CHECK(d.on(n1, renewal).empty());
  write();
  CHECK(d.log_range() == "10..30");
  SUBCASE("the receiver is gone") {
    d.pass_and_tick(10s);
  }
  SUBCASE("the disk is nearly full") {
    d.own.disk.journal_free = 45 * mib;
    d.tick();
  }
  CHECK(d.log_range() == "26..30");
}

}  // namespace quorate::testing::replica_staging_test
