// SPDX-License-Identifier: BSD-3-Clause
// Places jobs on workers, and learns how fast each worker is at each kind of job. `simulate` compares it with the policies of the
// product; `work` and `run` do the same with processes: jobs and results are keys.

#include <quorate/client.hpp>
#include <quorate/plugins.hpp>

#include <CLI/CLI.hpp>

#include <cmath>
#include <iostream>
#include <queue>

using namespace std::chrono_literals;
using namespace quorate;
using namespace quorate::balancers;
using seconds = std::chrono::duration<double>;
constexpr auto never = std::numeric_limits<double>::infinity();
const std::string kinds[] = {"small", "middle", "large"};

/// Sends a job where it will be done first, as far as it knows: behind what waits there, each at the speed that was seen of that worker
/// for that kind. A worker that has not been seen with a kind is taken for the best one, and so gets tried.
class learner : public policy {
public:
  std::size_t pick(std::string_view kind, const choice& from, prng& random) override {
    auto best = std::size_t{0};
    double first = never;
    for (std::size_t i = 0; i < from.nodes.size(); ++i) {
      const auto ends = waiting_[from.nodes[i].node] + time_of(from.nodes[i].node, kind);
      // Among equals any one.
      const auto judged = ends * (1 + 1e-6 * static_cast<double>(random.below(1'000)));
      if (judged < first) {
        first = judged;
        best = i;
      }
    }
    waiting_[from.nodes[best].node] += time_of(from.nodes[best].node, kind);
    return best;
  }
  /// `took`: from its beginning to its end. \pre it was placed there when its time was taken for `expected`
  void done(node_id node, std::string_view kind, double expected, double took) {
    auto& t = seen_[std::string{kind}][node];
    // The last ones count most: a worker may become slower.
    t.mean += (took - t.mean) / std::min(++t.count, 20.0);
    waiting_[node] = std::max(0.0, waiting_[node] - expected);
  }
  [[nodiscard]] double time_of(node_id node, std::string_view kind) const {
    const auto known = seen_.find(kind);
    if (known == seen_.end())
      return 0;
    if (const auto own = known->second.find(node); own != known->second.end())
      return own->second.mean;
    double best = never;
    for (const auto& [other, t] : known->second)
      best = std::min(best, t.mean);
    return best;
  }

private:
  struct times {
    double mean = 0, count = 0;
  };
  std::map<std::string, std::map<node_id, times>, std::less<>> seen_;  ///< by kind
  std::map<node_id, double> waiting_;  ///< seconds of work that were placed there
};

struct outcome_of_run {
  double makespan = 0, p99 = 0;  ///< p99: from a job's coming to its end
};

/// Jobs of three kinds come to workers that do one after the other. `differ`: each worker has a speed of its own for each kind.
/// `load`: of what the workers could do; above 1 they have a heap of jobs to clear.
outcome_of_run simulate(const std::string& name, std::uint64_t seed, bool differ, double load) {
  constexpr std::uint32_t workers = 5, jobs = 3'000;
  prng random{seed};
  const auto unit = [&] { return static_cast<double>(random.between(1, 1'000'000)) / 1e6; };
  double speed[workers][3], capacity = 0;
  for (auto& w : speed)
    for (auto& s : w) {
      s = differ ? std::exp2(4 * unit() - 2) : 1;
      capacity += s / 3;
    }
  learner own;
  std::unique_ptr<policy> other;
  if (name != "learner")
    other = std::get<chosen_policy>(choose_balancer(name, {})).make();
  std::vector<candidate> nodes(workers);
  for (std::uint32_t i = 0; i < workers; ++i)
    nodes[i].node = node_id{i + 1};
  (other ? *other : static_cast<policy&>(own)).nodes_changed(nodes);
  struct ending {
    double at, began, came, expected;
    std::uint32_t worker, kind;
    bool operator<(const ending& o) const { return at > o.at; }
  };
  std::priority_queue<ending> ends;
  std::vector<double> free(workers), took;
  outcome_of_run out;
  double now = 0;
  for (std::uint32_t n = 0; n <= jobs; ++n) {
    now = n == jobs ? never : now - std::log(unit()) * 4.33 / (load * capacity);
    for (; !ends.empty() && ends.top().at <= now; ends.pop()) {
      const auto& e = ends.top();
      own.done(node_id{e.worker + 1}, kinds[e.kind], e.expected, e.at - e.began);
      auto& c = nodes[e.worker];
      --c.outstanding;
      const auto all = static_cast<double>(c.latency.count()) / 1e9;
      c.latency = std::chrono::duration_cast<duration>(
          seconds{all == 0 ? e.at - e.came : 0.9 * all + 0.1 * (e.at - e.came)});
      took.push_back(e.at - e.came);
      out.makespan = std::max(out.makespan, e.at);
    }
    if (n == jobs)
      break;
    const auto kind = static_cast<std::uint32_t>(random.below(3));
    const choice from{nodes, ends.size()};
    const auto w = other ? other->pick(kinds[kind], from, random) : own.pick(kinds[kind], from, random);
    const node_id node{static_cast<std::uint32_t>(w) + 1};
    const auto began = std::max(now, free[w]);
    const double size = kind == 0 ? 1 : kind == 1 ? 3 : 9;
    free[w] = began + size * (0.5 + unit()) / speed[w][kind];
    ends.push({free[w], began, now, own.time_of(node, kinds[kind]), static_cast<std::uint32_t>(w), kind});
    ++nodes[w].outstanding;
  }
  std::ranges::sort(took);
  out.p99 = took[took.size() * 99 / 100];
  return out;
}

int compare(std::uint64_t seeds, std::uint64_t first) {
  for (const auto differ : {true, false}) {
    std::cout << (differ ? "workers with different speeds\n" : "workers with equal speeds\n");
    double worst = 0;
    std::vector<std::pair<std::string, outcome_of_run>> rows;
    for (const auto* policy : {"round_robin", "least_connections", "adaptive", "learner"}) {
      outcome_of_run sum;
      for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
        sum.makespan += simulate(policy, seed, differ, 3).makespan / static_cast<double>(seeds);
        sum.p99 += simulate(policy, seed, differ, 0.7).p99 / static_cast<double>(seeds);
      }
      rows.emplace_back(policy, sum);
      worst = std::max(worst, sum.p99);
    }
    for (const auto& [policy, sum] : rows)
      std::printf("  %-18s makespan %7.0f s   p99 %7.1f s  %s\n", policy.c_str(), sum.makespan, sum.p99,
                  std::string(static_cast<std::size_t>(std::max(1.0, 40 * sum.p99 / worst)), '#').c_str());
  }
  return 0;
}

// --- with processes: a job is a key of its worker's, "KIND MS", and its end another key ---

/// Does what is placed here, one after the other, `slow` times as slowly as others.
int work(client& cluster, const std::string& name, std::uint64_t slow) {
  kv store{cluster};
  for (;;) {
    const kv_lease lease{cluster, 2s};
    store.commit(kv_txn{}.put("scheduler/workers/" + name, {}, lease.id()));
    while (lease.held()) {
      const auto jobs = store.values("scheduler/jobs/" + name + "/");
      for (const auto& [number, job] : jobs) {
        const auto ms = std::stoul(job.substr(job.find(' '))) * slow;
        std::this_thread::sleep_for(std::chrono::milliseconds{ms});
        store.commit(kv_txn{}
                         .erase("scheduler/jobs/" + name + "/" + number)
                         .put("scheduler/done/" + number, std::to_string(ms)));
      }
      std::this_thread::sleep_for(1ms);
    }
  }
}

/// Places so many jobs on the workers that there are. \returns how long all of them took
double run(client& cluster, const std::string& name, std::uint64_t jobs) {
  kv store{cluster};
  std::vector<std::string> names;
  std::vector<candidate> nodes;
  for (const auto& [worker, nothing] : store.values("scheduler/workers/")) {
    names.push_back(worker);
    nodes.push_back({.node = node_id{static_cast<std::uint32_t>(names.size())}});
  }
  learner own;
  std::unique_ptr<policy> other;
  if (name != "learner")
    other = std::get<chosen_policy>(choose_balancer(name, {})).make();
  auto& chosen = other ? *other : static_cast<policy&>(own);
  chosen.nodes_changed(nodes);
  struct open_job {
    std::size_t worker;
    std::string kind;
    double expected;
    std::chrono::steady_clock::time_point since;
  };
  std::map<std::string, open_job> open;
  prng random{7};
  const auto begun = std::chrono::steady_clock::now();
  for (std::uint64_t n = 0; n < jobs || !open.empty(); std::this_thread::sleep_for(2ms)) {
    for (const auto& [number, ms] : store.values("scheduler/done/")) {
      const auto ended = open.extract(number);
      if (!ended)
        continue;  // somebody else's
      store.commit(kv_txn{}.erase("scheduler/done/" + number));
      const auto& job = ended.mapped();
      own.done(nodes[job.worker].node, job.kind, job.expected, std::stod(ms));
      --nodes[job.worker].outstanding;
      nodes[job.worker].latency = std::chrono::steady_clock::now() - job.since;
    }
    if (names.empty() || store.values("scheduler/workers/").size() < names.size())
      throw std::runtime_error{"no worker is running, or a worker has stopped"};
    while (n < jobs && open.size() < 3 * names.size()) {
      const auto& kind = kinds[random.below(3)];
      const auto worker = chosen.pick(kind, {nodes, open.size()}, random);
      const auto number = std::to_string(begun.time_since_epoch().count() + static_cast<std::int64_t>(n++));
      open[number] = {worker, kind, own.time_of(nodes[worker].node, kind), std::chrono::steady_clock::now()};
      ++nodes[worker].outstanding;
      const auto ms = kind == "small" ? 5 : kind == "middle" ? 15 : 45;
      store.commit(
          kv_txn{}.put("scheduler/jobs/" + names[worker] + "/" + number, kind + " " + std::to_string(ms)));
    }
  }
  return seconds{std::chrono::steady_clock::now() - begun}.count();
}

int main(int argc, char** argv) try {
  CLI::App app{"Schedule jobs on workers, learning each worker's speed for each job type."};
  std::string name;
  connection_settings connection;
  add_connection_flags(app, connection);
  app.require_subcommand(1)->fallthrough();
  std::uint64_t seeds = 50, first = 1'000, jobs = 200, slow = 1;
  auto* simulated =
      app.add_subcommand("simulate", "Compare with the built-in balancing policies in simulated time");
  simulated->add_option("--seeds", seeds)->capture_default_str();
  simulated->add_option("--first", first)->capture_default_str();
  auto* worker = app.add_subcommand("work", "Run a named worker until stopped");
  worker->add_option("name", name)->required();
  worker->add_option("--slow", slow, "Slow this worker down by this factor")->capture_default_str();
  auto* placing = app.add_subcommand("run", "Schedule jobs on the workers with each policy in turn");
  placing->add_option("--jobs", jobs)->capture_default_str();
  CLI11_PARSE(app, argc, argv);
  if (simulated->parsed())
    return compare(seeds, first);
  client through{client_options::from(connection)};
  if (worker->parsed())
    return work(through, name, slow);
  for (const auto* policy : {"round_robin", "least_connections", "learner"})
    std::printf("%-18s %6.2f s\n", policy, run(through, policy, jobs));
} catch (const std::exception& e) {
  std::cerr << "scheduler: " << e.what() << "\n";
  return 1;
}
