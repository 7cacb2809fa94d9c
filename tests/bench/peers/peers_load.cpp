// SPDX-License-Identifier: BSD-3-Clause
// peers_load: one closed loop for Quorate and its peers. It writes, reads everything back, and prints JSON.
//
//   --api=NAME       etcd, zookeeper, nats, quorate-keys, quorate-actor, quorate-workflow, quorate-tasks,
//                    restate-actor, restate-workflow or restate-tasks
//   --ports=N,...    on 127.0.0.1
//   --clients=N      requests in flight (default 1). Each client has its own share of the keys.
//   --keys=N         keys, accounts or customers (default 100,000)
//   --prefix=TEXT    of their names; deposits and workflows need a new one for each run
//   --bytes=N        of a put's value (default 100)
//   --seed=N         of keys and values; with another seed, a value of an earlier run cannot pass for a new one
//   --seconds=N      write to random keys for this long (default 6). ZooKeeper's keys must exist.
//   --writes=N       instead, write N times to the keys in turn, of which the first pass creates them
//   --lose=N         count the Nth write as acknowledged without sending it, to test the read-back
//
// The exit status is 3 if the data differs from the acknowledged writes, and 1 if a request fails.

#include "tests/bench/parts/words.hpp"
#include "tests/bench/peers/ledger.hpp"

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <map>
#include <stdexcept>

namespace {

using namespace quorate::bench;

constexpr std::size_t readers = 256;
constexpr std::chrono::seconds response_timeout{60};

struct api_description {
  work_kind kind;
  std::function<std::unique_ptr<system_client>(const client_options&)> connect;
};

api_description describe_api(const std::string& name) {
  const auto over_http = [](http_api api) {
    return [api](const client_options& options) { return make_http_client(options, api); };
  };
  const std::map<std::string, api_description> apis{
      {"etcd", {work_kind::put, make_etcd_client}},
      {"zookeeper", {work_kind::put, make_zookeeper_client}},
      {"nats", {work_kind::put, make_nats_client}},
      {"quorate-keys", {work_kind::put, over_http(http_api::quorate_keys)}},
      {"quorate-actor", {work_kind::deposit, over_http(http_api::quorate_actor)}},
      {"quorate-workflow", {work_kind::workflow, over_http(http_api::quorate_workflow)}},
      {"quorate-tasks", {work_kind::tasks, over_http(http_api::quorate_tasks)}},
      {"restate-tasks", {work_kind::tasks, over_http(http_api::restate_tasks)}},
      {"restate-actor", {work_kind::deposit, over_http(http_api::restate_actor)}},
      {"restate-workflow", {work_kind::workflow, over_http(http_api::restate_workflow)}}};
  if (!apis.contains(name))
    throw std::runtime_error{"the API '" + name + "' is unknown; see the top of peers_load.cpp"};
  return apis.at(name);
}

struct run_options {
  api_description api;
  std::vector<std::uint16_t> ports;
  std::size_t clients = 0;
  std::size_t keys = 0;
  std::uint64_t seed = 0;
  std::chrono::seconds length{};
  std::size_t writes = 0;
  std::size_t lose = 0;
};

/// Runs `slots` clients until `send_next` has returned false for each, and returns the time to the last response.
nanoseconds run_closed_loop(const run_options& options, std::size_t slots,
                            const std::function<bool(system_client&, std::size_t slot)>& send_next,
                            const std::function<void(std::size_t slot, std::string_view)>& on_response) {
  std::unique_ptr<system_client> client;
  std::size_t active = slots;
  steady::time_point last_response;
  const auto advance = [&](std::size_t slot) { active -= send_next(*client, slot) ? 0 : 1; };
  client = options.api.connect({options.ports, slots, [&](std::size_t slot, std::string_view response) {
                                  last_response = steady::now();
                                  on_response(slot, response);
                                  advance(slot);
                                }});
  const auto start = steady::now();
  last_response = start;
  for (std::size_t slot = 0; slot < slots; ++slot)
    advance(slot);
  while (active > 0) {
    client->poll();
    if (steady::now() - last_response > response_timeout)
      throw std::runtime_error{std::to_string(active) + " requests got no response"};
  }
  return last_response - start;
}

speed write_all(const run_options& options, ledger& written) {
  // Its sequence must differ from that of the values.
  std::mt19937_64 random{~options.seed};
  std::vector<std::size_t> turns(options.clients);
  std::vector<steady::time_point> sent_at(options.clients);
  std::vector<nanoseconds> latencies;
  std::size_t count = 0;
  steady::time_point end;
  const auto in_turn = options.writes > 0;
  const auto send_next = [&](system_client& client, std::size_t slot) {
    const auto own_keys = (options.keys - slot + options.clients - 1) / options.clients;
    sent_at[slot] = steady::now();
    if (count == 0)
      end = sent_at[slot] + options.length;
    while (in_turn ? slot + turns[slot] * options.clients < options.writes : sent_at[slot] < end) {
      const auto turn = turns[slot]++;
      auto request = written.write_to(slot + (in_turn ? turn : random()) % own_keys * options.clients);
      request.creates = in_turn && turn < own_keys;
      if (++count != options.lose) {
        client.write(slot, request);
        return true;
      }
    }
    return false;
  };
  const auto length = run_closed_loop(options, options.clients, send_next, [&](std::size_t slot, auto) {
    latencies.push_back(steady::now() - sent_at[slot]);
  });
  return speed_of(std::move(latencies), length);
}

/// Returns the keys that hold something else.
std::vector<std::string> read_back(const run_options& options, const std::vector<expected_entry>& entries) {
  std::vector<const expected_entry*> reading(std::min(readers, entries.size()));
  std::vector<std::string> wrong;
  auto next = entries.begin();
  const auto send_next = [&](system_client& client, std::size_t slot) {
    if (next == entries.end())
      return false;
    reading[slot] = &*next++;
    client.read(slot, reading[slot]->key);
    return true;
  };
  run_closed_loop(options, reading.size(), send_next, [&](std::size_t slot, std::string_view value) {
    if (value != reading[slot]->value)
      wrong.push_back(reading[slot]->key);
  });
  return wrong;
}

run_options read_run_options(command_words& given) {
  run_options options{.api = describe_api(given.word("--api", "")),
                      .ports = {},
                      .clients = given.number("--clients", 1),
                      .keys = given.number("--keys", 100'000),
                      .seed = given.number("--seed", 1),
                      .length = std::chrono::seconds{given.number("--seconds", 6)},
                      .writes = given.number("--writes", 0),
                      .lose = given.number("--lose", 0)};
  const auto ports = given.numbers("--ports", {});
  if (ports.empty() || std::ranges::max(ports) > 65'535)
    throw std::runtime_error{"--ports needs port numbers, separated by commas"};
  for (const auto port : ports)
    options.ports.push_back(static_cast<std::uint16_t>(port));
  if (options.keys < options.clients)
    throw std::runtime_error{"each client needs a key of its own; raise --keys"};
  return options;
}

}  // namespace

int main(int argc, char** argv) try {
  command_words given{"peers_load", argc, argv};
  const auto options = read_run_options(given);
  ledger written{options.api.kind, given.word("--prefix", "k"), options.keys, given.number("--bytes", 100),
                 options.seed};
  if (!given.understood())
    return 2;
  const auto cpu_before = std::clock();
  const auto result = write_all(options, written);
  const auto cpu_seconds = static_cast<double>(std::clock() - cpu_before) / CLOCKS_PER_SEC;
  const auto entries = written.expected();
  if (const auto wrong = read_back(options, entries); !wrong.empty()) {
    std::fprintf(stderr, "peers_load: %zu of %zu keys differ from their acknowledged writes, such as %s\n",
                 wrong.size(), entries.size(), wrong.front().c_str());
    return 3;
  }
  std::printf(R"({"operations":%ju,"per_second":%.1f,"p50_ms":%.3f,"p99_ms":%.3f,"keys_read_back":%zu,)"
              R"("client_cpu_seconds":%.3f})"
              "\n",
              std::uintmax_t{result.count}, result.per_second, in_ms(result.p50), in_ms(result.p99),
              entries.size(), cpu_seconds);
  return 0;
} catch (const std::exception& e) {
  std::fprintf(stderr, "peers_load: %s\n", e.what());
  return 1;
}
