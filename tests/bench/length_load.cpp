// SPDX-License-Identifier: BSD-3-Clause
// length_load: what a long log costs.
//
//   length_load --entries=10000000 --bytes=100 --outstanding=4096 --output=DIR [--smoke]
//
// Three nodes get so many entries through the C++ client. Then: pages of 100 entries from the middle and from the end, one node killed and started again, all of
// them, and an empty fourth one that follows without a vote. Writes length.md.

#include "tests/bench/parts/closed_loop.hpp"
#include "tests/bench/parts/picture.hpp"
#include "tests/bench/parts/quorate_subject.hpp"
#include "tests/bench/parts/words.hpp"

#include <nlohmann/json.hpp>

#include <cstdio>
#include <random>
#include <utility>

namespace {

using namespace quorate::bench;
using quorate::testing::process_cluster;
using std::chrono::milliseconds;

constexpr std::size_t members = 3;
constexpr std::size_t newcomer = 4;
constexpr std::uint64_t page = 100;

struct plan {
  std::uint64_t entries = 10'000'000;
  std::size_t bytes = 100;
  std::size_t outstanding = 4'096;
  std::size_t reads = 500;
};

double seconds_since(steady::time_point begin) {
  return std::chrono::duration<double>(steady::now() - begin).count();
}

/// Appends the entries, and how many a second in the first and the last tenth of them.
std::optional<std::pair<double, double>> fill(const process_cluster& cluster, const plan& p) {
  quorate::client_options options{.cluster = "processes", .nodes = {}, .limits = {}};
  for (std::size_t n = 1; n <= members; ++n)
    options.nodes.push_back({"127.0.0.1", cluster.peer_port(n)});
  quorate::client client{options};
  closed_loop loop{client, p.bytes};
  const auto begin = steady::now();
  auto moved = begin;
  std::uint64_t seen = 0;
  const auto until = [&](std::uint64_t count) {
    while (loop.count() < count && steady::now() - moved < std::chrono::minutes{1}) {
      std::this_thread::sleep_for(milliseconds{1});
      if (const auto now = loop.count(); std::exchange(seen, now) != now)
        moved = steady::now();
    }
    return seconds_since(begin);
  };
  loop.start(p.outstanding);
  const auto tenth = p.entries / 10;
  const auto first = until(tenth);
  const auto before = until(p.entries - tenth);
  const auto end = until(p.entries);
  loop.stop();
  if (loop.count() < p.entries)
    return std::nullopt;
  return std::pair{static_cast<double>(tenth) / first, static_cast<double>(tenth) / (end - before)};
}

/// Pages that begin within a range of a tenth of the log.
std::optional<speed> read_pages(const process_cluster& cluster, const plan& p, std::uint64_t from) {
  auto client = cluster.client(1);
  std::mt19937_64 random{1};
  std::vector<nanoseconds> took;
  const auto begin = steady::now();
  for (std::size_t i = 0; i < p.reads; ++i) {
    const auto at = from + random() % (p.entries / 10 - page);
    const auto sent = steady::now();
    const auto reply = client.get("/log?from=" + std::to_string(at) + "&limit=" + std::to_string(page));
    took.push_back(steady::now() - sent);
    const auto all = reply ? nlohmann::json::parse(reply->body, nullptr, false) : nlohmann::json{};
    if (!all.is_object() || !all.contains("entries") || all["entries"].size() != page)
      return std::nullopt;
  }
  return speed_of(std::move(took), steady::now() - begin);
}

/// Seconds until the node serves and has executed what the others had when it was started.
std::optional<double> start_again(process_cluster& cluster, std::size_t n, std::uint64_t upto,
                                  milliseconds within) {
  const auto begin = steady::now();
  cluster.launch(n);
  while (steady::now() - begin < within) {
    if (cluster.healthy(n) && applied_at(cluster, n).value_or(0) >= upto)
      return seconds_since(begin);
    std::this_thread::sleep_for(milliseconds{5});
  }
  return std::nullopt;
}

}  // namespace

int main(int argc, char** argv) {
  command_words given{"length_load", argc, argv};
  plan p;
  if (given.flag("--smoke"))
    p = {.entries = 50'000, .reads = 20};
  p.entries = given.number("--entries", p.entries);
  p.bytes = given.number("--bytes", p.bytes);
  p.outstanding = given.number("--outstanding", p.outstanding);
  const auto output = given.word("--output", ".");
  if (!given.understood())
    return 2;
  if (p.entries < 10'000) {
    std::fprintf(stderr, "length_load: --entries must be at least 10000\n");
    return 2;
  }

  process_cluster cluster{
      {.nodes = newcomer, .log_level = "warn", .more_of = {{newcomer, ", votes = false"}}}};
  const auto fail = [&](const char* what) {
    std::fprintf(stderr, "length_load: %s\n%s\n", what, cluster.report().c_str());
    return 1;
  };
  if (!start_first(cluster, members))
    return fail("the cluster failed to start");
  std::vector<std::vector<std::string>> rows{{"", "figure", "unit"}};
  const auto row = [&](const std::string& what, const std::string& figure, const std::string& unit) {
    rows.push_back({what, figure, unit});
    std::printf("%s: %s %s\n", what.c_str(), figure.c_str(), unit.c_str());
    std::fflush(stdout);
  };
  const auto mib = [&](std::size_t n) {
    return static_cast<double>(cluster.memory_of(n).resident) / 1024 / 1024;
  };

  const auto empty = mib(1);
  const auto filled = fill(cluster, p);
  if (!filled)
    return fail("no append succeeded for a minute");
  const auto [first, last] = *filled;
  row("appended, first tenth", number(first), "entries/s");
  row("appended, last tenth", number(last), "entries/s");
  row("resident memory, before", number(empty), "MiB");
  row("resident memory, after", number(mib(1)), "MiB");

  const auto middle = read_pages(cluster, p, p.entries / 2);
  const auto end = read_pages(cluster, p, p.entries - p.entries / 10);
  if (!middle || !end)
    return fail("the log cannot be read");
  row("read 100 entries from the middle, p50", number(in_ms(middle->p50), 2), "ms");
  row("read 100 entries from the middle, p99", number(in_ms(middle->p99), 2), "ms");
  row("read 100 entries from the end, p50", number(in_ms(end->p50), 2), "ms");

  const auto there = applied_at(cluster, 1).value_or(0);
  cluster.kill9(2);
  const auto one = start_again(cluster, 2, there, milliseconds{120'000});
  if (!one)
    return fail("the killed node did not recover");
  row("recovery of one killed node", number(*one, 2), "s");
  for (std::size_t n = 1; n <= members; ++n)
    cluster.kill9(n);
  const auto begin = steady::now();
  if (!start_first(cluster, members, milliseconds{120'000}))
    return fail("the cluster did not recover");
  row("recovery after killing all nodes", number(seconds_since(begin), 2), "s");
  const auto fresh = start_again(cluster, newcomer, there, milliseconds{600'000});
  if (!fresh)
    return fail("the empty node did not catch up");
  row("catch-up of an empty node", number(*fresh, 2), "s");

  const auto said = std::to_string(p.entries) + " entries of " + std::to_string(p.bytes) +
                    " bytes, three nodes.\n\n" + table(rows);
  std::printf("\n%s", said.c_str());
  return write_file(output + "/length.md", said) ? 0 : 1;
}
