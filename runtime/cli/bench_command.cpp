// SPDX-License-Identifier: BSD-3-Clause
// quorate bench: a closed-loop load generator.
#include "runtime/cli/command.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/cli/requests/keyspace_info.hpp"
#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <cstdio>
#include <thread>

namespace quorate::cli {

namespace {

using std::chrono::steady_clock;

struct bench_client {
  endpoints cluster;
  std::vector<double> latencies_ms = {};  ///< of successful requests
  std::uint64_t failures = 0;
  std::string last_failure = {};

  void run(const common& settings, const std::string& operation, const std::string& prefix,
           const std::string& value, steady_clock::time_point until) {
    for (std::uint64_t i = 0; steady_clock::now() < until; ++i) {
      const auto key = prefix + std::to_string(i % 1'000);
      const auto began = steady_clock::now();
      try {
        auto next = next_request(operation, key, value);
        next.target = settings.scoped(next.target);
        const auto response = cluster.ask(next);
        if (response.status != 200 && error_code_of(response) != "no_such_key")
          throw refused{response};
        latencies_ms.push_back(
            std::chrono::duration<double, std::milli>(steady_clock::now() - began).count());
      } catch (const std::exception& e) {
        ++failures;
        last_failure = e.what();
      }
    }
  }

  static request next_request(const std::string& operation, const std::string& key,
                              const std::string& value) {
    if (operation == "append")
      return {"POST", "/append_log", R"({"key":")" + key + R"(","value":")" + value + "\"}"};
    return operation == "put" ? request{"PUT", kv(key), value} : request{"GET", kv(key)};
  }
};

/// Returns the start of all keys. With --shard, it has a tag that belongs to that shard.
std::string bench_prefix(const common& settings) {
  if (settings.shard.empty())
    return "bench/";
  auto cluster = settings.cluster();
  const auto shards_of = [&](const std::string& key) {
    const request get{"GET", keyspace_path(settings.keyspace) + parameters({{"key", key}})};
    return parse_keyspace(parse_object(ask(cluster, get).body)).shards;
  };
  const auto wanted = std::stoul(settings.shard);
  if (const auto count = shards_of("").size(); wanted >= count)
    throw std::runtime_error{"the keyspace " + settings.keyspace + " has " + count_text(count, "shard") +
                             ", numbered from 0"};
  for (std::uint64_t tag = 0;; ++tag)
    if (auto prefix = "bench/{" + std::to_string(tag) + "}/"; shards_of(prefix).at(0).shard == wanted)
      return prefix;
}

int run_bench(const invocation& args) {
  const auto settings = args.settings();
  const auto prefix = bench_prefix(settings);
  const auto operation = args.text("operation");
  const std::string value(args.number("--bytes"), 'x');
  std::vector<bench_client> clients;
  clients.reserve(args.number("--clients"));
  while (clients.size() < args.number("--clients"))
    clients.push_back({settings.cluster()});
  const auto until = steady_clock::now() + std::chrono::seconds{args.number("--seconds")};
  {
    std::vector<std::jthread> threads;
    threads.reserve(clients.size());
    for (std::size_t n = 0; n < clients.size(); ++n)
      threads.emplace_back(
          [&, n] { clients[n].run(settings, operation, prefix + std::to_string(n) + "/", value, until); });
    for (progress_line progress; steady_clock::now() < until;
         std::this_thread::sleep_for(std::chrono::milliseconds{50}))
      progress.show(std::to_string((until - steady_clock::now()) / std::chrono::seconds{1} + 1) + " s left");
  }
  std::vector<double> all;
  std::uint64_t failures = 0;
  for (const auto& client : clients) {
    all.insert(all.end(), client.latencies_ms.begin(), client.latencies_ms.end());
    if (failures == 0 && client.failures > 0)
      print_note("requests failed: " + client.last_failure);
    failures += client.failures;
  }
  std::ranges::sort(all);
  const auto quantile = [&](double share) {
    return all.empty() ? 0.0 : all[static_cast<std::size_t>(share * static_cast<double>(all.size() - 1))];
  };
  const auto rate = static_cast<double>(all.size()) / static_cast<double>(args.number("--seconds"));
  if (args.as_json())
    print_object({{"operation", operation},
                  {"clients", clients.size()},
                  {"seconds", args.number("--seconds")},
                  {"operations_per_second", rate},
                  {"p50_ms", quantile(0.5)},
                  {"p99_ms", quantile(0.99)},
                  {"longest_ms", quantile(1)},
                  {"failed", failures}});
  else
    std::printf("%s, %zu clients: %.0f requests/s; p50 %.2f ms, p99 %.2f ms, max %.2f ms; %s failed\n",
                operation.c_str(), clients.size(), rate, quantile(0.5), quantile(0.99), quantile(1),
                std::to_string(failures).c_str());
  return all.empty() ? failed : done;
}

}  // namespace

void add_bench_command(command& root) {
  root.add_data(
      "bench", "Measure throughput and latency", "quorate bench put --clients=64 --seconds=10",
      {text_value("operation", "Operation").one_of("put get append").by_default("put"),
       number_value("--clients", "Run this many concurrent clients").by_default("16").between(1, 1'024),
       number_value("--seconds", "Run for this many seconds").by_default("5").between(1, 3'600),
       number_value("--bytes", "Set the value size in bytes").by_default("100").between(0, 1'000'000)},
      run_bench);
}

}  // namespace quorate::cli
