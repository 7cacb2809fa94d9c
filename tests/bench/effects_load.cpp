// SPDX-License-Identifier: BSD-3-Clause
// Measures the timers, messages and events of replicated actors on three durable nodes, and prints the figures as JSON for typed.py.
//
// Usage: effects_load [--smoke] PROTOCOL messages|timers|lateness|busy|wait|workers
//
// The nodes are copies of this program.
#include "quorate/quorate.hpp"
#include "runtime/process.hpp"
#include "runtime/process_start.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/bench/parts/figures.hpp"
#include "tests/bench/parts/subject.hpp"

#include <algorithm>
#include <atomic>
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
/// Sets the timers with the numbers [first, first + count), all due at `due_ms` on the calendar.
struct SetChores {
  std::int64_t first = 0, count = 0, due_ms = 0;
  QUORATE_FIELDS(SetChores, first, count, due_ms)
};
struct Chore {
  QUORATE_FIELDS(Chore)
};
/// Publishes itself `count` times.
struct News {
  std::string topic;
  std::int64_t count = 1;
  QUORATE_FIELDS(News, topic, count)
};
QUORATE_MESSAGES(Visit, CountVisits, SetTimers, Ring, Alarm, SetChores, Chore, News)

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
  using split = quorate::split_rules<quorate::split_by_key<"counts">>;
  static std::string key(const Visit& visit) { return visit.page; }
  static std::string key(const Alarm& alarm) { return alarm.owner; }
  static std::string key(const News& news) { return news.topic; }

  void on(const News& news, quorate::state& state) const {
    for (std::int64_t i = 0; i < news.count; ++i)
      state.publish(news);
  }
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

struct chores {
  using internal = quorate::messages<Chore>;

  void on(const SetChores& set, quorate::state& state) const {
    for (auto number = set.first; number < set.first + set.count; ++number)
      state.schedule(std::to_string(number), std::chrono::sys_time<milliseconds>{milliseconds{set.due_ms}},
                     Chore{});
  }
  /// It sleeps, so that the three nodes do not compete for one machine's cores.
  void on(const Chore&, quorate::state&) const { std::this_thread::sleep_for(10ms); }
};

struct settings {
  bool smoke = false;
  std::string protocol;
};

template <class Value>
// NOLINTNEXTLINE(performance-unnecessary-value-param): a value is moved out of it.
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
  deployment(caf::actor_system& system, const settings& run, std::uint32_t site_shards)
      : nodes({.more_spec = site_shards > 0
                                ? R"(keyspaces = [{ name = "site", machine = "services", shards = )" +
                                      std::to_string(site_shards) + " }]"
                                : "",
               .protocol = run.protocol,
               .program = std::filesystem::read_symlink("/proc/self/exe")}),
        remote(system, {.nodes = nodes.peer(), .cluster = "processes", .handles = {.timeout = 1min}}) {
    if (site_shards > 0)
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

  deployment cluster{system, run, shards};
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

// --- timers --------------------------------------------------------------------------------------

figures measure_timers(caf::actor_system& system, const settings& run) {
  constexpr std::uint64_t day_ms = 86'400'000;
  constexpr std::uint64_t per_command = 500;
  const std::uint64_t many = run.smoke ? 10'000 : 1'000'000;
  const std::array pending{many, many / 100};
  std::array clusters{deployment{system, run, 0}, deployment{system, run, 0}};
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
  const std::uint64_t fired = run.smoke ? 5'000 : 200'000;
  const auto per_round = 10 * per_command;
  for (auto first = many; first < many + fired; first += per_round)
    for (std::size_t side = 0; side < 2; ++side) {
      for (std::uint64_t offset = 0; offset < per_round; offset += per_command)
        set_timers(side, {first + offset, per_command, 10, 10});
      wait_until("the timers", [&] {
        return clusters.at(side).waiting("", &quorate::actor_backlog::timers) == pending.at(side);
      });
    }
  // This includes the compactions that a cluster ran during the other's rounds.
  const auto cpu_us = [&](std::size_t side) {
    return 1e6 * (clusters.at(side).nodes.used().cpu_seconds - before.at(side).cpu_seconds) /
           static_cast<double>(fired);
  };
  return {{"cpu_us_many", cpu_us(0)}, {"cpu_us_few", cpu_us(1)}};
}

/// From the due time until a subscriber in this process has the event of the timer's handler.
figures measure_lateness(caf::actor_system& system, const settings& run) {
  deployment cluster{system, run, shards};
  const caf::scoped_actor collector{system};
  const auto subscriber = system.spawn([to = caf::actor{collector}]() -> caf::behavior {
    return {[to](const Alarm& alarm, const quorate::event_info&) {
              caf::anon_send(
                  to, caf::timespan{system_clock::now().time_since_epoch() - milliseconds{alarm.due_ms}});
            },
            [](const quorate::subscription_ended&) {}};
  });
  require(cluster.remote.subscribe<site, Alarm>("site", subscriber));
  const std::size_t count = run.smoke ? 10 : 500;
  const auto soonest = [&] {
    return std::chrono::floor<milliseconds>(system_clock::now()) + (run.smoke ? 500ms : 3000ms);
  };
  auto due = soonest();
  quorate::prng gaps{1};
  for (std::size_t i = 0; i < count; ++i, due = std::max(soonest(), due + milliseconds{gaps.below(80)}))
    require(cluster.remote.call(cluster.remote.actor<site>("site"),
                                Alarm{std::to_string(i), due.time_since_epoch().count()}));
  std::vector<std::chrono::nanoseconds> delays;
  while (delays.size() < count)
    collector->receive([&](caf::timespan delay) { delays.push_back(delay); },
                       caf::after(1min) >> [] { throw std::runtime_error{"a timer did not fire"}; });
  const auto late = quorate::bench::speed_of(std::move(delays), 1s);
  return {{"p50_ms", quorate::bench::in_ms(late.p50)}, {"p99_ms", quorate::bench::in_ms(late.p99)}};
}

/// The latency of one client's commands, for the first 25 s in which their group works through timers that were all due at once.
figures measure_busy(caf::actor_system& system, const settings& run) {
  constexpr std::int64_t per_command = 100;
  const std::int64_t timers = run.smoke ? 100 : 10'000;
  deployment cluster{system, run, 0};
  const auto handle = cluster.remote.actor<chores>("chores");
  require(cluster.remote.call(handle, SetChores{}));
  const auto due = std::chrono::floor<milliseconds>(system_clock::now()) + (run.smoke ? 200ms : 3000ms);
  for (std::int64_t first = 0; first < timers; first += per_command)
    require(cluster.remote.call(handle, SetChores{first, per_command, due.time_since_epoch().count()}));
  std::this_thread::sleep_until(due);
  std::vector<std::chrono::nanoseconds> delays;
  quorate::prng pauses{1};
  double failed = 0;
  do {
    std::this_thread::sleep_for(milliseconds{pauses.below(30)});
    const auto sent = steady::now();
    const auto result = cluster.remote.call(handle, SetChores{});
    // This client is more patient than the default timeout.
    failed += delays.emplace_back(steady::now() - sent) > 5s || !result ? 1 : 0;
  } while (system_clock::now() < due + 25s && cluster.waiting("", &quorate::actor_backlog::timers) > 0);
  const auto run_timers =
      timers - static_cast<std::int64_t>(cluster.waiting("", &quorate::actor_backlog::timers));
  return {{"p99_ms", quorate::bench::in_ms(quorate::bench::speed_of(std::move(delays), 1s).p99)},
          {"failed", failed},
          {"rate", static_cast<double>(run_timers) /
                       std::chrono::duration<double>{system_clock::now() - due}.count()}};
}

// --- events --------------------------------------------------------------------------------------

/// The nodes' CPU time for a command and the wait for its event, after many events of the same entity and after none.
figures measure_wait(caf::actor_system& system, const settings& run) {
  std::array clusters{deployment{system, run, 1}, deployment{system, run, 1}};
  for (int i = 0; i < (run.smoke ? 1 : 1'000); ++i)
    require(clusters[0].remote.call(clusters[0].remote.actor<site>("site"), News{"topic", 1'000}));
  const int waits = run.smoke ? 5 : 150;
  std::array<std::vector<double>, 2> cpu_us;
  for (int round = 0; round < (run.smoke ? 1 : 9); ++round)
    for (std::size_t side = 0; side < 2; ++side) {
      auto& [nodes, remote] = clusters.at(side);
      const auto before = nodes.used().cpu_seconds;
      for (int i = 0; i < waits; ++i)
        require(
            remote.call_and_wait(remote.actor<site>("site"), News{"topic"}, quorate::wait_for<News>(1min)));
      cpu_us.at(side).push_back(1e6 * (nodes.used().cpu_seconds - before) / waits);
    }
  return {{"measured", median(cpu_us[0])}, {"baseline", median(cpu_us[1])}};
}

/// Events per second with one worker, and after three more have joined it. Each has a thread, and sleeps 10 ms per event.
figures measure_workers(caf::actor_system& system, const settings& run) {
  constexpr std::uint32_t shared_shards = 12;
  deployment cluster{system, run, shared_shards};
  std::set<std::uint32_t> filled;
  for (int topic = 0; filled.size() < shared_shards; ++topic)
    if (filled.insert(quorate::shard_of("site/" + std::to_string(topic), shared_shards)).second)
      require(cluster.remote.call(cluster.remote.actor<site>("site"), News{std::to_string(topic), 1'000}));
  const auto handled = std::make_shared<std::atomic<int>>();
  const auto worker = [handled]() -> caf::behavior {
    return {[handled](const News&, const quorate::event_info&) {
              std::this_thread::sleep_for(10ms);
              ++*handled;
            },
            [](const quorate::subscription_ended&) {}};
  };
  const auto rate_after_adding = [&](int workers) {
    for (int i = 0; i < workers; ++i)
      require(cluster.remote.consume<site, News>("site", "mailer", system.spawn<caf::detached>(worker)));
    std::this_thread::sleep_for(run.smoke ? 100ms : 3000ms);
    const auto begin = steady::now();
    const int before = *handled;
    std::this_thread::sleep_for(run.smoke ? 200ms : 5000ms);
    return (*handled - before) / seconds_since(begin);
  };
  const auto one = rate_after_adding(1);
  const auto four = rate_after_adding(3);
  return {{"measured", four}, {"baseline", one}, {"ratio", four / std::max(one, 1.0)}};
}

figures measure(std::vector<std::string> words) {
  const auto smoke = std::erase(words, "--smoke") > 0;
  const std::map<std::string, figures (*)(caf::actor_system&, const settings&)> parts{
      {"messages", measure_messages}, {"timers", measure_timers}, {"lateness", measure_lateness},
      {"busy", measure_busy},         {"wait", measure_wait},     {"workers", measure_workers}};
  if (words.size() != 2 || !parts.contains(words[1]))
    throw std::invalid_argument{
        "usage: effects_load [--smoke] PROTOCOL messages|timers|lateness|busy|wait|workers"};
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
                                {.actors = {quorate::replicate<site, Visit, CountVisits, Alarm, News>("site"),
                                            quorate::replicate<chores, SetChores>("chores"),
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
