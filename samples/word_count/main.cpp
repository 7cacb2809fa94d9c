// SPDX-License-Identifier: BSD-3-Clause
// Without arguments, compares the balancing policies on three unequal nodes in memory. With the options of
// node_runtime, runs a durable node.
#include "word_count.hpp"

#include <quorate/process.hpp>

#include <atomic>
#include <cstdio>

using namespace std::chrono_literals;

namespace {

struct machine {
  std::chrono::milliseconds time_per_line;
  std::atomic<int> lines = 0;
};

/// Responds as late as the node's machine would. Sleeping instead would block the scheduler.
counter::handle::behavior_type count_slowly(counter::handle::pointer self, machine& here) {
  return {[self, &here](const Count& line) -> caf::result<Counts> {
    ++here.lines;
    auto counts = self->make_response_promise<Counts>();
    self->run_delayed(here.time_per_line,
                      [counts, line]() mutable { counts.deliver(count_words(line.text)); });
    return counts;
  }};
}

template <class Response>
caf::expected<Response> checked(caf::expected<Response> response) {
  if (!response)
    throw std::runtime_error{quorate::error_message(response.error())};
  return response;
}

void measure(const char* policy) {
  std::map<std::string, machine> machines;
  machines["n1"].time_per_line = 4ms;
  machines["n2"].time_per_line = 8ms;
  machines["n3"].time_per_line = 40ms;
  const auto start = [&](counter::handle::pointer self, const quorate::instance_context& context) {
    return count_slowly(self, machines.at(context.node()));
  };
  caf::actor_system_config config;
  caf::actor_system system{config.set("caf.scheduler.policy", "sharing")};
  // No policy can choose a node that is full, so each gets room for all open lines.
  const quorate::pool_options options{.balancer = policy, .concurrency = running_job::open_lines_max};
  quorate::cluster cluster{system,
                           {.nodes = 3},
                           quorate::make_pool<counter>("counter", start, options),
                           quorate::make_singleton<coordinator>("coordinator", coordinate),
                           quorate::replicate<results, Store, Lookup>("results")};
  const auto jobs = cluster.pool<coordinator>("coordinator");
  const std::string line = "to be or not to be";
  checked(cluster.call(jobs, Job{"warm-up", std::vector(30, line)}));
  for (auto& [name, one] : machines)
    one.lines = 0;

  const auto begin = std::chrono::steady_clock::now();
  checked(cluster.call(jobs, Job{"hamlet", std::vector(300, line)}));
  const std::chrono::duration<double, std::milli> time = std::chrono::steady_clock::now() - begin;
  auto counts = *checked(cluster.call(cluster.actor<results>("results"), Lookup{"hamlet"}));
  std::printf("%-17s %5.0f %5d %5d %5d %5s\n", policy, time.count(), machines["n1"].lines.load(),
              machines["n2"].lines.load(), machines["n3"].lines.load(),
              std::to_string(counts.words["be"]).c_str());
}

int compare_policies() try {
  std::printf("%-17s %5s %5s %5s %5s %5s\n", "policy", "ms", "n1", "n2", "n3", "\"be\"");
  for (const auto* policy : {"round_robin", "random", "power_of_two", "least_connections", "adaptive"})
    measure(policy);
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "word_count: %s\n", error.what());
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 1)
    return compare_policies();
  quorate::begin_process();
  quorate::program_parts parts;
  parts.pools = {quorate::make_pool<counter>("counter", count),
                 quorate::make_singleton<coordinator>("coordinator", coordinate)};
  parts.actors = {quorate::replicate<results, Store, Lookup>("results")};
  return quorate::run_process(argc, argv, std::move(parts));
}
