// SPDX-License-Identifier: BSD-3-Clause
// Subscribers and workers of the events of replicated actors.
#include "runtime/shards/shard_scope.hpp"
#include "tests/api/effects_bank.hpp"

namespace api_test::effects {

TEST_CASE("a subscriber gets later events once and in order, also beyond its flow control window") {
  branch b;
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 100}));
  b.cluster.run_until_idle();
  const listener live{b};
  REQUIRE((b.cluster.subscribe<bank, Credit>("bank", live.actor)));
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "closed", 50}));
  const std::string payer(3'000, 'p');
  for (auto i = 0; i < 200; ++i)
    b.cluster.request(b.accounts, Transfer{payer, "b", 1});
  CHECK(b.cluster.run_until([&] { return live.seen->size() >= 200; }));
  b.cluster.run_for(1s);
  REQUIRE(live.seen->size() == 200);
  for (std::int64_t serial = 0; const auto& [credit, info] : *live.seen)
    CHECK((credit.serial == ++serial && info.key == "b"));
}

TEST_CASE("a worker retries an event, and a standby continues from its cursor with a higher epoch") {
  branch b;
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 1}));
  const listener first{b};
  *first.failures = 3;
  REQUIRE((b.cluster.consume<bank, Credit>("bank", "mailer", first.actor)));
  REQUIRE(b.cluster.run_until([&] { return first.sum() == 1; }));
  const listener standby{b};
  REQUIRE((b.cluster.consume<bank, Credit>("bank", "mailer", standby.actor)));
  // The holder keeps its lease for as long as it has work.
  *first.failures = 1'000;
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 2}));
  b.cluster.run_for(30s);
  CHECK(standby.seen->empty());
  caf::anon_send_exit(first.actor, caf::exit_reason::kill);
  REQUIRE(b.cluster.run_until([&] { return !standby.seen->empty(); }, 12s));
  b.cluster.run_for(1s);
  CHECK(standby.sum() == 2);
  CHECK(standby.seen->front().second.epoch > first.seen->front().second.epoch);

  caf::anon_send_exit(standby.actor, caf::exit_reason::kill);
  b.cluster.run_for(1s);
  REQUIRE(b.cluster.remove_consumer<bank>("bank", "mailer"));
  const listener anew{b};
  REQUIRE((b.cluster.consume<bank, Credit>("bank", "mailer", anew.actor)));
  CHECK(b.cluster.run_until([&] { return anew.sum() == 3; }));
}

TEST_CASE("a reader of an unknown actor, or of the wrong keyspace, fails at once") {
  branch b;
  const listener one{b};
  const auto refusal = [](const auto& result) {
    return result ? "accepted" : quorate::error_message(result.error());
  };
  CHECK(mentions(refusal(b.cluster.subscribe<bank, Credit>("bnak", one.actor)), "no actor \"bnak\""));
  CHECK(mentions(refusal(b.cluster.consume<bank, Credit>("bnak", "mailer", one.actor)), "no actor \"bnak\""));
  CHECK(
      mentions(refusal(b.cluster.consume<bank, Credit>("ledger", "mailer", one.actor)), "outside keyspaces"));
}

TEST_CASE("a worker that does not get through an event gives way to another") {
  branch b;
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 1}));
  const listener failing{b};
  *failing.failures = 1'000'000;
  auto stuck = failing.actor;
  SUBCASE("its handler fails") {}
  SUBCASE("its handler never responds") {
    stuck = b.cluster.system().spawn([](caf::event_based_actor* self) -> caf::behavior {
      return {[self, kept = std::make_shared<caf::response_promise>()](const Credit&,
                                                                       const quorate::event_info&) {
                return *kept = self->make_response_promise();
              },
              [](const quorate::subscription_ended&) {}};
    });
  }
  REQUIRE((b.cluster.consume<bank, Credit>("bank", "mailer", stuck)));
  b.cluster.run_for(1s);
  const listener standby{b};
  REQUIRE((b.cluster.consume<bank, Credit>("bank", "mailer", standby.actor)));
  b.cluster.run_for(290s);
  CHECK(standby.seen->empty());
  CHECK(b.cluster.run_until([&] { return standby.sum() == 1; }, 45s));
}

/// Returns an account in each of the four shards.
std::vector<std::string> account_per_shard() {
  std::vector<std::string> accounts(4);
  for (auto i = 0; i < 100; ++i)
    accounts[quorate::shard_of("bank/k" + std::to_string(i), 4)] = "k" + std::to_string(i);
  return accounts;
}

/// Appends "C" for a Credit and "R" for a Record to `text`. It has no handler for subscription_ended.
caf::actor spawn_type_recorder(branch& b, std::string& text) {
  return b.cluster.system().spawn([&text]() -> caf::behavior {
    return {[&text](const Credit&, const quorate::event_info&) { text += 'C'; },
            [&text](const Record&, const quorate::event_info&) { text += 'R'; }};
  });
}

TEST_CASE("a consumer takes several types in order, and no worker skips another's events") {
  std::string both;
  std::string credits;
  std::string records;
  branch b;
  REQUIRE((b.cluster.consume<bank, Record, Credit>("bank", "model", spawn_type_recorder(b, both))));
  REQUIRE((b.cluster.consume<bank, Credit>("bank", "mailer", spawn_type_recorder(b, credits))));
  for (auto i = 0; i < 2; ++i)
    REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 1}));
  b.cluster.run_for(2s);
  REQUIRE((b.cluster.consume<bank, Record>("bank", "mailer", spawn_type_recorder(b, records))));
  CHECK(!b.cluster.consume<bank, Credit>("bank", "model", spawn_type_recorder(b, both)));
  b.cluster.run_for(2s);
  CHECK(both == "CRCR");
  CHECK(credits == "CC");
  CHECK(records == "RR");
}

TEST_CASE("only a new consumer starts at the newest event") {
  branch b;
  for (const auto expected : {10, 11}) {
    REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 1}));
    b.cluster.run_until_idle();
    const listener worker{b};
    const auto started =
        b.cluster.consume<bank, Credit>("bank", "mailer", worker.actor, {.start_at_newest = true});
    REQUIRE(started);
    REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "b", 10}));
    b.cluster.run_for(2s);
    CHECK(worker.sum() == expected);
    started->cancel();
  }
}

TEST_CASE("added workers take their share of the shards, repeat no event, and then keep their shards") {
  branch b;
  const std::array workers{listener{b}, listener{b}, listener{b}, listener{b}};
  for (std::size_t round = 0; round < 30; ++round) {
    for (std::size_t i = 0; i < workers.size(); ++i)
      if (round == (i == 0 ? 0 : 2))
        REQUIRE((b.cluster.consume<bank, Credit>("bank", "mailer", workers.at(i).actor)));
    for (const auto& account : account_per_shard())
      REQUIRE(b.cluster.call(b.accounts, Transfer{account, account, 1}));
    b.cluster.run_for(400ms);
  }
  std::size_t deliveries = 0;
  std::set<std::string> ids;
  for (const auto& worker : workers) {
    std::set<std::pair<std::uint32_t, std::uint64_t>> last_leases;
    for (const auto& [credit, info] : *worker.seen) {
      ++deliveries;
      ids.insert(info.id);
      if (credit.serial > 20)
        last_leases.emplace(info.shard, info.epoch);
    }
    CHECK(last_leases.size() == 1);
  }
  CHECK(deliveries == 120);
  CHECK(ids.size() == 120);
}

TEST_CASE("a wait gets its entity's next event of its types, and the same one when it is repeated") {
  branch b;
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "a", 1}));
  b.cluster.run_until_idle();
  for (const auto& other : account_per_shard())
    REQUIRE(b.cluster.call(b.accounts, Transfer{other, other, 2, 1'000}));
  const auto wait = [&](std::chrono::milliseconds timeout) {
    return b.cluster.call_and_wait(b.accounts, Transfer{"a", "a", 7, 50'000},
                                   quorate::wait_for<Due, Record>(timeout, "once"));
  };
  const auto early = wait(2s);
  REQUIRE(!early);
  CHECK(quorate::classify(early.error()) == quorate::request_error::unknown_outcome);
  CHECK(quorate::error_cause(early.error()) == "wait_timeout");
  const auto first = wait(1min);
  REQUIRE(first);
  CHECK(first->get_if<Due>() == nullptr);
  const auto* record = first->get_if<Record>();
  CHECK((record != nullptr && record->amount == 7));
  REQUIRE(b.cluster.call(b.accounts, Transfer{"a", "a", 3}));
  for (auto node = 1; node <= 3; ++node) {
    b.cluster.crash(node);
    const auto again = wait(10s);
    REQUIRE(again);
    CHECK(again->info().id == first->info().id);
    b.cluster.restart(node);
    b.cluster.run_for(2s);
  }
}

TEST_CASE("an actor's wait outlasts a crash, and does not hold up its later commands") {
  std::optional<std::string> key;
  branch b;
  b.cluster.system().spawn([&](caf::event_based_actor* self) {
    self->request(quorate::with_wait(b.accounts), caf::infinite, Act{"a", "nothing"},
                  quorate::wait_for_any<Credit>(1min))
        .then([&](const quorate::awaited_event& event) { key = event.info().key; });
    self->request(b.accounts, caf::infinite, Transfer{"a", "a", 1, 9'000}).then([] {});
  });
  for (auto node = 1; node <= 3; ++node) {
    b.cluster.run_for(2s);
    b.cluster.crash(node);
    b.cluster.restart(node);
  }
  CHECK(b.cluster.run_until([&] { return key == "a"; }));
}

TEST_CASE("a wait fails at once if its command does") {
  branch b;
  const auto refusal = [&](const auto& message, std::chrono::milliseconds timeout) {
    const auto result = b.cluster.call_and_wait(b.accounts, message, quorate::wait_for<Credit>(timeout));
    return result ? "accepted" : quorate::error_message(result.error());
  };
  CHECK(refusal(Transfer{"a", "a", 13}, 1s) == "unlucky");
  CHECK(mentions(refusal(Look{"a"}, 1s), "is a query"));
  CHECK(mentions(refusal(Transfer{"a", "a", 1}, 0s), "timeout"));
}

}  // namespace api_test::effects
