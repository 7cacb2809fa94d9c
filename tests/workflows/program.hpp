// SPDX-License-Identifier: BSD-3-Clause
// The actors and workflows of this suite.
#pragma once

#include "quorate/test_cluster.hpp"

#include <doctest/doctest.h>

namespace workflows_test {

struct Add {
  std::string name;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Add, name, amount)
};
struct Get {
  std::string name;
  QUORATE_FIELDS(Get, name)
};
/// Its handler has a bug while the amount is 0.
struct Halve {
  std::string name;
  QUORATE_FIELDS(Halve, name)
};
struct Inflate {
  std::string name;
  QUORATE_FIELDS(Inflate, name)
};
struct Who {
  std::string name;
  QUORATE_FIELDS(Who, name)
};
/// Has a clerk ask an account.
struct Visit {
  std::string clerk, what, account;
  std::int64_t amount = 0;
  QUORATE_FIELDS(Visit, clerk, what, account, amount)
};
struct Notes {
  std::string clerk;
  QUORATE_FIELDS(Notes, clerk)
};
struct Begin {
  std::string run;
  std::int64_t number = 0;
  QUORATE_FIELDS(Begin, run, number)
};
struct Say {
  std::string run, text;
  QUORATE_FIELDS(Say, run, text)
};
struct Nudge {
  std::string run;
  QUORATE_FIELDS(Nudge, run)
};
/// Its sender waits for a number.
struct Guess {
  std::string run;
  std::int64_t number = 0;
  QUORATE_FIELDS(Guess, run, number)
};
struct Square {
  std::int64_t number = 0;
  QUORATE_FIELDS(Square, number)
};

}  // namespace workflows_test

QUORATE_MESSAGES(workflows_test::Add, workflows_test::Get, workflows_test::Halve, workflows_test::Inflate,
                 workflows_test::Who, workflows_test::Visit, workflows_test::Notes, workflows_test::Begin,
                 workflows_test::Say, workflows_test::Nudge, workflows_test::Guess, workflows_test::Square)

namespace workflows_test {

using namespace std::chrono_literals;

inline std::string text_of(const quorate::caller_info& caller) {
  return std::to_string(static_cast<int>(caller.what)) + " " + caller.name + " " + caller.key.value_or("-");
}

struct accounts {
  static constexpr std::string_view keyspace = "accounts";
  using asked = quorate::messages<Get>;
  template <class Message>
  static auto key(const Message& message) -> decltype(message.name) {
    return message.name;
  }

  std::int64_t on(const Add& add, quorate::state& state) const {
    const auto sum = on(Get{}, state) + add.amount;
    if (sum < 0)
      throw quorate::rejection{"not enough"};
    state.entity().value<std::int64_t>("amount").put(sum);
    return sum;
  }
  [[nodiscard]] std::int64_t on(const Get&, const quorate::state& state) const {
    return state.entity().value<std::int64_t>("amount").get_or();
  }
  void on(const Halve&, quorate::state& state) const {
    if (on(Get{}, state) == 0)
      throw std::logic_error{"a bug"};
    on(Add{{}, -on(Get{}, state) / 2}, state);
  }
  std::string on(const Inflate&, quorate::state& state) const {
    on(Add{{}, 1}, state);
    return std::string(70'000, 'x');
  }
  std::string on(const Who&, quorate::state& state) const { return text_of(state.caller()); }
};

inline quorate::replicated_actor bank() {
  return quorate::replicate<accounts, Add, Get, Halve, Inflate, Who>("bank");
}

using guess = quorate::awaited_signal<Guess, std::int64_t>;

/// A workflow whose function the test supplies.
struct script {
  using function = std::function<std::string(const Begin&, quorate::flow&)>;
  static constexpr std::string_view keyspace = "runs";
  using signals = quorate::messages<Say, Nudge, guess>;
  template <class Message>
  static auto key(const Message& message) -> decltype(message.run) {
    return message.run;
  }

  std::string run(const Begin& begin, quorate::flow& flow) const { return body(begin, flow); }

  function body;
};

inline std::vector<quorate::replicated_actor> release(script::function body, std::uint32_t version = 1) {
  auto flow = quorate::make_workflow<script>("script", {std::move(body)});
  flow.version = version;
  return {std::move(flow), bank()};
}

struct office {
  explicit office(script::function body, std::uint64_t seed = 1)
      : cluster{{.handles = {.timeout = 30s}, .seed = seed, .shards = 2}, release(std::move(body))} {}

  void start(const std::string& key, std::int64_t number = 0) {
    REQUIRE(cluster.call(runs, Begin{key, number}) == true);
  }
  /// The result, or the cause and text of the error.
  std::string result(const std::string& key, std::chrono::milliseconds timeout = 20s) {
    const auto ended = cluster.call(runs, quorate::await_run{key, timeout});
    return ended ? *ended
                 : quorate::error_cause(ended.error()) + ": " + quorate::error_message(ended.error());
  }
  quorate::run_info show(const std::string& key) {
    cluster.run_until_idle();
    auto shown = cluster.call(runs, quorate::show_run{key});
    REQUIRE(shown);
    return std::move(*shown);
  }
  std::int64_t add(const std::string& name, std::int64_t amount) {
    const auto sum = cluster.call(money, Add{name, amount});
    REQUIRE(sum);
    return *sum;
  }
  /// Replaces the program while no run takes a turn.
  void deploy(const script::function& body) {
    cluster.run_until_idle();
    cluster.run_for(3s);
    for (const auto node : {1, 2, 3}) {
      cluster.restart(node, release(body));
      cluster.run_for(2s);
    }
  }

  quorate::test_cluster cluster;
  quorate::workflow_handle<script> runs = cluster.workflow<script>("script");
  quorate::actor_handle<accounts> money = cluster.actor<accounts>("bank");
};

using square_handler = std::function<caf::result<std::int64_t>(const Square&, const quorate::event_info&)>;

inline void serve_squares(office& o, const square_handler& handle,
                          const quorate::consumer_options& options = {},
                          const std::string& consumer = "squarer") {
  const auto worker = o.cluster.system().spawn([handle]() -> caf::behavior {
    return {[handle](const Square& task, const quorate::event_info& info) { return handle(task, info); },
            [](const quorate::subscription_ended&) {}};
  });
  o.cluster.serve_tasks<script, Square, std::int64_t>("script", consumer, worker, options);
}

inline bool contains(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

}  // namespace workflows_test
