// SPDX-License-Identifier: BSD-3-Clause
// The classes that own a replica's state, each without a replica.
#include "tests/runtime/replica/held_threads.hpp"
#include "tests/runtime/replica/replica_fixture.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::replica_owners_test {

namespace {

/// What the parts see of node 1 of three, in an open first epoch.
struct surroundings {
  surroundings() {
    epochs.recover(*journal.view(lasting_role(role_kind::replica)), {}, {}, replica_log{});
    o.set_now(10s);
  }
  replica_setup make_setup() {
    replica_setup made;
    made.members = {{n1, "n1", disk_id{1}}, {n2, "n2", disk_id{2}}, {n3, "n3", disk_id{3}}};
    made.self = n1;
    made.machine = std::make_shared<tally>();
    made.state = &store;
    made.threads = threads;
    return made;
  }
  void execute() { static_cast<void>(state.idle().apply(opening.value.body.view(), {}, opening.at)); }
  /// Returns the messages of this type, and empties the outbox.
  template <class Message>
  std::vector<Message> take() {
    std::vector<Message> found;
    for (const auto& one : std::exchange(o.list(), {}))
      if (const auto* sent = std::get_if<send_effect>(&one); sent != nullptr && sent->message.get<Message>())
        found.push_back(*sent->message.get<Message>());
    return found;
  }

  memory_store store;
  memory_journal journal;
  std::shared_ptr<held_threads> threads = std::make_shared<held_threads>();
  replica_setup setup = make_setup();
  wire::Epoch record = founding_epoch(setup.members, "mencius", {});
  batch_execution state{setup, record};
  epoch_lifecycle epochs{n1, record};
  epoch_roster roster = make_roster(n1, record, 0, epochs, {});
  peer_progress peers{n1, {n1, n2, n3}};
  quarantine isolation{n1};
  replica_view group{setup, state, epochs, roster, peers, isolation};
  replica_out o;
  placed_batch opening{{}, cursor{1}, {{n2, boot_id{1}, 1}, encode_commands({open_command(1)})}};
};

}  // namespace

TEST_CASE_FIXTURE(surroundings, "batch_execution hides a batch until it is finished") {
  state.start(opening, true, roster.record, o.now());
  CHECK(!state.ended(log_index{0}, o.now()));
  CHECK(state.ended(threads->run(), o.now()));
  CHECK(state.sessions() == 0);
  CHECK(!state.view()->get(store_keys::applied));
  CHECK(state.finish().size() == 1);
  CHECK(state.sessions() == 1);
  CHECK(state.point().next == log_index{1});
}

TEST_CASE_FIXTURE(surroundings, "without spare cores, the loop executes larger batches but fewer of them") {
  const auto batches_per_step = [&](std::size_t commands) {
    opening.value.body = encode_commands(std::vector(commands, open_command(1)));
    for (std::size_t earlier = 0; earlier < 100; ++earlier)
      static_cast<void>(state.try_here(opening, true, earlier));
    return std::exchange(threads->offered, 0);
  };
  CHECK(batches_per_step(1) == 16);
  CHECK(batches_per_step(32) == 16);
  CHECK(batches_per_step(33) == 0);
  threads->is_crowded = true;
  CHECK(batches_per_step(1) == 16);
  CHECK(batches_per_step(128) == 4);
  CHECK(batches_per_step(129) == 0);
}

TEST_CASE_FIXTURE(surroundings, "command_intake reports no withdrawal of a command that it proposed twice") {
  for (const auto twice : {false, true}) {
    command_intake intake;
    const auto c = count_command(session_id{1}, 0, "x");
    CHECK(intake.take(n1, submission{{c, c}}, group, o).commands.size() == 1);
    if (twice)
      CHECK(intake.after_hold().commands.size() == 1);
    intake.withdraw({n1, token{5}, {c.id}}, group, o);
    intake.on({{c.id}, take<withdraw_proposal>().at(0).id}, o);
    CHECK(take<withdrawn>().at(0).ids.empty() == twice);
    intake.verify(group);
  }
}

TEST_CASE_FIXTURE(surroundings, "read_path releases a read at the first point of its barrier") {
  read_path reads;
  REQUIRE(reads.add_first_read());
  const auto id = reads.pending().open(o.now()).value().id;
  reads.add_point(id, log_index{1});
  reads.add_point(id, log_index{9});
  CHECK(!reads.take_due(group, o.now()));
  execute();
  CHECK(reads.take_due(group, o.now()).value().size() == 1);
  CHECK(!reads.add_first_read());
}

TEST_CASE_FIXTURE(surroundings, "cut_hold keeps its deadline when another backup takes over") {
  cut_hold hold;
  cuts::State cut;
  cut.set_id(1);
  cut.set_phase(cuts::State::HELD);
  cut.set_hold_ms(1'000);
  CHECK(!hold.observe(cut, group, 10s));
  cut.set_id(2);
  CHECK(!hold.observe(cut, group, 10'900ms));
  CHECK(!hold.take_expiry(10'900ms));
  CHECK(hold.take_expiry(11s).has_value());
  CHECK(!hold.take_expiry(11'100ms));
  cut.set_phase(cuts::State::BROKEN);
  CHECK(hold.observe(cut, group, 12s));
  CHECK(!hold.observe(cut, group, 12s));
}

TEST_CASE_FIXTURE(surroundings, "progress_reporter saves news before it reports them") {
  progress_reporter reports;
  CHECK(reports.take_due(group, false, 10s) == std::vector{n2, n3, n1});
  reports.synced();
  CHECK(reports.take_due(group, false, 10'100ms).empty());
  execute();
  reports.send(reports.take_due(group, false, 10'200ms), applied(1, 1), o);
  CHECK(!std::get<save_effect>(o.list().at(0)).lazy);
  CHECK(!std::get<send_effect>(o.list().at(1)).now);
  CHECK(reports.unsynced_for(13'200ms) == 3s);
  reports.verify(group);
}

TEST_CASE_FIXTURE(surroundings, "state_watchers answers once, and shows no quarantined state") {
  state_watchers watchers;
  watchers.add(watch_state{}, o.now());
  watchers.notify(group, o);
  watchers.notify(group, o);
  CHECK(take<state_moved>().size() == 1);
  isolation.enter({}, {}, o);
  watchers.add(watch_state{}, o.now());
  watchers.notify(group, o);
  CHECK(!take<state_moved>().at(0).view);
}

TEST_CASE_FIXTURE(surroundings, "snapshot_staging knows a snapshot only while sync holds it") {
  snapshot_staging staging;
  begin_other offer;
  offer.at = log_index{7};
  const auto drop = [] { FAIL("a state in memory is dropped"); };
  auto begun = staging.begin(offer, group, drop, o);
  CHECK(staging.staged_at() == offer.at);
  begun = {};
  store.crash();
  CHECK(!staging.staged_at());
}

TEST_CASE_FIXTURE(surroundings, "executed_log serves what it has, and a snapshot for the rest") {
  executed_log log{setup};
  execute();
  log.append(opening, state.idle(), o);
  log.verify(group);
  const fetch_log from_start{n2, token{1}, log_index{0}};
  log.serve(from_start, group, o);
  CHECK(take<log_part>().at(0).entries.size() == 1);
  execute();
  log.state_replaced(log_index{2}, o);
  log.serve(from_start, group, o);
  CHECK(take<log_gone>().at(0).at == log_index{2});
}

}  // namespace quorate::testing::replica_owners_test
