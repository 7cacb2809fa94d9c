// SPDX-License-Identifier: BSD-3-Clause
// Subscribers and workers of the events of replicated actors.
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

}  // namespace api_test::effects
