// SPDX-License-Identifier: BSD-3-Clause
// The node, the worker and the client for the benchmarks of task queues. It uses only the public API of release 0.6.0, so that
// baseline.sh can build it against that.
//
// Usage: queue_load --config-file=FILE ...                  a node
//        queue_load work NODES SLOTS                        a worker, until SIGTERM
//        queue_load run NODES PREFIX RUNS OPEN STEPS WIDTH  completes RUNS jobs, of which OPEN are in flight
//
// For each task that takes time, the worker prints "begin RUN ATTEMPT SECONDS", with the time of the monotonic clock.
#include <quorate/process.hpp>
#include <quorate/quorate.hpp>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <print>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

/// Takes `steps` steps in a row. Each performs `width` tasks of `ms` milliseconds, in the group `tenant`.
struct Job {
  std::string run;
  std::string tenant;
  std::int64_t steps = 0;
  std::int64_t width = 0;
  std::int64_t ms = 0;
  QUORATE_FIELDS(Job, run, tenant, steps, width, ms)
};
struct Work {
  std::string run;
  std::int64_t ms = 0;
  QUORATE_FIELDS(Work, run, ms)
};
QUORATE_MESSAGES(Job, Work)

namespace {

/// It is a template because release 0.6.0 has no groups.
template <class Options = quorate::task_options>
Options in_group([[maybe_unused]] const std::string& group) {
  Options options;
  if constexpr (requires { options.group; })
    options.group = group;
  return options;
}

/// Nor has it attributes.
void set_tenant([[maybe_unused]] auto& flow, [[maybe_unused]] const std::string& tenant) {
  if constexpr (requires { flow.set_attribute("", ""); })
    flow.set_attribute("tenant", tenant);
}

/// Returns the sum of its tasks' results, each of which is 1.
struct job {
  static constexpr std::string_view keyspace = "jobs";
  static std::string key(const Job& input) { return input.run; }

  [[nodiscard]] std::int64_t run(const Job& input, quorate::flow& flow) const {
    set_tenant(flow, input.tenant);
    const std::vector<Work> tasks(static_cast<std::size_t>(input.width), {input.run, input.ms});
    std::int64_t sum = 0;
    for (std::int64_t step = 0; step < input.steps; ++step)
      for (const auto& result : flow.perform_all<std::int64_t>(tasks, in_group(input.tenant)))
        sum += *result;
    return sum;
  }
};

caf::behavior worker(caf::event_based_actor* self) {
  return {[self](const Work& task, const quorate::event_info& info) -> caf::result<std::int64_t> {
            if (task.ms == 0)
              return std::int64_t{1};
            const std::chrono::duration<double> now = std::chrono::steady_clock::now().time_since_epoch();
            std::println("begin {} {} {:.6f}", task.run, info.attempt, now.count());
            static_cast<void>(std::fflush(stdout));
            auto result = self->make_response_promise<std::int64_t>();
            self->run_delayed(std::chrono::milliseconds{task.ms},
                              [result]() mutable { result.deliver(std::int64_t{1}); });
            return result;
          },
          [](const quorate::subscription_ended& end) {
            std::println(stderr, "queue_load: the worker has ended: {}", quorate::error_message(end.reason));
          }};
}

/// Stops cleanly at one of `signals`, which all threads must block.
void work_until(const sigset_t& signals, quorate::cluster_access& cluster, std::size_t slots) {
  const auto receiver = cluster.system().spawn(worker);
  const auto serving =
      cluster.serve_tasks<job, Work, std::int64_t>("job", "worker", receiver, {.concurrency = slots});
  int received = 0;
  sigwait(&signals, &received);
  serving.cancel();
  const caf::scoped_actor self{cluster.system()};
  self->wait_for(serving.source);
  self->send_exit(receiver, caf::exit_reason::user_shutdown);
}

/// Completes `count` copies of `pattern`, whose `run` is the prefix of their keys. Throws if one fails or has a wrong result.
void complete_jobs(quorate::cluster_access& cluster, const Job& pattern, std::int64_t count,
                   std::int64_t open) {
  const auto jobs = cluster.workflow<job>("job");
  std::int64_t started = 0;
  std::string failure;
  const auto fail = [&](const caf::error& error) { failure = quorate::error_message(error); };
  std::function<void(caf::event_based_actor*)> start_next = [&](caf::event_based_actor* self) {
    if (started == count || !failure.empty())
      return;
    auto input = pattern;
    input.run += std::to_string(started++);
    const auto check = [&, self](std::int64_t sum) {
      if (sum != pattern.steps * pattern.width)
        failure = "a job has the wrong result " + std::to_string(sum);
      start_next(self);
    };
    const auto await = [&, self, check, key = input.run](bool) {
      self->request(jobs, caf::infinite, quorate::await_run{key}).then(check, fail);
    };
    self->request(jobs, caf::infinite, std::move(input)).then(await, fail);
  };
  const caf::scoped_actor waiter{cluster.system()};
  waiter->wait_for(cluster.system().spawn([&](caf::event_based_actor* self) {
    for (std::int64_t i = 0; i < open; ++i)
      start_next(self);
  }));
  if (!failure.empty())
    throw std::runtime_error{failure};
}

void run_client(const std::vector<std::string>& words) {
  const auto is_worker = words.size() == 3 && words[0] == "work";
  if (!is_worker && (words.size() != 7 || words[0] != "run"))
    throw std::invalid_argument{
        "usage: queue_load work NODES SLOTS | run NODES PREFIX RUNS OPEN STEPS WIDTH"};
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  if (is_worker)
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  config.set("caf.scheduler.max-threads", 1);
  caf::actor_system system{config};
  quorate::remote_cluster cluster{system,
                                  {.nodes = words[1], .handles = {.timeout = std::chrono::minutes{1}}}};
  if (is_worker)
    work_until(signals, cluster, std::stoul(words[2]));
  else
    complete_jobs(cluster, {words[2], {}, std::stoll(words[5]), std::stoll(words[6])}, std::stoll(words[3]),
                  std::stoll(words[4]));
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc > 1 && argv[1][0] == '-') {
    quorate::begin_process();
    return quorate::run_process(argc, argv, {.actors = {quorate::make_workflow<job>("job")}});
  }
  run_client({argv + 1, argv + argc});
  return 0;
} catch (const std::exception& e) {
  static_cast<void>(std::fprintf(stderr, "queue_load: %s\n", e.what()));
  return 1;
}
