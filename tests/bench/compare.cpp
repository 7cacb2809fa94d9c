// SPDX-License-Identifier: BSD-3-Clause
// compare: durable writes of clusters of three nodes, or of --members, one protocol after the other on this machine,
// beside what the machine can do at best.
//
//   compare --systems=paxos,raft --clients=1,16,64,256 --seconds=8 --bytes=100 --rounds=1 --output=DIR
//   --members=3 [--at=leader] [--smoke]
//
// "paxos+tls" is the same with TLS between its nodes, "paxos+https" with clients, too.
// Clients are spread over all nodes; --at=leader: all of them ask one node, the leader where there is one. Each has one
// write in flight over HTTP. Writes compare.md and compare.svg.

#include "tests/bench/parts/floor.hpp"
#include "tests/bench/parts/picture.hpp"
#include "tests/bench/parts/scratch.hpp"
#include "tests/bench/parts/subject.hpp"
#include "tests/bench/parts/words.hpp"

#include <algorithm>
#include <cstdio>
#include <map>

namespace {

using namespace quorate::bench;
using std::chrono::milliseconds;

struct plan {
  std::vector<std::string> systems;
  std::vector<std::size_t> clients;
  milliseconds length{};
  milliseconds warm_up{};
  std::size_t bytes = 100;
  std::size_t rounds = 1;
  std::size_t members = 3;
  bool one_node = false;  ///< all clients ask the leader, or the first node where there is none
};

struct result {
  speed writes;
  double cpu_seconds = 0;  ///< of all processes, per 10,000 writes
  double rss_mib = 0;      ///< of all processes, at the end
  std::uint64_t errors = 0;
};
using results = std::map<std::string, std::map<std::size_t, std::vector<result>>>;

result measure(subject& cluster, std::size_t clients, const plan& p) {
  const auto only = p.one_node ? std::max<std::size_t>(cluster.leader(), 1) : 0;
  http_load load{cluster.load(clients, p.bytes, only)};
  std::this_thread::sleep_for(p.warm_up);
  const auto before = cluster.used();
  const auto from = steady::now();
  std::this_thread::sleep_for(p.length);
  const auto after = cluster.used();
  const auto to = steady::now();
  const auto seen = load.stop();
  result r;
  r.writes = seen.between(from, to);
  r.rss_mib = after.rss_mib;
  if (r.writes.count > 0)
    r.cpu_seconds = (after.cpu_seconds - before.cpu_seconds) * 1e4 / static_cast<double>(r.writes.count);
  for (const auto& [status, count] : seen.errors)
    r.errors += count;
  return r;
}

bool measure(const std::string& system, const plan& p, results& all) {
  const auto cluster = make_subject({.system = system, .nodes = p.members});
  if (!cluster->start()) {
    std::fprintf(stderr, "%s failed to start\n%s\n", system.c_str(), cluster->report().c_str());
    return false;
  }
  for (const auto clients : p.clients) {
    const auto r = measure(*cluster, clients, p);
    std::printf("%s, %zu clients: %s, CPU %.2f s per 10,000, RSS %.0f MiB, errors %llu\n", system.c_str(),
                clients, text(r.writes).c_str(), r.cpu_seconds, r.rss_mib,
                static_cast<unsigned long long>(r.errors));
    std::fflush(stdout);
    all[system][clients].push_back(r);
    if (r.writes.count == 0) {
      std::fprintf(stderr, "%s acknowledged no writes\n%s\n", system.c_str(), cluster->report().c_str());
      return false;
    }
  }
  return true;
}

/// The round with the middle throughput.
const result& middle(std::vector<result>& rounds) {
  std::sort(rounds.begin(), rounds.end(),
            [](const auto& a, const auto& b) { return a.writes.per_second < b.writes.per_second; });
  return rounds[rounds.size() / 2];
}

std::string written(const plan& p, results& all, const std::vector<speed>& floor) {
  std::vector<std::vector<std::string>> rows{{"system", "clients", "writes/s", "p50 ms", "p99 ms",
                                              "CPU s per 10,000", "RSS MiB", "baseline speedup", "errors"}};
  // What encryption costs: the same protocol with and without it.
  std::vector<std::vector<std::string>> encrypted{
      {"system", "clients", "writes/s vs plaintext", "p50 vs plaintext"}};
  for (const auto& system : p.systems)
    for (std::size_t i = 0; i < p.clients.size(); ++i) {
      const auto clients = p.clients[i];
      const auto& r = middle(all[system][clients]);
      const auto ratio = [&](double a, double b) { return b > 0 ? number(a / b, 2) : ""; };
      rows.push_back({system, std::to_string(clients), number(r.writes.per_second),
                      number(in_ms(r.writes.p50), 2), number(in_ms(r.writes.p99), 2),
                      number(r.cpu_seconds, 4), number(r.rss_mib),
                      ratio(floor[i].per_second, r.writes.per_second), std::to_string(r.errors)});
      const auto plain = system.substr(0, system.find('+'));
      if (plain != system && all.contains(plain)) {
        const auto& other = middle(all[plain][clients]).writes;
        encrypted.push_back({system, std::to_string(clients), ratio(r.writes.per_second, other.per_second),
                             ratio(in_ms(r.writes.p50), in_ms(other.p50))});
      }
    }
  for (std::size_t i = 0; i < p.clients.size(); ++i)
    rows.push_back({"baseline", std::to_string(p.clients[i]), number(floor[i].per_second),
                    number(in_ms(floor[i].p50), 2), number(in_ms(floor[i].p99), 2), "", "", "", "", ""});
  return "Durable writes of " + std::to_string(p.bytes) + " bytes over HTTP, " +
         (p.one_node ? "all sent to one of " + std::to_string(p.members) + " nodes (the leader, if any), "
                     : "spread over all " + std::to_string(p.members) + " nodes, ") +
         number(in_ms(p.length) / 1'000) + " s each, median of " + std::to_string(p.rounds) +
         " round(s). CPU and RSS are totals over all nodes. The baseline only echoes batches through a "
         "quorum, with one append and fdatasync each.\n\n" +
         table(rows) +
         (encrypted.size() > 1
              ? "\nWith TLS between the nodes (+tls), and with clients, too (+https):\n\n" + table(encrypted)
              : "");
}

std::string drawn(const plan& p, results& all) {
  picture out;
  out.title = "Durable writes of " + std::to_string(p.bytes) + " bytes, " + std::to_string(p.members) +
              " nodes on one machine";
  out.x = "clients, each with one write in flight";
  out.y = "writes/s";
  out.x_doubles = p.clients.size() > 1;
  for (const auto& system : p.systems) {
    curve c{system, {}};
    for (const auto clients : p.clients)
      c.points.emplace_back(static_cast<double>(clients), middle(all[system][clients]).writes.per_second);
    out.curves.push_back(std::move(c));
  }
  return svg(out);
}

}  // namespace

int main(int argc, char** argv) {
  command_words given{"compare", argc, argv};
  const auto smoke = given.flag("--smoke");
  plan p;
  auto usual = all_systems();
  usual.push_back(usual.front() + "+tls");
  p.systems = given.words("--systems", usual);
  p.clients = given.numbers("--clients", smoke ? std::vector<std::size_t>{1, 16}
                                               : std::vector<std::size_t>{1, 16, 64, 256});
  p.length = milliseconds{1'000 * given.number("--seconds", smoke ? 1 : 8)};
  p.warm_up = milliseconds{smoke ? 200 : 1'500};
  p.bytes = given.number("--bytes", p.bytes);
  p.rounds = given.number("--rounds", p.rounds);
  p.members = given.number("--members", p.members);
  const auto at = given.word("--at", "all");
  p.one_node = at == "leader";
  if (at != "all" && !p.one_node) {
    std::fprintf(stderr, "compare: --at must be all or leader, not %s\n", at.c_str());
    return 2;
  }
  const auto output = given.word("--output", ".");
  if (!given.understood() || !known_systems(p.systems))
    return 2;

  // First, while this process has no other thread: it forks.
  const scratch own;
  const auto floor = measure_floor({.outstanding = p.clients,
                                    .length = p.length / 2,
                                    .bytes = p.bytes,
                                    .preallocated = true,
                                    .directory = own.path()});
  if (floor.empty()) {
    std::fprintf(stderr, "compare: the baseline could not be measured\n");
    return 1;
  }
  results all;
  for (std::size_t round = 0; round < p.rounds; ++round)
    for (const auto& system : p.systems)
      if (!measure(system, p, all))
        return 1;
  const auto page = written(p, all, floor);
  std::printf("\n%s", page.c_str());
  return write_file(output + "/compare.md", page) && write_file(output + "/compare.svg", drawn(p, all)) ? 0
                                                                                                        : 1;
}
