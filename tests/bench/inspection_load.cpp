// SPDX-License-Identifier: BSD-3-Clause
// Provides the clusters in which typed.py reads entities, or measures the CPU time of traced requests.
//
// Usage: inspection_load [--smoke] PROTOCOL entities
//        inspection_load [--smoke] PROTOCOL traces COLLECTOR_URL
#include "tests/bench/parts/order_load.hpp"

struct Deposit {
  std::string account;
  QUORATE_FIELDS(Deposit, account)
};
struct Errand {
  std::string name;
  QUORATE_FIELDS(Errand, name)
};
QUORATE_MESSAGES(Deposit, Errand)

namespace {

using quorate::bench::actor_cluster;
using quorate::bench::in_closed_loop;
using quorate::bench::load_slot;

struct accounts {
  using stored = quorate::stored_types<quorate::stored_value<"balance", std::int64_t>>;
  static constexpr std::string_view keyspace = "bank";
  static std::string key(const Deposit& deposit) { return deposit.account; }

  std::int64_t on(const Deposit&, quorate::state& state) const {
    auto balance = state.entity().value<std::int64_t>("balance");
    const auto sum = balance.get_or() + 1;
    balance.put(sum);
    return sum;
  }
};

/// Makes three deposits, one after the other.
struct errand {
  static constexpr std::string_view keyspace = "errands";
  static std::string key(const Errand& input) { return input.name; }

  void run(const Errand& input, quorate::flow& flow) const {
    for (const auto* account : {"a", "b", "c"})
      flow.ask<accounts>("accounts", Deposit{input.name + account}).value();
  }
};

quorate::request_options options_for(std::uint64_t request, bool is_traced) {
  if (!is_traced)
    return {};
  auto trace = std::to_string(request + 1);
  trace.insert(0, 32 - trace.size(), '0');
  return {.traceparent = "00-" + trace + "-00f067aa0ba902b7-01"};
}

/// Deposits into the accounts from "0" upwards.
void deposit(quorate::cluster_access& cluster, std::int64_t count, bool is_traced) {
  const auto handle = quorate::with_options(cluster.actor<accounts>("accounts"));
  in_closed_loop(cluster.system(), count, [&](const load_slot& slot) {
    slot.self
        ->request(handle, caf::infinite, Deposit{std::to_string(slot.number)},
                  options_for(static_cast<std::uint64_t>(slot.number), is_traced))
        .then([slot](std::int64_t) { slot.done(); }, slot.fail);
  });
}

/// Starts runs whose keys begin with `prefix`, and waits for the end of each.
void run_errands(quorate::cluster_access& cluster, std::int64_t count, bool is_traced,
                 const std::string& prefix) {
  const auto handle = cluster.workflow<errand>("errand");
  in_closed_loop(cluster.system(), count, [&](const load_slot& slot) {
    const auto name = prefix + std::to_string(slot.number);
    const auto await_end = [&handle, slot, name](bool) {
      slot.self->request(handle, caf::infinite, quorate::await_run{name})
          .then([slot] { slot.done(); }, slot.fail);
    };
    slot.self
        ->request(quorate::with_options(handle), caf::infinite, Errand{name},
                  options_for(static_cast<std::uint64_t>(slot.number), is_traced))
        .then(await_end, slot.fail);
  });
}

/// Prints each cluster's HTTP port and its number of entities, and keeps the clusters until the standard input ends.
void provide_entities(caf::actor_system& system, const std::string& protocol, bool smoke) {
  const std::array<std::int64_t, 2> sizes{smoke ? 1'000 : 1'000'000, 1'000};
  std::array clusters{actor_cluster{system, protocol, {"bank", "errands"}},
                      actor_cluster{system, protocol, {"bank", "errands"}}};
  for (std::size_t side = 0; side < 2; ++side) {
    deposit(clusters.at(side).remote(), sizes.at(side), false);
    std::cout << clusters.at(side).http_port() << ' ' << sizes.at(side) << '\n' << std::flush;
  }
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
}

/// Traced and untraced rounds take turns in one cluster. Prints the median CPU time of a request of each kind.
void measure_traces(caf::actor_system& system, const std::string& protocol, bool smoke,
                    const std::string& collector) {
  actor_cluster nodes{system, protocol, {"bank", "errands"}, "observe { traces = \"" + collector + "\" }"};
  const std::int64_t commands = smoke ? 300 : 20'000;
  const std::int64_t runs = smoke ? 30 : 1'500;
  std::map<std::string, std::vector<double>> cpu_us;
  for (int round = 0; round < (smoke ? 2 : 14); ++round) {
    const auto is_traced = round % 2 == 1;
    const std::string suffix = is_traced ? "_traced" : "";
    cpu_us["command" + suffix].push_back(
        nodes.cpu_us_each(commands, [&] { deposit(nodes.remote(), commands, is_traced); }));
    cpu_us["workflow" + suffix].push_back(nodes.cpu_us_each(
        runs, [&] { run_errands(nodes.remote(), runs, is_traced, std::to_string(round) + "/"); }));
  }
  quorate::bench::print_medians(cpu_us);
}

void measure(caf::actor_system& system, const std::vector<std::string>& arguments) {
  auto words = arguments;
  const auto smoke = std::erase(words, "--smoke") > 0;
  if (words.size() == 2 && words[1] == "entities")
    return provide_entities(system, words[0], smoke);
  if (words.size() == 3 && words[1] == "traces")
    return measure_traces(system, words[0], smoke, words[2]);
  throw std::invalid_argument{"usage: inspection_load [--smoke] PROTOCOL entities | traces COLLECTOR_URL"};
}

std::vector<quorate::replicated_actor> actors() {
  return {quorate::replicate<accounts, Deposit>("accounts"), quorate::make_workflow<errand>("errand")};
}

}  // namespace

int main(int argc, char** argv) {
  return quorate::bench::run_actor_load(argc, argv, actors, measure);
}
