// SPDX-License-Identifier: BSD-3-Clause
// Measures the timers and messages of replicated actors on three durable nodes, and prints the figures as JSON for typed.py.
//
// Usage: effects_load [--smoke] PROTOCOL messages|timers|lateness
//        effects_load [--smoke] PROTOCOL plain THIS_ACTOR_NODE OTHER_ACTOR_NODE
//
// The nodes are copies of this program, except for `plain`, which compares two builds of tests/scenarios/actor_node.
#include "quorate/quorate.hpp"
#include "runtime/client/client.hpp"
#include "runtime/process.hpp"
#include "runtime/process_start.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/bench/parts/figures.hpp"
#include "tests/bench/parts/subject.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <iostream>
#include <thread>

/// Counts a visit of `page`, and sends another Visit to `next` unless that is empty.
struct Visit {
  std::string page;
  std::string next = {};
  QUORATE_FIELDS(Visit, page, next)
};
struct CountVisits {
  QUORATE_FIELDS(CountVisits)
};
/// Sets the timers with the numbers [first, first + count), due at random within `spread_ms` after `delay_ms`.
struct SetTimers {
  std::uint64_t first = 0, count = 0, delay_ms = 0, spread_ms = 0;
  QUORATE_FIELDS(SetTimers, first, count, delay_ms, spread_ms)
};
struct Ring {
  QUORATE_FIELDS(Ring)
};
/// Publishes itself at `due_ms` on the calendar.
struct Alarm {
  std::string owner;
  std::int64_t due_ms = 0;
  QUORATE_FIELDS(Alarm, owner, due_ms)
};
QUORATE_MESSAGES(Visit, CountVisits, SetTimers, Ring, Alarm)

namespace {

using namespace std::chrono_literals;
using quorate::bench::median;
using quorate::bench::steady;
using quorate::bench::usage;
using std::chrono::milliseconds;
using std::chrono::system_clock;
using figures = std::map<std::string, double>;

constexpr int outstanding = 256;
constexpr std::uint32_t shards = 4;
constexpr std::uint64_t pages = 1000;

struct site {
  static constexpr std::string_view keyspace = "site";
  static std::string key(const Visit& visit) { return visit.page; }
  static std::string key(const Alarm& alarm) { return alarm.owner; }

  std::int64_t on(const Visit& visit, quorate::state& state) const {
    auto counts = state.map<std::string, std::int64_t>("counts");
    const auto total = counts.get_or(visit.page, 0) + 1;
    counts.put(visit.page, total);
    if (!visit.next.empty())
      state.send<site>("site", Visit{visit.next});
    return total;
  }
  [[nodiscard]] std::int64_t on(const CountVisits&, const quorate::state& state) const {
    std::int64_t sum = 0;
    for (const auto& [page, count] : state.map<std::string, std::int64_t>("counts").scan())
      sum += count;
    return sum;
  }
  void on(const Alarm& alarm, quorate::state& state) const {
    const std::chrono::sys_time<milliseconds> due{milliseconds{alarm.due_ms}};
    if (state.now() < due)
      state.schedule("alarm", due, alarm);
    else
      state.publish(alarm);
  }
};

struct bell {
  using internal = quorate::messages<Ring>;

  void on(const SetTimers& set, quorate::state& state) const {
    // Scattered names, so that new timers lie between the pending ones.
    for (auto number = set.first; number < set.first + set.count; ++number)
      state.schedule(std::to_string(quorate::prng{number}.next()),
                     milliseconds{set.delay_ms + state.random().below(set.spread_ms)}, Ring{});
  }
  void on(const Ring&, quorate::state& state) const {
    auto rings = state.value<std::int64_t>("rings");
    rings.put(rings.get_or() + 1);
  }
};

struct settings {
  bool smoke = false;
  std::string protocol;
};

template <class Value>
Value require(caf::expected<Value> result) {
  if (!result)
    throw std::runtime_error{quorate::error_message(result.error())};
  if constexpr (!std::is_void_v<Value>)
    return std::move(*result);
}

void wait_until(const std::string& goal, const std::function<bool()>& reached) {
  for (const auto deadline = steady::now() + 2min; !reached(); std::this_thread::sleep_for(5ms))
    if (steady::now() > deadline)
      throw std::runtime_error{"timed out waiting for " + goal};
}

double seconds_since(steady::time_point begin) {
  return std::chrono::duration<double>{steady::now() - begin}.count();
}

/// Three running nodes.
class running_nodes {
public:
  explicit running_nodes(quorate::testing::cluster_plan plan) : nodes_(std::move(plan)) {
    if (!nodes_.start())
      throw std::runtime_error{nodes_.report()};
  }

  [[nodiscard]] std::string peer() const { return "127.0.0.1:" + std::to_string(nodes_.peer_port(1)); }
  /// The CPU time of all nodes, and the memory of the largest.
  [[nodiscard]] usage used() const {
    usage all;
    for (std::size_t node = 1; node <= nodes_.size(); ++node) {
      const auto one = quorate::bench::usage_of(nodes_.id(node));
      all = {all.cpu_seconds + one.cpu_seconds, std::max(all.rss_mib, one.rss_mib)};
    }
    return all;
  }

private:
  quorate::testing::process_cluster nodes_;
};

/// Nodes of this program and a client.
struct deployment {
  deployment(caf::actor_system& system, const settings& run, bool has_keyspace)
      : nodes({.more_spec = has_keyspace
                                ? R"(keyspaces = [{ name = "site", machine = "services", shards = )" +
                                      std::to_string(shards) + " }]"
                                : "",
               .protocol = run.protocol,
               .program = std::filesystem::read_symlink("/proc/self/exe")}),
        remote(system, {.nodes = nodes.peer(), .cluster = "processes", .handles = {.timeout = 1min}}) {
    if (has_keyspace)
      wait_until("the keyspace", [&] { return bool{remote.backlog("site")}; });
  }

  [[nodiscard]] std::uint64_t waiting(const std::string& keyspace,
                                      std::uint64_t quorate::actor_backlog::*kind) {
    std::uint64_t sum = 0;
    for (const auto& group : require(remote.backlog(keyspace)))
      sum += group.*kind;
    return sum;
  }

  running_nodes nodes;
  quorate::remote_cluster remote;
};

// --- messages ------------------------------------------------------------------------------------

/// Keeps 256 of these visits outstanding for `length`, and returns how many were executed.
std::int64_t visit_for(quorate::cluster_access& cluster, const std::vector<Visit>& visits,
                       milliseconds length) {
  const auto handle = cluster.actor<site>("site");
  const auto end = steady::now() + length;
  std::int64_t sent = 0;
  caf::error failure;
  std::function<void(caf::event_based_actor*)> send_next = [&](caf::event_based_actor* self) {
    if (steady::now() < end)
      self->request(handle, caf::infinite, visits[static_cast<std::size_t>(sent++) % visits.size()])
          .then([&send_next, self](std::int64_t) { send_next(self); },
                [&](const caf::error& error) { failure = error; });
  };
  const caf::scoped_actor waiter{cluster.system()};
  waiter->wait_for(cluster.system().spawn([&](caf::event_based_actor* self) {
    for (int i = 0; i < outstanding; ++i)
      send_next(self);
  }));
  if (failure)
    throw std::runtime_error{quorate::error_message(failure)};
  return sent;
}

figures measure_messages(caf::actor_system& system, const settings& run) {
  const auto name = [](std::uint64_t page) { return "page " + std::to_string(page % pages); };
  const auto shard = [&](std::uint64_t page) { return quorate::shard_of("site/" + name(page), shards); };
  std::vector<Visit> plain;
  std::vector<Visit> sending;
  for (std::uint64_t page = 0; page < pages; ++page) {
    auto next = page + 1;
    while (shard(next) == shard(page))
      ++next;
    plain.push_back({name(page)});
    sending.push_back({name(page), name(next)});
  }

  deployment cluster{system, run, true};
  std::int64_t expected = 0;
  // A round ends when the last message has been executed and acknowledged.
  const auto rate_of = [&](const std::vector<Visit>& visits, int visits_per_command) {
    const auto begin = steady::now();
    const auto commands = visit_for(cluster.remote, visits, run.smoke ? 200ms : 1000ms);
    wait_until("the messages",
               [&] { return cluster.waiting("site", &quorate::actor_backlog::messages) == 0; });
    expected += commands * visits_per_command;
    return static_cast<double>(commands) / seconds_since(begin);
  };
  std::vector<double> plain_rates;
  std::vector<double> sending_rates;
  std::vector<double> ratios;
  for (int round = 0; round < (run.smoke ? 1 : 21); ++round) {
    plain_rates.push_back(rate_of(plain, 1));
    sending_rates.push_back(rate_of(sending, 2));
    ratios.push_back(sending_rates.back() / plain_rates.back());
  }
  for (const auto count : require(cluster.remote.ask_every_shard<site>("site", CountVisits{})))
    expected -= count;
  if (expected != 0)
    throw std::runtime_error{"the counted visits differ from the sent ones by " + std::to_string(expected)};
  return {{"measured", median(sending_rates)}, {"baseline", median(plain_rates)}, {"ratio", median(ratios)}};
}

// --- a handler without effects -------------------------------------------------------------------

/// Keeps 256 deposits outstanding for `length`, and returns their number per second.
double deposit_for(quorate::client& client, milliseconds length) {
  const auto begin = steady::now();
  std::atomic<std::uint64_t> sent = 0;
  std::atomic<bool> failed = false;
  std::atomic<int> open = outstanding;
  // The last response may still be setting it when this function returns.
  const auto done = std::make_shared<std::promise<void>>();
  std::function<void()> send_next = [&] {
    const auto account = std::to_string(sent++ % pages);
    // The Protobuf encoding of a bank.Deposit of 1.
    const auto deposit = std::string{'\x0a', static_cast<char>(account.size())} + account + "\x10\x01";
    auto request = quorate::make_actor_request({"bank", "bank.Deposit", account, deposit}, false);
    client.submit(std::move(request.key), std::move(request.body),
                  [&](const quorate::client::answer& answer) {
                    if (answer.code != quorate::errc::ok)
                      failed = true;
                    if (!failed && steady::now() < begin + length)
                      send_next();
                    else if (--open == 0)
                      std::shared_ptr {
                        done
                        } -> set_value();
                  });
  };
  auto finished = done->get_future();
  for (int i = 0; i < outstanding; ++i)
    send_next();
  finished.wait();
  if (failed)
    throw std::runtime_error{"a deposit failed"};
  return static_cast<double>(sent) / seconds_since(begin);
}

figures measure_plain(const settings& run, const std::array<std::string, 2>& programs) {
  std::array<std::vector<double>, 2> rates;
  std::vector<double> ratios;
  // Several pairs of clusters, because two clusters of one program also differ a little.
  for (int pair = 0; pair < (run.smoke ? 1 : 4); ++pair) {
    const running_nodes ours{{.protocol = run.protocol, .program = programs[0]}};
    const running_nodes theirs{{.protocol = run.protocol, .program = programs[1]}};
    std::array clients{quorate::client{quorate::client_options::to("processes", ours.peer())},
                       quorate::client{quorate::client_options::to("processes", theirs.peer())}};
    for (auto& client : clients)
      deposit_for(client, 200ms);
    for (std::size_t round = 0; round < (run.smoke ? 1 : 16); ++round) {
      for (const auto side : {round % 2, 1 - round % 2})
        rates.at(side).push_back(deposit_for(clients.at(side), run.smoke ? 200ms : 500ms));
      ratios.push_back(rates[0].back() / rates[1].back());
    }
  }
  return {{"measured", median(rates[0])}, {"baseline", median(rates[1])}, {"ratio", median(ratios)}};
}

// --- timers --------------------------------------------------------------------------------------

figures measure_timers(caf::actor_system& system, const settings& run) {
  constexpr std::uint64_t day_ms = 86'400'000;
  constexpr std::uint64_t per_command = 500;
  const std::uint64_t many = run.smoke ? 10'000 : 1'000'000;
  const std::array pending{many, many / 100};
  std::array clusters{deployment{system, run, false}, deployment{system, run, false}};
  const auto set_timers = [&](std::size_t side, const SetTimers& timers) {
    auto& remote = clusters.at(side).remote;
    require(remote.call(remote.actor<bell>("bell"), timers));
  };
  // The smaller set is replaced a hundred times, so both clusters have written as much, and their write buffers are as full.
  for (std::size_t side = 0; side < 2; ++side) {
    const auto count = std::min(per_command, pending.at(side));
    for (std::uint64_t first = 0; first < many; first += count)
      set_timers(side, {first % pending.at(side), count, day_ms, day_ms});
  }

  const std::array before{clusters[0].nodes.used(), clusters[1].nodes.used()};
  std::array<std::vector<double>, 2> memory;
  const std::uint64_t fired = run.smoke ? 5'000 : 200'000;
  const auto per_round = 10 * per_command;
  for (auto first = many; first < many + fired; first += per_round)
    for (std::size_t side = 0; side < 2; ++side) {
      for (std::uint64_t offset = 0; offset < per_round; offset += per_command)
        set_timers(side, {first + offset, per_command, 10, 10});
      wait_until("the timers", [&] {
        return clusters.at(side).waiting("", &quorate::actor_backlog::timers) == pending.at(side);
      });
      memory.at(side).push_back(clusters.at(side).nodes.used().rss_mib);
    }
  // This includes the compactions that a cluster ran during the other's rounds.
  const auto cpu_us = [&](std::size_t side) {
    return 1e6 * (clusters.at(side).nodes.used().cpu_seconds - before.at(side).cpu_seconds) /
           static_cast<double>(fired);
  };
  return {{"cpu_us_many", cpu_us(0)},
          {"cpu_us_few", cpu_us(1)},
          {"mib_many", median(memory[0])},
          {"mib_few", median(memory[1])}};
}

/// From the due time until a subscriber in this process has the event of the timer's handler.
figures measure_lateness(caf::actor_system& system, const settings& run) {
  deployment cluster{system, run, true};
  const caf::scoped_actor subscriber{system};
  require(cluster.remote.subscribe<site, Alarm>("site", caf::actor{subscriber}));
  const std::size_t count = run.smoke ? 10 : 500;
  auto due = std::chrono::floor<milliseconds>(system_clock::now()) + (run.smoke ? 500ms : 3000ms);
  quorate::prng gaps{1};
  for (std::size_t i = 0; i < count; ++i, due += milliseconds{gaps.below(100)})
    require(cluster.remote.call(cluster.remote.actor<site>("site"),
                                Alarm{std::to_string(i), due.time_since_epoch().count()}));
  std::vector<std::chrono::nanoseconds> delays;
  for (std::size_t i = 0; i < count; ++i)
    subscriber->receive(
        [&](const Alarm& alarm, const quorate::event_info&) {
          delays.emplace_back(system_clock::now().time_since_epoch() - milliseconds{alarm.due_ms});
        },
        caf::after(1min) >> [] {});
  if (delays.size() < count)
    throw std::runtime_error{"a timer did not fire"};
  const auto late = quorate::bench::speed_of(std::move(delays), 1s);
  return {{"p50_ms", quorate::bench::in_ms(late.p50)}, {"p99_ms", quorate::bench::in_ms(late.p99)}};
}

figures measure(std::vector<std::string> words) {
  const auto smoke = std::erase(words, "--smoke") > 0;
  if (words.size() == 4 && words[1] == "plain")
    return measure_plain({smoke, words[0]}, {words[2], words[3]});
  const std::map<std::string, figures (*)(caf::actor_system&, const settings&)> parts{
      {"messages", measure_messages}, {"timers", measure_timers}, {"lateness", measure_lateness}};
  if (words.size() != 2 || !parts.contains(words[1]))
    throw std::invalid_argument{
        "usage: effects_load [--smoke] PROTOCOL messages|timers|lateness|plain PROGRAM PROGRAM"};
  caf::actor_system_config config;
  config.set("caf.scheduler.policy", "sharing");
  config.set("caf.scheduler.max-threads", 1);
  caf::actor_system system{config};
  return parts.at(words[1])(system, {smoke, words[0]});
}

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  if (std::ranges::any_of(arguments, [](const auto& word) { return word.starts_with("--config-file"); })) {
    quorate::begin_process();
    return quorate::run_process(argc, argv,
                                {.actors = {quorate::replicate<site, Visit, CountVisits, Alarm>("site"),
                                            quorate::replicate<bell, SetTimers>("bell")}});
  }
  auto separator = '{';
  for (const auto& [name, value] : measure(arguments))
    std::cout << std::exchange(separator, ',') << '"' << name << "\":" << value;
  std::cout << "}\n";
  return 0;
} catch (const std::exception& e) {
  std::cerr << "effects_load: " << e.what() << "\n";
  return 1;
}
