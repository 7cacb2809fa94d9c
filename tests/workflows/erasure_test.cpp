// SPDX-License-Identifier: BSD-3-Clause
// Erasing entities, and the waits for their events.
#include "tests/workflows/program.hpp"

namespace workflows_test {

namespace {

/// Publishes each text at once, or for "later" from a timer. That of "bug" becomes a dead letter.
struct diaries {
  static constexpr std::string_view keyspace = "diaries";
  static std::string key(const auto& message) { return message.run; }

  std::string on(const Say& entry, quorate::state& state) const {
    state.entity().value<std::string>("last").put(entry.text);
    if (entry.text == "later" || entry.text == "bug")
      state.schedule(entry.text, 2s, Begin{entry.run, entry.text == "bug" ? -1 : 0});
    else
      state.publish(entry);
    return "noted " + entry.text;
  }
  void on(const Begin& due, quorate::state& state) const {
    if (due.number < 0)
      throw std::logic_error{"a bug"};
    state.publish(Say{due.run, "at last"});
  }
  void on(const Nudge&, quorate::state& state) const { state.entity().clear(); }
};

struct archive {
  explicit archive(std::uint64_t seed = 1)
      : cluster{{.handles = {.timeout = 30s}, .seed = seed, .shards = 2},
                quorate::replicate<diaries, Say, Begin, Nudge>("diaries")} {}

  caf::expected<std::string> write(const std::string& key, const std::string& text) {
    return cluster.call(books, Say{key, text}, {.idempotency_key = key + text});
  }
  /// Returns an actor that adds the events to `texts`.
  caf::actor collector(const std::shared_ptr<std::string>& texts) {
    return cluster.system().spawn([texts]() -> caf::behavior {
      return {[texts](const Say& entry, const quorate::event_info&) { *texts += entry.text + ';'; },
              [](const quorate::subscription_ended&) {}};
    });
  }
  std::string events_of(const std::string& key) {
    const auto texts = std::make_shared<std::string>();
    const auto reader = collector(texts);
    REQUIRE(cluster.follow<diaries, Say>("diaries", key, reader, {.from = 0}));
    cluster.run_for(3s);
    caf::anon_send_exit(reader, caf::exit_reason::user_shutdown);
    return *texts;
  }

  quorate::test_cluster cluster;
  quorate::actor_handle<diaries> books = cluster.actor<diaries>("diaries");
};

}  // namespace

TEST_CASE("an erased key loses its events, timers, dead letters and responses at once and for good, and no "
          "other does") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    archive a{seed};
    for (const auto* key : {"ada", "adam", "bob"})
      for (const auto* text : {"secret", "bug"})
        REQUIRE(a.write(key, text));
    a.cluster.skip(3s);
    REQUIRE(a.write("ada", "later"));
    a.cluster.set_network_faults({.loss_percent = 2, .duplicate_percent = 2, .delay_max = 3ms});
    const auto by_prefix = seed % 2 == 0;
    if (by_prefix)
      REQUIRE(a.cluster.erase_prefix<diaries>("diaries", "ad") == 2U);
    else
      REQUIRE(a.cluster.erase_key<diaries>("diaries", "ada") == true);
    const auto node = static_cast<int>(1 + seed % 3);
    a.cluster.crash(node);
    REQUIRE(a.write("ada", "new"));
    for (int round = 0; round < 2; ++round) {
      const auto repeated = a.write("ada", "secret");
      REQUIRE(repeated == quorate::request_error::unknown_outcome);
      CHECK(contains(quorate::error_message(repeated.error()), "erased"));
      CHECK(a.write("ada", "new") == "noted new");
      CHECK(a.write("bob", "secret") == "noted secret");
      CHECK(a.cluster.dead_letters().size() == (by_prefix ? 1U : 2U));
      CHECK(a.events_of("ada") == "new;");
      CHECK(a.events_of("adam") == (by_prefix ? "" : "secret;"));
      CHECK(a.events_of("bob") == "secret;");
      if (round == 0)
        a.cluster.restart(node);
      a.cluster.run_for(20s);
    }
  }
}

TEST_CASE("a consumer still gets the erased events that it has not handled, and a new one does not") {
  archive a;
  const auto texts = std::make_shared<std::string>();
  auto worker = a.collector(texts);
  REQUIRE(a.cluster.consume<diaries, Say>("diaries", "index", worker));
  a.cluster.run_for(2s);
  caf::anon_send_exit(worker, caf::exit_reason::user_shutdown);
  a.cluster.run_for(2s);
  REQUIRE(a.write("ada", "secret"));
  REQUIRE(a.cluster.erase_key<diaries>("diaries", "ada") == true);
  a.cluster.run_for(30s);
  CHECK(a.events_of("ada").empty());
  REQUIRE(a.cluster.consume<diaries, Say>("diaries", "index", a.collector(texts)));
  a.cluster.run_for(15s);
  CHECK(*texts == "secret;");
  REQUIRE(a.write("ada", "new"));
  const auto later = std::make_shared<std::string>();
  REQUIRE(a.cluster.consume<diaries, Say>("diaries", "another", a.collector(later)));
  a.cluster.run_for(5s);
  CHECK(*later == "new;");
}

TEST_CASE("the next owner of a cleared key does not read its past") {
  archive a;
  REQUIRE(a.write("ada", "secret"));
  REQUIRE(a.cluster.call(a.books, Nudge{"ada"}));
  a.cluster.run_for(30s);
  REQUIRE(a.write("ada", "new"));
  CHECK(a.events_of("ada") == "new;");
}

TEST_CASE("a prefix is not erased while one of its runs is open") {
  office o{[](const Begin&, quorate::flow& flow) { return flow.receive<Say>().text; }};
  o.start("a1");
  CHECK(o.cluster.erase_prefix<script>("script", "a") == quorate::request_error::rejected);
  REQUIRE(o.cluster.call(o.runs, Say{"a1", "done"}));
  CHECK(o.cluster.erase_prefix<script>("script", "a") == 1U);
  o.start("a1", 5);
}

TEST_CASE("a wait returns the event of its own command, unless it accepts any") {
  for (const auto accepts_any : {false, true}) {
    archive a;
    REQUIRE(a.write("ada", "first"));
    a.cluster.system().spawn([&a](caf::event_based_actor* self) -> caf::behavior {
      self->delayed_send(a.books, 1s, Say{"ada", "other"});
      return {[](const std::string&) {}};
    });
    const auto event =
        a.cluster.call_and_wait(a.books, Say{"ada", "later"},
                                accepts_any ? quorate::wait_for_any<Say>(10s) : quorate::wait_for<Say>(10s));
    REQUIRE(event);
    CHECK(event->get_if<Say>()->text == (accepts_any ? "other" : "at last"));
  }
}

}  // namespace workflows_test
