// SPDX-License-Identifier: BSD-3-Clause
// A release adds a field to each kind of struct that the cluster has stored.
#include "tests/workflows/program.hpp"

namespace workflows_test {

namespace {

struct old_fields {
  std::string name;
  QUORATE_FIELDS(old_fields, name)
};

struct new_fields {
  std::string name;
  int limit = 7;
  QUORATE_FIELDS(new_fields, name, limit)
  QUORATE_DEFAULTS(limit)
};

template <class Fields>
std::string text_of_fields(const Fields& fields) {
  if constexpr (requires { fields.limit; })
    return fields.name + std::to_string(fields.limit);
  else
    return fields.name;
}

template <class Fields>
struct later : Fields {
  static constexpr std::string_view message_name = "later";
  template <class Inspector>
  friend bool inspect(Inspector& f, later& x) {
    return inspect(f, static_cast<Fields&>(x));
  }
};

template <class Fields>
struct shelf {
  void on(const Add& add, quorate::state& state) const {
    state.map<std::string, std::vector<Fields>>("items").put(add.name, {{"item"}});
    state.schedule("later", 1h, later<Fields>{{"timer"}});
  }
  void on(const later<Fields>& due, quorate::state& state) const {
    const auto items = state.map<std::string, std::vector<Fields>>("items").get_or("ada");
    state.value<std::string>("seen").put(text_of_fields(items.at(0)) + " " + text_of_fields<Fields>(due));
  }
  [[nodiscard]] std::string on(const Get&, const quorate::state& state) const {
    return state.value<std::string>("seen").get_or();
  }
  Fields on(const Who& who, quorate::state&) const { return {who.name}; }
};

/// Stands for the shelf's class where a test needs a handle.
struct shelf_client {
  void on(const Add&, quorate::state&) const;
  [[nodiscard]] std::string on(const Get&, const quorate::state&) const;
};

template <class Fields>
quorate::replicated_actor shelf_of() {
  return quorate::replicate<shelf<Fields>, Add, later<Fields>, Get, Who>("shelf");
}

template <class Fields>
struct errand {
  using signals = quorate::messages<Say>;
  static std::string key(const later<Fields>& input) { return input.name; }
  static std::string key(const Say& say) { return say.run; }

  std::string run(const later<Fields>& input, quorate::flow& flow) const {
    const auto response = *flow.ask<shelf<Fields>>("shelf", Who{"response"});
    flow.receive<Say>();
    flow.set_status(text_of_fields<Fields>(input) + " " + text_of_fields(response));
    return flow.receive<Say>().text;
  }
};

struct starter {
  void on(const Nudge& nudge, quorate::state& state) const {
    state.send<quorate::workflow<errand<old_fields>>>("errand", later<old_fields>{{nudge.run}});
  }
  void on(const Say& say, quorate::state& state) const {
    state.send<quorate::workflow<errand<old_fields>>>("errand", say);
  }
};

template <class Fields>
std::vector<quorate::replicated_actor> release_with() {
  return {shelf_of<Fields>(), quorate::make_workflow<errand<Fields>>("errand"),
          quorate::replicate<starter, Nudge, Say>("starter")};
}

}  // namespace

TEST_CASE("a new field has its default in stored values, timers, inputs and responses") {
  quorate::test_cluster cluster{{}, release_with<old_fields>()};
  const auto items = cluster.actor<shelf_client>("shelf");
  const auto runs = cluster.actor<starter>("starter");
  REQUIRE(cluster.call(items, Add{"ada"}));
  REQUIRE(cluster.call(runs, Nudge{"input"}));
  cluster.run_until_idle();
  cluster.run_for(6min);  // after a flush, a restart replays nothing
  cluster.upgrade(release_with<new_fields>());
  REQUIRE(cluster.call(runs, Say{"input", ""}));
  cluster.skip(1h);
  CHECK(cluster.call(items, Get{}) == "item7 timer7");
  const auto listed = cluster.list_runs<errand<new_fields>>("errand");
  REQUIRE(listed);
  CHECK(listed->runs.at(0).status_text == "input7 response7");
  CHECK(cluster.dead_letters().empty());
}

}  // namespace workflows_test
