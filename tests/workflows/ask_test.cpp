// SPDX-License-Identifier: BSD-3-Clause
// state::ask and state::caller.
#include "tests/workflows/program.hpp"

namespace workflows_test {

namespace {

struct clerks {
  static constexpr std::string_view keyspace = "clerks";
  static std::string key(const Visit& visit) { return visit.clerk; }
  static std::string key(const Notes& notes) { return notes.clerk; }

  void on(const Visit& visit, quorate::state& state) const {
    if (visit.what == "add")
      state.ask<accounts>(*this, "bank", Add{visit.account, visit.amount});
    else if (visit.what == "get")
      state.ask<accounts>(*this, "bank", Get{visit.account});
    else if (visit.what == "halve")
      state.ask<accounts>(*this, "bank", Halve{visit.account});
    else if (visit.what == "inflate")
      state.ask<accounts>(*this, "bank", Inflate{visit.account});
    else if (visit.what == "who")
      state.ask<accounts>(*this, "bank", Who{visit.account});
    else if (visit.what == "later")
      state.schedule("soon", 1s, Visit{});
    else
      note(state, text_of(state.caller()));
  }
  void on(const quorate::reply<Add, std::int64_t>& got, quorate::state& state) const {
    note(state, "added " + std::to_string(got.question.amount) + "=" + std::to_string(got.response));
  }
  void on(const quorate::reply<Get, std::int64_t>& got, quorate::state& state) const {
    note(state, "got " + std::to_string(got.response));
  }
  void on(const quorate::reply<Halve>&, quorate::state& state) const { note(state, "halved"); }
  void on(const quorate::reply<Inflate, std::string>&, quorate::state& state) const {
    note(state, "inflated");
  }
  void on(const quorate::reply<Who, std::string>& got, quorate::state& state) const {
    note(state, got.response + " from " + text_of(state.caller()));
  }
  void on(const quorate::undelivered<Add>& back, quorate::state& state) const { note(state, back.reason); }
  void on(const quorate::undelivered<Get>& back, quorate::state& state) const { note(state, back.reason); }
  void on(const quorate::undelivered<Who>& back, quorate::state& state) const { note(state, back.reason); }
  void on(const quorate::undelivered<Halve>&, quorate::state& state) const { note(state, "rejected"); }
  void on(const quorate::handler_failed<Halve>&, quorate::state& state) const { note(state, "bug"); }
  void on(const quorate::undelivered<Inflate>&, quorate::state& state) const { note(state, "rejected"); }
  [[nodiscard]] std::string on(const Notes&, const quorate::state& state) const {
    return state.entity().value<std::string>("notes").get_or();
  }

  static void note(quorate::state& state, const std::string& text) {
    auto notes = state.entity().value<std::string>("notes");
    notes.put(notes.get_or() + text + ";");
  }
};

struct counter_hall {
  explicit counter_hall(std::uint64_t seed = 1)
      : cluster{{.handles = {.timeout = 30s}, .seed = seed, .shards = 2},
                bank(),
                quorate::replicate<clerks, Visit, Notes>("clerks")} {}

  void visit(const std::string& what, std::int64_t amount = 0) {
    REQUIRE(cluster.call(desk, Visit{"kim", what, "ada", amount}));
  }
  caf::expected<std::string> notes() {
    cluster.run_until_idle();
    return cluster.call(desk, Notes{"kim"});
  }

  quorate::test_cluster cluster;
  quorate::actor_handle<clerks> desk = cluster.actor<clerks>("clerks");
};

static_assert(!quorate::handles<clerks, quorate::reply<Add, std::string>>);
static_assert(!quorate::detail::takes_reply<clerks, Say> && !quorate::detail::takes_reply<accounts, Add>);

}  // namespace

TEST_CASE("each question gets one reply or failure, in order, while nodes crash and messages are lost") {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    counter_hall hall{seed};
    hall.cluster.set_network_faults({.loss_percent = 3, .duplicate_percent = 5, .delay_max = 5ms});
    hall.visit("halve");
    hall.visit("add", 8);
    hall.cluster.crash(static_cast<int>(seed));
    hall.visit("add", -9);
    hall.visit("halve");
    hall.cluster.restart(static_cast<int>(seed));
    hall.visit("get");
    CHECK(hall.notes() == "bug;added 8=8;not enough;halved;got 4;");
    CHECK(hall.cluster.dead_letters().empty());
  }
}

TEST_CASE("a response above the limit undoes the question's writes, and is no refusal") {
  counter_hall hall;
  hall.visit("inflate");
  hall.visit("get");
  CHECK(hall.notes() == "got 0;");
  const auto dead = hall.cluster.dead_letters();
  REQUIRE(dead.size() == 1);
  CHECK(dead[0].message_name == quorate::message_name<Inflate>());
}

TEST_CASE("the caller is the client, the timer or the sending entity") {
  counter_hall hall;
  hall.visit("note");
  hall.visit("who");
  static_cast<void>(hall.notes());
  hall.visit("later");
  hall.cluster.skip(2s);
  CHECK(hall.notes() == "0  -;4 clerks kim from 4 bank ada;5 soon -;");
}

}  // namespace workflows_test
