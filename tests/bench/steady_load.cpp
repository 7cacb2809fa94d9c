// SPDX-License-Identifier: BSD-3-Clause
// steady_load: whether a cluster of three keeps its pace: the tail of latency, life after freezes, local reads.
//
//   steady_load --system=mencius --parts=tail,freezes,reads --outstanding=24 --tail-seconds=60 --pairs=10 --output=DIR [--smoke]
//
// tail: commands come by the clock, at half the rate that `outstanding` of them reach. freezes: one of two clusters with the same
// load has 24 short freezes; then both are measured in turns. reads: 64 connections to one node. Writes steady.md.

#include "tests/bench/parts/closed_loop.hpp"
#include "tests/bench/parts/floor.hpp"
#include "tests/bench/parts/picture.hpp"
#include "tests/bench/parts/quorate_subject.hpp"
#include "tests/bench/parts/scratch.hpp"
#include "tests/bench/parts/words.hpp"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <stdexcept>

namespace {

using namespace quorate::bench;
using std::chrono::milliseconds;
using rows = std::vector<std::vector<std::string>>;

constexpr std::size_t value_bytes = 100;
constexpr std::size_t writers = 24;
constexpr std::size_t readers = 64;

struct plan {
  std::string system;
  std::size_t outstanding = writers;
  std::size_t freezes = 24;
  std::size_t pairs = 10;
  milliseconds tail{60'000};
  milliseconds sample{1'000};  ///< one measurement of throughput
};

void start(subject& cluster) {
  if (!cluster.start())
    throw std::runtime_error{"the cluster failed to start\n" + cluster.report()};
}

double rate_of(const load_plan& load, milliseconds length) {
  const auto seen = run_load(load, length);
  if (!seen.errors.empty())
    throw std::runtime_error{"requests fail with status " + std::to_string(seen.errors.begin()->first)};
  return seen.between(seen.start + length / 10, seen.end).per_second;
}

// --- the tail ------------------------------------------------------------------------------------

/// An open loop. Latency counts from when a command was due, so that a stall shows in all that it has delayed.
speed paced(quorate::client& client, double per_second, milliseconds length) {
  const auto value = quorate::to_service(quorate::append_log_service, std::string(value_bytes, 'x'));
  std::vector<nanoseconds> took(static_cast<std::size_t>(per_second * in_ms(length) / 1'000));
  std::atomic<std::size_t> answered = 0;
  std::atomic<std::size_t> failed = 0;
  auto due = steady::now();
  const auto ticks = static_cast<std::size_t>(length.count());
  for (std::size_t tick = 1, next = 0; tick <= ticks; ++tick) {
    std::this_thread::sleep_until(due += milliseconds{1});
    for (; next < took.size() * tick / ticks; ++next)
      client.submit("load", value, [&, next, due](const quorate::client::answer& a) {
        took[next] = steady::now() - due;
        failed += a.code == quorate::errc::ok ? 0 : 1;
        ++answered;
      });
  }
  // Each has a deadline.
  while (answered < took.size())
    std::this_thread::sleep_for(milliseconds{1});
  if (failed > 0)
    throw std::runtime_error{std::to_string(failed) + " commands have failed at half load"};
  return speed_of(std::move(took), length);
}

std::string tail(const plan& p) {
  const scratch own;
  const auto floor =
      measure_floor({.outstanding = {p.outstanding}, .length = p.tail / 4, .directory = own.path()});
  if (floor.empty())
    throw std::runtime_error{"the baseline could not be measured"};
  quorate_subject cluster{{.system = p.system}};
  start(cluster);
  quorate::client client{
      {.cluster = "processes", .nodes = {{"127.0.0.1", cluster.cluster().peer_port(1)}}, .limits = {}}};
  client.check();
  closed_loop loop{client, value_bytes};
  const auto from = steady::now();
  loop.start(p.outstanding);
  std::this_thread::sleep_for(3 * p.sample);
  loop.stop();
  const auto full = loop.between(from, steady::now());
  rows out{{"load", "commands/s", "p50 ms", "p99 ms", "p99.9 ms", "max ms", "p99.9 / p50"}};
  const auto add = [&](const char* name, const speed& s) {
    out.push_back({name, number(s.per_second), number(in_ms(s.p50), 2), number(in_ms(s.p99), 2),
                   number(in_ms(s.p999), 2), number(in_ms(s.max), 1),
                   number(in_ms(s.p999) / in_ms(s.p50), 1)});
  };
  add("full, closed loop", full);
  add("half, open loop", paced(client, full.per_second / 2, p.tail));
  add("baseline, closed loop", floor.front());
  return "Latency through the C++ client; full load is " + std::to_string(p.outstanding) +
         " outstanding.\n\n" + table(out);
}

// --- after freezes -------------------------------------------------------------------------------

void age(subject& cluster, const plan& p, bool with_freezes) {
  const http_load load{cluster.load(writers, value_bytes)};
  for (std::size_t i = 0; i < p.freezes; ++i) {
    const auto victim = i % cluster.size() + 1;
    if (with_freezes)
      cluster.signal(victim, SIGSTOP);
    std::this_thread::sleep_for(p.sample / 5);
    cluster.signal(victim, SIGCONT);
    std::this_thread::sleep_for(p.sample / 2);
  }
}

/// A cluster is also older after its freezes than before them: a twin without any, and a new one, tell the two apart.
std::string freezes(const plan& p) {
  quorate_subject frozen{{.system = p.system}};
  quorate_subject twin{{.system = p.system}};
  for (auto* cluster : {&twin, &frozen}) {
    start(*cluster);
    age(*cluster, p, cluster == &frozen);
  }
  std::vector<double> by_freezes;
  std::vector<double> by_age;
  for (std::size_t pair = 0; pair < p.pairs; ++pair) {
    quorate_subject fresh{{.system = p.system}};
    start(fresh);
    std::vector<subject*> order{&frozen, &twin, &fresh};
    if (pair % 2 == 1)
      std::ranges::reverse(order);
    std::map<subject*, double> rate;
    for (auto* cluster : order)
      rate[cluster] = rate_of(cluster->load(writers, value_bytes), p.sample);
    by_freezes.push_back(rate[&frozen] / rate[&twin]);
    by_age.push_back(rate[&twin] / rate[&fresh]);
  }
  rows out{{"writes/s", "median", "lowest", "highest"}};
  for (const auto& [name, ratios] : {std::pair{"after freezes vs control cluster", by_freezes},
                                     std::pair{"control cluster vs new cluster", by_age}})
    out.push_back({name, number(median(ratios), 2), number(std::ranges::min(ratios), 2),
                   number(std::ranges::max(ratios), 2)});
  return std::to_string(p.freezes) + " short freezes, then " + std::to_string(p.pairs) +
         " alternating pairs of runs.\n\n" + table(out);
}

// --- local reads ---------------------------------------------------------------------------------

std::string reads(const plan& p) {
  quorate_subject cluster{{.system = p.system}};
  start(cluster);
  auto load = cluster.load(readers, value_bytes, 1);
  rate_of(load, p.sample);  // something to read
  load.question = [](std::size_t, std::uint64_t) {
    return http_request("PUT", "/kv/a", std::string(value_bytes, 'x'));
  };
  rate_of(load, p.sample / 10);
  // The last one reads nothing: it is the limit of the sockets and of the load generator.
  const std::vector<std::string> targets{"/log?from=0&limit=1&consistency=local", "/kv/a?consistency=local",
                                         "/livez"};
  std::map<std::string, std::vector<double>> rates;
  for (std::size_t round = 0; round < (p.pairs + 1) / 2; ++round)
    for (const auto& target : targets) {
      load.question = [request = http_request("GET", target)](std::size_t, std::uint64_t) { return request; };
      rates[target].push_back(rate_of(load, p.sample));
    }
  rows out{{"GET", "responses/s", "vs /livez"}};
  for (const auto& target : targets)
    out.push_back({target, number(median(rates[target])),
                   number(median(rates[target]) / median(rates[targets.back()]), 2)});
  return std::to_string(readers) + " connections to one node.\n\n" + table(out);
}

}  // namespace

int main(int argc, char** argv) {
  command_words given{"steady_load", argc, argv};
  plan p;
  if (given.flag("--smoke"))
    p = {.system = {}, .freezes = 2, .pairs = 1, .tail = milliseconds{300}, .sample = milliseconds{200}};
  p.system = given.word("--system", "mencius");
  p.outstanding = given.number("--outstanding", p.outstanding);
  p.pairs = given.number("--pairs", p.pairs);
  if (const auto seconds = given.number("--tail-seconds", 0); seconds > 0)
    p.tail = std::chrono::seconds{seconds};
  const std::map<std::string, std::string (*)(const plan&)> parts{
      {"tail", tail}, {"freezes", freezes}, {"reads", reads}};
  const auto wanted = given.words("--parts", {"tail", "freezes", "reads"});
  const auto output = given.word("--output", ".");
  if (!given.understood() || !known_systems({p.system}))
    return 2;
  for (const auto& name : wanted)
    if (!parts.contains(name)) {
      std::fprintf(stderr, "steady_load: unknown part \"%s\"; use tail, freezes or reads\n", name.c_str());
      return 2;
    }
  std::string page;
  try {
    for (const auto& name : wanted)
      page += parts.at(name)(p) + "\n";
  } catch (const std::runtime_error& e) {
    std::fprintf(stderr, "steady_load: %s\n", e.what());
    return 1;
  }
  std::printf("%s", page.c_str());
  return write_file(output + "/steady.md", page) ? 0 : 1;
}
