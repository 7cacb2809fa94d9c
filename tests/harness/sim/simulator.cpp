// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/simulator.hpp"

#include "actors/rows.hpp"
#include "protocols/registry.hpp"
#include "tests/harness/checks/checks.hpp"
#include "tests/harness/core/invariant_trap.hpp"
#include "tests/harness/sim/cluster.hpp"
#include "tests/harness/sim/service_checks.hpp"
#include "tests/harness/sim/shard_convergence.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>

namespace quorate::testing {

namespace {

/// One run, from its first event to its verdict.
class simulation {
public:
  simulation(const scenario& s, const protocol& ordering, const options& how)
      : how_(how), protocol_(ordering.name), log_(how.trace),
        work_(how.work ? how.work() : workload_of(s.machine)), around_{
                                                                   s,      how_.mutants, events_,
                                                                   log_,   result_,      checks_,
                                                                   count_, how_.without, how_.verify_every} {
    // The contract allows repeats. Only the built-in protocols promise to avoid them.
    if (checks_of(ordering.name, s.members).empty())
      around_.without.emplace("repeats");
    auto drawing = how.draw == nullptr ? nullptr : recorder(result_, events_, *work_, *how.draw);
    if (!s.keyspaces.empty()) {
      load_.emplace(s, *work_, how.work);
      around_.shards = &shards_.emplace(
          around_, [this](std::string_view keyspace) -> workload& { return load_->of(keyspace); },
          drawing.get());
      if (has_splits(s))
        load_->follow_counts(*shards_);
    }
    if (drawing)
      checks_.add(std::move(drawing));
    add_group_checks(checks_, result_, {s.members, s.sessions, s.users > 0}, around_.without);
    for (const auto& make : how.checks)
      add([&](verdict& v) { return check_by_epoch(v, make(v)); });
    add([this](verdict& v) { return work_->make_check(v); });
    cluster_ = std::make_unique<cluster>(around_, ordering, how_, *work_, load_ ? &*load_ : nullptr);
    if (load_)
      convergence_.emplace(around_, *cluster_, *load_, [this](duration span) { run_for(span); });
  }

  report go() {
    const invariant_trap trap;
    try {
      play();
    } catch (const invariant_broken& e) {
      result_.fail("ensure", e.what());
    } catch (const std::exception& e) {
      // Of the machine nothing comes here but what ends a process; the rest is a workload's or a check's.
      result_.fail("exception", e.what());
    }
    report r;
    r.ok = !result_.failed();
    r.failure = result_.why();
    if (r.failure.starts_with("state: ") || r.failure.starts_with("termination: the replicas"))
      r.failure += cluster_->difference();
    if (!r.ok && shards_ && has_splits(around_.plan))
      r.failure += "\nat " + std::to_string(events_.now() / 1ms) + " ms, " + shards_->describe_map() +
                   cluster_->describe_replicas();
    r.replay = replay_line(protocol_, around_.plan.seed, around_.plan.members);
    r.hash = log_.hash();
    r.events = events_.steps();
    r.simulated = events_.now();
    count_.searches = result_.searches();
    count_.gave_up = result_.gave_up();
    r.count = count_;
    r.rare = around_.rare;
    r.operations = cluster_->operations();
    if (shards_)
      r.map = shards_->map();
    if (!r.ok)
      log_.line(events_.now(), "FAILED", r.failure);
    return r;
  }

private:
  void add(const check_factory& make) {
    auto one = make(result_);
    if (!how_.without.contains(one->name()))
      checks_.add(std::move(one));
  }

  /// Lets everything happen that is due before `until`, or until `enough`.
  template <class Enough>
  void run_until(time_point until, Enough enough) {
    while (!result_.failed() && !events_.empty() && events_.next() < until && !enough()) {
      events_.step();
      if (events_.steps() > how_.steps_max)
        result_.fail("progress", "more than " + std::to_string(how_.steps_max) + " steps");
    }
  }

  void run_for(duration span) {
    const auto until = events_.now() + span;
    // Time moves only with events.
    events_.at(until, [] {});
    run_until(until + duration{1}, [] { return false; });
  }

  void play() {
    const auto& plan = around_.plan;
    cluster_->begin();
    if (plan.checks_service) {
      check_readiness(*cluster_, around_, *work_, load_ ? &*load_ : nullptr);
      check_queues(*cluster_, around_);
    }
    if (how_.drive)
      how_.drive(*cluster_, around_);
    run_until(plan.faults_for, [] { return false; });
    if (result_.failed())
      return;
    cluster_->heal();
    run_until(plan.faults_for + plan.settle, [] { return false; });
    if (convergence_)
      convergence_->await_placement();
    // Whatever is asked now must be answered, everywhere.
    probe(false);
    const auto converged_by = events_.now() + plan.converge_within;
    run_until(converged_by, [this] { return cluster_->members_equal(); });
    if (!result_.failed() && !cluster_->members_equal())
      result_.fail("termination", "the replicas have not become equal: " + indices());
    // A member that has just caught up refuses reads until its next tick.
    for (std::size_t i = 0; i < cluster_->size(); ++i)
      if (cluster_->serves(i) && !cluster_->node(i).quarantined() &&
          !cluster_->node(i).readiness_fault().empty())
        run_until(events_.now() + 2 * node_timings{}.applied_every, [] { return false; });
    probe(true);
    if (convergence_ && !result_.failed())
      convergence_->probe();
    if (convergence_ && !result_.failed())
      convergence_->await_idle_machines();
    if (convergence_ && !result_.failed())
      convergence_->await_sleep();
    // Somebody may have ordered a command meanwhile that nobody waits for any more.
    run_until(events_.now() + plan.converge_within, [this] {
      return !checks_.pending() && cluster_->members_equal() && cluster_->unsettled().empty();
    });
    if (const auto left = cluster_->unsettled(); !result_.failed() && !left.empty())
      result_.fail("termination", left);
    if (result_.failed())
      return;
    if (shards_)
      shards_->ended(cluster_->outcome(), [this](group_id group) { return convergence_->replicas(group); });
    else
      checks_.tell(&check::ended, cluster_->outcome());
  }

  /// One operation at every live member, all of which must be answered ok.
  void probe(bool read_all) {
    if (result_.failed())
      return;
    const auto timeout = around_.plan.answer_within;
    std::vector<std::size_t> asked;
    for (std::size_t i = 0; i < cluster_->size(); ++i)
      if (cluster_->serves(i) && !cluster_->node(i).quarantined())
        asked.push_back(i);
    const auto quarantines = quarantines_of_all();
    ask(asked, timeout, read_all);
    // Where a session was evicted, and its first command since then has left the node, nobody can say for
    // sure that this one was refused everywhere. The next one has a new session.
    // And who became a member in this very moment may not have heard of it.
    std::vector<std::size_t> again;
    for (const auto i : asked)
      if (const auto code = last_answer(i).code;
          !read_all && ((around_.plan.balancer != "local" && code == errc::unknown_outcome) ||
                        (around_.plan.spares + around_.plan.observers > 0 && code == errc::moved)))
        again.push_back(i);
    if (!again.empty() && around_.plan.spares + around_.plan.observers > 0) {
      run_until(events_.now() + around_.plan.converge_within,
                [this] { return cluster_->unsettled().empty(); });
      // Its replica is settled; its edge hears of it a little later.
      run_until(events_.now() + std::chrono::milliseconds{100}, [] { return false; });
    }
    ask(again, timeout, read_all);
    for (const auto i : asked) {
      const auto& op = last_answer(i);
      // A change that was under way has removed it meanwhile.
      if (op.code == errc::moved && !cluster_->serves(i))
        continue;
      // A node whose machine is not the others' may have gone astray again just now, with a command that this one, or another
      // one, had given it.
      if (around_.mutants.replace_machine &&
          (op.code == errc::state_differs ||
           (op.code == errc::unknown_outcome && quarantines_of_all() > quarantines)))
        continue;
      if (!result_.failed() && op.code != errc::ok)
        result_.fail("termination", std::string{read_all ? "a read" : "a command"} + " on " +
                                        quorate::text(op.at) + " was answered " +
                                        std::string{to_string(op.code)} + " after the faults were over");
    }
  }

  [[nodiscard]] std::uint64_t quarantines_of_all() const {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < cluster_->size(); ++i)
      sum += cluster_->node(i).quarantines();
    return sum;
  }

  void ask(const std::vector<std::size_t>& nodes, duration timeout, bool read_all) {
    if (nodes.empty() || result_.failed())
      return;
    for (const auto i : nodes)
      if (!cluster_->client_of(i).probe(timeout, read_all))
        result_.fail("termination", quorate::text(cluster_->node(i).id()) + " is not there at the end");
    run_until(events_.now() + 2 * timeout, [&] {
      return std::all_of(nodes.begin(), nodes.end(), [&](auto i) { return cluster_->client_of(i).idle(); });
    });
  }

  [[nodiscard]] const operation& last_answer(std::size_t i) {
    return cluster_->operations()[cluster_->client_of(i).last_probe()];
  }

  [[nodiscard]] std::string indices() const {
    std::string out;
    for (std::size_t i = 0; i < cluster_->size(); ++i) {
      const auto& n = cluster_->node(i);
      const auto index = n.disk().state().index();
      out += (out.empty() ? "" : ", ") + quorate::text(n.id()) + " " +
             (!cluster_->serves(i) ? "no member"
              : index              ? std::to_string(index->value)
                                   : "nothing");
    }
    return out;
  }

  const options& how_;
  std::string protocol_;
  event_queue events_;
  transcript log_;
  verdict result_;
  watchers checks_;
  counters count_;
  std::unique_ptr<workload> work_;
  sim_context around_;
  std::optional<keyspace_load> load_;
  std::optional<shard_checks> shards_;
  std::unique_ptr<cluster> cluster_;
  std::optional<shard_convergence> convergence_;
};

}  // namespace

std::vector<std::string> protocols_beside(const protocol& ordering) {
  auto names = names_of(all_protocols());
  if (find_protocol(ordering.name) == nullptr)
    names.push_back(ordering.name);
  return names;
}

std::string replay_line(std::string_view protocol, std::uint64_t seed, std::size_t members) {
  const auto number = std::to_string(seed);
  const auto nodes = std::to_string(members);
  const std::string name{protocol};
  if (const auto* command = std::getenv("QUORATE_REPLAY"))
    return command + (name.empty() ? "" : " --protocol " + name) + " --seed " + number + " --members " +
           nodes;
  return (name.empty() ? "" : "QUORATE_PROTOCOL=" + name + " ") + "QUORATE_SEED=" + number +
         " QUORATE_MEMBERS=" + nodes + " " + program_invocation_name;
}

report run(const scenario& s, const protocol& ordering, const options& how) {
  try {
    return simulation{s, ordering, how}.go();
  } catch (const std::exception& e) {
    // Before there was a run, or after it: of a factory, or a check's last words.
    report r;
    r.failure = "exception: " + printable(e.what());
    r.replay = replay_line(ordering.name, s.seed, s.members);
    return r;
  }
}

}  // namespace quorate::testing
