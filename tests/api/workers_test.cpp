// SPDX-License-Identifier: BSD-3-Clause
// Workers as a job queue: concurrency, timeouts, dead letters and the sharing of shards.
#include "actors/prng.hpp"
#include "tests/api/effects_bank.hpp"

#include <deque>

namespace api_test::effects::workers {

/// Keeps each request until the test responds to it.
struct desk {
  struct request {
    Credit credit;
    quorate::event_info info;
    caf::response_promise promise;
  };

  desk(branch& b, const quorate::consumer_options& options, const std::string& name = "bank")
      : actor{b.cluster.system().spawn([open = open, replies = replies,
                                        end = end](caf::event_based_actor* self) -> caf::behavior {
          return {[=](const Credit& credit, const quorate::event_info& info) {
                    open->push_back({credit, info, self->make_response_promise()});
                    return open->back().promise;
                  },
                  [=](caf::tick_atom) {
                    for (auto& [promise, succeeds] : std::exchange(*replies, {})) {
                      if (succeeds)
                        promise.deliver();
                      else
                        promise.deliver(caf::make_error(caf::sec::runtime_error, "out of paper"));
                    }
                  },
                  [=](const quorate::subscription_ended& why) { *end = quorate::error_message(why.reason); }};
        })},
        source{b.cluster.consume_async<bank, Credit>(name, "jobs", actor, options)} {}
  desk(const desk&) = delete;
  desk& operator=(const desk&) = delete;
  ~desk() {
    source.cancel();
    caf::anon_send_exit(actor, caf::exit_reason::kill);
  }

  request respond(std::size_t index, bool succeeds = true) const {
    auto one = std::move(open->at(index));
    open->erase(open->begin() + static_cast<std::ptrdiff_t>(index));
    // Only the actor may fulfil its promises.
    replies->emplace_back(std::move(one.promise), succeeds);
    caf::anon_send(actor, caf::tick_atom_v);
    return one;
  }
  [[nodiscard]] std::string keys() const {
    std::string text;
    for (const auto& one : *open)
      text += one.credit.account;
    return text;
  }

  std::shared_ptr<std::deque<request>> open = std::make_shared<std::deque<request>>();
  using reply_list = std::vector<std::pair<caf::response_promise, bool>>;
  std::shared_ptr<reply_list> replies = std::make_shared<reply_list>();
  std::shared_ptr<std::string> end = std::make_shared<std::string>();
  caf::actor actor;
  quorate::subscription source;
};

void publish(branch& b, const std::string& key) {
  REQUIRE(b.cluster.call(b.accounts, Transfer{key, key, 1}));
}

void publish_letters(branch& b, std::string_view keys) {
  for (const auto key : keys)
    publish(b, std::string(1, key));
}

TEST_CASE("a concurrent worker keeps each key in order, and its successor repeats only unfinished events") {
  branch b{{.nodes = 1, .shards = 1}};
  publish_letters(b, "aabcd");
  const desk first{b, {.concurrency = 3}};
  b.cluster.run_for(1s);
  REQUIRE(first.keys() == "abc");
  first.respond(1);
  b.cluster.run_for(1s);
  REQUIRE(first.keys() == "acd");
  first.respond(0);
  first.respond(1);
  b.cluster.run_for(1s);
  CHECK(first.keys() == "ca");
  first.source.cancel();
  b.cluster.run_for(1s);
  const desk second{b, {.concurrency = 3}};
  b.cluster.run_for(1s);
  CHECK(second.keys() == "ac");
}

TEST_CASE("large events do not limit the concurrency") {
  branch b{{.nodes = 1, .shards = 1}};
  for (auto i = 0; i < 120; ++i)
    publish(b, std::string(2'000, 'k') + std::to_string(i));
  const desk worker{b, {.concurrency = 100}};
  b.cluster.run_for(2s);
  CHECK(worker.open->size() == 100);
}

TEST_CASE("a worker reads 1,024 events beyond the oldest open one") {
  branch b{{.nodes = 1, .shards = 1}};
  publish(b, "slow");
  for (auto i = 0; i < 1'100; ++i)
    b.cluster.request(b.accounts, Transfer{"k", "k", 1});
  const desk worker{b, {.concurrency = 2}};
  auto finished = 0;
  for (; b.cluster.run_until([&] { return worker.open->size() == 2; }, 3s); ++finished)
    worker.respond(1);
  CHECK(finished == 1'023);
  worker.respond(0);
  CHECK(b.cluster.run_until([&] { return worker.keys() == "k"; }, 1s));
}

TEST_CASE("an event becomes a dead letter after its last attempt, and the next one follows") {
  branch b{{.nodes = 1, .shards = 1}};
  publish_letters(b, "ab");
  const quorate::consumer_options options{.handler_timeout = 3s, .attempts_max = 2};
  std::optional<desk> worker{std::in_place, b, options};
  std::string reason;
  std::function<void()> fail;
  SUBCASE("its handler fails") {
    reason = "out of paper";
    fail = [&] { worker->respond(0, false); };
  }
  SUBCASE("its handler does not respond") {
    reason = "handler_timeout";
    fail = [&] {
      b.cluster.run_for(4s);
      worker->respond(0);
    };
  }
  SUBCASE("its worker ends") {
    reason = "stopped";
    fail = [&] { worker.emplace(b, options); };
  }
  for (auto attempt = 0; attempt < 2; ++attempt) {
    REQUIRE(b.cluster.run_until([&] { return worker->keys() == "a"; }));
    CHECK(b.cluster.dead_letters().empty());
    fail();
  }
  REQUIRE(b.cluster.run_until([&] { return worker->keys() == "b"; }));
  b.cluster.run_for(1s);
  const auto dead = b.cluster.dead_letters();
  REQUIRE(dead.size() == 1);
  CHECK((dead[0].actor == "bank" && dead[0].key == "a" && dead[0].consumer == "jobs"));
  CHECK(mentions(dead[0].reason, reason));
}

TEST_CASE("a worker that cannot begin is told why") {
  branch b{{.nodes = 1, .shards = 1}};
  const auto end_of = [&](const quorate::consumer_options& options, const std::string& name = "bank") {
    const desk worker{b, options, name};
    b.cluster.run_for(1s);
    return *worker.end;
  };
  CHECK(mentions(end_of({.concurrency = 0}), "from 1 to 1024"));
  CHECK(mentions(end_of({.concurrency = 1'025}), "from 1 to 1024"));
  CHECK(mentions(end_of({.handler_timeout = 0s}), "handler_timeout"));
  CHECK(mentions(end_of({}, "bnak"), "no actor"));
  CHECK(mentions(end_of({}, "ledger"), "outside keyspaces"));
  CHECK(!b.cluster.consume<bank, Credit>("bank", "jobs", listener{b}.actor, {.concurrency = 0}));
}

TEST_CASE("a worker that does not block can start at the newest event") {
  branch b{{.nodes = 1, .shards = 2}};
  publish(b, "a");
  b.cluster.run_for(1s);
  const desk worker{b, {.start_at_newest = true}};
  b.cluster.run_for(1s);
  publish(b, "b");
  b.cluster.run_for(1s);
  CHECK(worker.keys() == "b");
}

TEST_CASE("an actor starts a worker, which ends with it") {
  auto mails = 0;
  branch b{{.nodes = 1, .shards = 2}};
  auto& cluster = b.cluster;
  const auto mailer = [&]() -> caf::behavior {
    return {[&](const Credit&, const quorate::event_info&) { ++mails; }};
  };
  const auto owner = cluster.system().spawn([&](caf::event_based_actor* self) -> caf::behavior {
    const auto worker = self->spawn<caf::linked>(mailer);
    cluster.consume_async<bank, Credit>("bank", "mailer", worker, {.concurrency = 32});
    return {[](caf::tick_atom) {}};
  });
  publish(b, "a");
  REQUIRE(cluster.run_until([&] { return mails == 1; }));
  cluster.run_for(1s);
  caf::anon_send_exit(owner, caf::exit_reason::kill);
  cluster.run_for(1s);
  publish(b, "a");
  const listener successor{b};
  cluster.consume_async<bank, Credit>("bank", "mailer", successor.actor);
  cluster.run_for(2s);
  CHECK(mails == 1);
  CHECK(successor.seen->size() == 1);
}

TEST_CASE("healthy workers repeat no event that has waited in their mailbox") {
  branch b{{.nodes = 1, .shards = 8}};
  const desk first{b, {.handler_timeout = 15s}};
  const desk second{b, {.handler_timeout = 15s}};
  for (auto i = 0; i < 16; ++i)
    publish(b, "job" + std::to_string(i));
  std::multiset<std::string> handled;
  for (auto round = 0; round < 20 && (handled.size() < 16 || round < 10); ++round) {
    b.cluster.run_for(10s);
    for (const auto* worker : {&first, &second})
      if (!worker->open->empty())
        handled.insert(worker->respond(0).info.id);
  }
  CHECK(handled.size() == 16);
  CHECK(std::set(handled.begin(), handled.end()).size() == 16);
}

TEST_CASE("no event is lost, or overtaken by one with its key, whatever happens to workers and nodes") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    quorate::prng random{seed};
    branch b{{.seed = seed, .shards = 2}};
    const quorate::consumer_options options{.concurrency = seed + 1, .attempts_max = seed % 2 == 0 ? 3U : 0U};
    std::array<std::optional<desk>, 2> workers;
    std::map<std::string, std::int64_t> published;
    std::set<std::pair<std::string, std::int64_t>> ended;
    const auto respond = [&](const desk& worker, bool succeeds) {
      if (worker.open->empty())
        return;
      const auto credit = worker.respond(random.next() % worker.open->size(), succeeds).credit;
      if (options.attempts_max == 0)
        CHECK((credit.serial == 1 || ended.contains({credit.account, credit.serial - 1})));
      if (succeeds)
        ended.emplace(credit.account, credit.serial);
    };
    for (auto step = 0; step < 400 && (step < 100 || ended.size() < 50); ++step) {
      const auto has_faults = step < 100;
      if (has_faults && step % 2 == 0) {
        const auto key = "k" + std::to_string(random.next() % 8);
        publish(b, key);
        ++published[key];
      }
      for (auto& worker : workers) {
        if (!worker || (has_faults && random.next() % 25 == 0))
          worker.emplace(b, options);
        respond(*worker, !has_faults || random.next() % 3 != 0);
      }
      if (const auto node = 1 + static_cast<int>(random.next() % 3); has_faults && step % 30 == 29) {
        b.cluster.crash(node);
        b.cluster.run_for(1s);
        b.cluster.restart(node);
      }
      b.cluster.run_for(100ms);
      if (!has_faults && step % 20 == 0)
        for (const auto& dead : b.cluster.dead_letters())
          ended.emplace(dead.key.value_or(""), quorate::decode_value<Credit>(dead.message).value().serial);
    }
    for (const auto& [key, count] : published)
      for (std::int64_t serial = 1; serial <= count; ++serial)
        CHECK(ended.contains({key, serial}));
  }
}

}  // namespace api_test::effects::workers
