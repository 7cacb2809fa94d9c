// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/suites/sync_conformance.hpp"

#include "actors/memory/memory_store.hpp"
#include "protocols/registry.hpp"
#include "sync/registry.hpp"
#include "tests/harness/sim/cluster.hpp"
#include "tests/harness/suites/plugin_rules.hpp"

namespace quorate::testing {

namespace {

using namespace std::chrono_literals;

/// The sync role of n1, whose replica and peers never respond.
class lone_strategy {
public:
  lone_strategy(const sync::strategy& strategy, const sync_conformance_options& how, std::uint64_t seed)
      : patience_(how.catch_up_within), random_(seed) {
    const std::vector<member> members{
        {node_id{1}, "n1", disk_id{1}}, {node_id{2}, "n2", disk_id{2}}, {node_id{3}, "n3", disk_id{3}}};
    sync::sync_setup setup{members, node_id{1}, boot_id{1}, node_timings{}.pull_again};
    setup.options = how.options;
    role_ = strategy.make(setup);
    role_->out().set_prng(random_);
    role_->start();
    role_->adopt({epoch_id{0}, members, {}});
  }

  void adopt(const epoch_view& newest) { role_->adopt(newest); }

  template <class Message>
  void tell(Message message, node_id from = node_id{1}) {
    static_cast<void>(role_->on(from, box::of(std::move(message))));
  }

  /// Delivers a message, lets the timers run, and returns what was sent of the type `Sent`.
  template <class Sent, class Message>
  std::vector<Sent> after(Message message, node_id from = node_id{1}) {
    tell(std::move(message), from);
    std::vector<Sent> sent;
    auto& out = role_->out();
    for (const auto end = out.now() + patience_; out.now() < end; out.set_now(out.now() + 1ms)) {
      for (const auto& one : out.list()) {
        if (const auto* any = std::get_if<send_effect>(&one))
          receivers_.insert(any->to.begin(), any->to.end());
        if (const auto* timer = std::get_if<timer_effect>(&one))
          timers_[timer->tag] = out.now() + timer->after;
        else if (const auto* cancel = std::get_if<cancel_effect>(&one))
          timers_.erase(cancel->tag);
        else if (const auto* send = std::get_if<send_effect>(&one);
                 send != nullptr && send->message.template get<Sent>())
          sent.push_back(*send->message.template get<Sent>());
      }
      out.clear();
      const auto due =
          std::ranges::find_if(timers_, [&](const auto& timer) { return timer.second <= out.now(); });
      if (due != timers_.end())
        role_->on_timer(timers_.extract(due).key());
    }
    return sent;
  }

  [[nodiscard]] bool has_sent_to(node_id node) const { return receivers_.contains(node); }

private:
  std::set<node_id> receivers_;
  duration patience_;
  prng random_;
  std::map<timer_tag, time_point> timers_;
  std::unique_ptr<any_role> role_;
};

/// n3 is cut off or down for a second, and n4 has no vote. Even seeds truncate the log, so that snapshots are needed.
scenario lagging_nodes(std::uint64_t seed) {
  scenario plan;
  plan.seed = seed;
  plan.observers = 1;
  plan.faults_for = 3s;
  plan.sync = std::array{"push-pull", "pull", "push"}[seed % 3];
  plan.network.loss = plan.network.duplication = 5;
  plan.clients.think_max = 400ms;
  if (seed % 2 == 0)
    plan.log.entries_max = 2;
  plan.faults = {{1s, 1s, seed % 4 < 2 ? fault_kind::cut_off : fault_kind::crash, {node_id{3}, node_id{4}}}};
  return plan;
}

/// Fails the run unless every node comes to execute what n1 had when the faults ended.
void expect_all_to_catch_up(cluster& nodes, sim_context& around) {
  const auto index_of = [&nodes](std::size_t node) {
    return nodes.node(node).disk().state().index().value_or(log_index{}).value;
  };
  around.events.at(around.plan.faults_for, [&nodes, &around, index_of] {
    around.events.at(
        around.plan.faults_for + around.plan.settle - 1ms, [&nodes, &around, index_of, goal = index_of(0)] {
          for (std::size_t node = 0; node < nodes.size(); ++node)
            if (index_of(node) < goal)
              around.result.fail("termination", "n" + std::to_string(node + 1) + " stays at index " +
                                                    std::to_string(index_of(node)) + " of " +
                                                    std::to_string(goal));
        });
  });
}

/// Each public function checks one rule with one seed, and returns the violation.
class strategy_rules {
public:
  strategy_rules(sync::strategy strategy, sync_conformance_options how)
      : strategy_(std::move(strategy)), how_(std::move(how)) {}

  [[nodiscard]] std::string hash(std::uint64_t seed) const {
    memory_store state;
    store_batch rows;
    rows.put("key", std::to_string(seed));
    ENSURE(!state.write(rows, log_index{1}), "a store in memory refuses a write");
    const hash_state request{token{seed}, state.view(), log_index{1}};
    const auto expected =
        lone_strategy{*sync::find_strategy("pull"), {}, seed}.after<state_hashed>(request).at(0);
    const auto found = lone_strategy{strategy_, how_, seed}.after<state_hashed>(request);
    if (found.empty())
      return "hash_state gets no response";
    return found[0].hash == expected.hash && found[0].id == request.id && found[0].at == request.at
               ? ""
               : "state_hashed differs from that of other nodes";
  }

  [[nodiscard]] std::string retry(std::uint64_t seed) const {
    lone_strategy role{strategy_, how_, seed};
    const catch_up behind{log_index{seed}, {node_id{2}, node_id{3}}, log_index{seed + 1}};
    std::size_t requests = 0;
    for (int call = 0; call < 10 && requests < 2; ++call) {
      role.tell(behind);
      requests += role.after<sync::wire::Pull>(behind).size();
    }
    if (requests < 2)
      return "a replica stays one batch behind, and Pull is not sent or not repeated";
    lone_strategy later{strategy_, how_, seed};
    later.adopt({epoch_id{1}, {{node_id{1}, "n1", disk_id{1}}, {node_id{4}, "n4", disk_id{4}}}, {}});
    for (int call = 0; call < 10 && !later.has_sent_to(node_id{4}); ++call)
      later.after<sync::wire::Pull>(catch_up{log_index{seed}, {}, log_index{seed + 1}});
    return later.has_sent_to(node_id{4}) ? "" : "a member that adopt has added is never asked";
  }

  [[nodiscard]] std::string quarantine(std::uint64_t seed) const {
    lone_strategy role{strategy_, how_, seed};
    const auto serves = [&](std::uint64_t transfer) {
      sync::wire::Pull request;
      request.set_token(transfer);
      request.set_credits(1);
      return !role.after<fetch_log>(request, node_id{2}).empty();
    };
    role.tell(stop_serving{});
    if (serves(1))
      return "a peer is served after stop_serving";
    role.tell(serve_again{});
    if (!serves(2))
      return "a peer is not served after serve_again";
    const auto requests =
        role.after<sync::wire::Pull>(catch_up{log_index{seed}, {node_id{2}}, log_index{seed}, {}, true});
    return std::ranges::any_of(requests, [](const auto& pull) { return pull.state(); })
               ? ""
               : "catch_up::whole does not request a snapshot";
  }

  [[nodiscard]] std::string lagging(const std::set<std::string>& on, std::uint64_t seed) const {
    return simulate(lagging_nodes(seed), on, &expect_all_to_catch_up).failure;
  }

  [[nodiscard]] std::string faults(std::uint64_t seed) const {
    auto plan = scenario::from_seed(seed, 3 + seed % 3, ordering(seed).name);
    plan.balancer = "local";
    if (seed % 2 == 0)
      draw_changes(plan, built_in_protocols);
    return simulate(plan, {}).failure;
  }

  [[nodiscard]] std::string determinism(std::uint64_t seed) const {
    const auto first = simulate(lagging_nodes(seed), {});
    return first.hash == simulate(lagging_nodes(seed), {}).hash ? "" : "two runs of the same seed differ";
  }

private:
  static constexpr std::size_t built_in_protocols = 3;

  [[nodiscard]] static const protocol& ordering(std::uint64_t seed) {
    return all_protocols()[seed / 4 % built_in_protocols];
  }

  /// The nodes `on` run the strategy, or all if none is named. The others run the scenario's.
  [[nodiscard]] report simulate(scenario plan, const std::set<std::string>& on,
                                void (*drive)(cluster&, sim_context&) = nullptr) const {
    plan.settle = std::max(plan.settle, how_.catch_up_within);
    plan.converge_within = std::max(plan.converge_within, how_.catch_up_within);
    options with;
    with.drive = drive;
    with.make = [&](node_setup setup, role_runner& runner) {
      if (on.empty() || on.contains(setup.name)) {
        setup.catching_up = &strategy_;
        setup.sync_options = how_.options;
      }
      return whole_node()(setup, runner);
    };
    return run(plan, ordering(plan.seed), with);
  }

  sync::strategy strategy_;
  sync_conformance_options how_;
};

}  // namespace

std::vector<std::string> conformance(const sync::strategy& strategy, const sync_conformance_options& how) {
  const strategy_rules rules{strategy, how};
  return broken_rules({{"options", [&](std::uint64_t) { return options_violation(strategy, how.options); }},
                       {"hash", [&](std::uint64_t seed) { return rules.hash(seed); }},
                       {"requests", [&](std::uint64_t seed) { return rules.retry(seed); }},
                       {"serving",
                        [&](std::uint64_t seed) {
                          return rules.lagging({"n1", "n2"}, seed);
                        }},
                       {"quarantine", [&](std::uint64_t seed) { return rules.quarantine(seed); }},
                       {"catch-up",
                        [&](std::uint64_t seed) {
                          return rules.lagging({"n3", "n4"}, seed);
                        }},
                       {"determinism", [&](std::uint64_t seed) { return rules.determinism(seed); }},
                       {"faults", [&](std::uint64_t seed) { return rules.faults(seed); }}},
                      "docs/sync.md#the-contract", how.first, how.seeds);
}

}  // namespace quorate::testing
