// SPDX-License-Identifier: BSD-3-Clause
// sync_load: bringing up a node while the cluster works.
//
//   sync_load --mib=1024 --changed-percent=4 --clients=64 --bytes=100 --output=DIR [--random] [--smoke]
//
// Three nodes get a state of so many MiB in the log. Then, under about half of the writes that they can do, an empty fourth
// node that follows without a vote is started, and measured until it stands where the others do; beside it, what a plain copy
// of as many bytes takes over a connection of the same kind into a file, under the same load. Then it is stopped, some percent
// are added, the log is cut, and it is started again. Writes sync.md.
// With --random the state does not compress, so it is large enough on disk to be sent as files.

#include "tests/bench/parts/quorate_subject.hpp"
#include "tests/bench/parts/scratch.hpp"
#include "tests/bench/parts/words.hpp"

#include <nlohmann/json.hpp>

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <fstream>
#include <random>

namespace {

using namespace quorate::bench;
using quorate::testing::process_cluster;
using std::chrono::milliseconds;

constexpr std::size_t newcomer = 4;
constexpr double mib = 1024.0 * 1024.0;

struct plan {
  std::size_t mib = 1'024;
  std::size_t changed_percent = 4;
  std::size_t clients = 64;
  std::size_t bytes = 100;
  milliseconds quiet{5'000};
  milliseconds looks{2'000};
};

struct standing {
  std::uint64_t applied = 0;
  std::uint64_t received = 0;
  std::uint64_t state_bytes = 0;
};

std::optional<standing> look_at(process_cluster& cluster, std::size_t n) {
  auto client = cluster.client(n, milliseconds{1'000});
  const auto reply = client.get("/cluster");
  const auto page = reply ? nlohmann::json::parse(reply->body, nullptr, false) : nlohmann::json{};
  if (!page.is_object() || !page.contains("log"))
    return std::nullopt;
  return standing{page["log"]["applied"], page["catching_up"]["received_bytes"],
                  page["storage"]["state_bytes"]};
}

load_plan load_of(const process_cluster& cluster, std::size_t clients, std::size_t bytes) {
  load_plan load;
  for (std::size_t n = 1; n < newcomer; ++n)
    load.nodes.push_back(cluster.at(n));
  load.clients = clients;
  load.bytes = bytes;
  return load;
}

/// Appends values until so many bytes of them are there.
void fill(const process_cluster& cluster, std::size_t bytes, bool random) {
  constexpr std::size_t value = 128 * 1024;
  auto load = load_of(cluster, 8, value);
  load.remember = false;
  if (random)
    load.question = [bits = std::mt19937_64{bytes}](std::size_t, std::uint64_t) mutable {
      std::string body(value, '\0');
      std::ranges::generate(body, [&] { return static_cast<char>(bits()); });
      return http_request("PUT", "/kv/" + std::to_string(bits()), body);
    };
  http_load clients{load};
  while (clients.count() * value < bytes)
    std::this_thread::sleep_for(milliseconds{20});
  static_cast<void>(clients.stop());
}

/// How many clients make about half of the writes that all of them make.
std::size_t half_of(const process_cluster& cluster, const plan& p) {
  const auto rate = [&](std::size_t clients) {
    const auto seen = run_load(load_of(cluster, clients, p.bytes), p.looks);
    return seen.between(seen.start, seen.end).per_second;
  };
  const auto all = rate(p.clients);
  std::size_t best = 1;
  auto distance = all;
  for (std::size_t clients = 1; clients < p.clients; clients = clients * 3 / 2 + 1)
    if (const auto off = std::abs(rate(clients) - all / 2); off < distance) {
      distance = off;
      best = clients;
    }
  return best;
}

/// Seconds that so many bytes take over a loopback connection into a file that is synced.
double plain_copy(std::uint64_t bytes) {
  const scratch own;
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = ::htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof at;
  if (::bind(listener, reinterpret_cast<sockaddr*>(&at), size) != 0 || ::listen(listener, 1) != 0 ||
      ::getsockname(listener, reinterpret_cast<sockaddr*>(&at), &size) != 0)
    return 0;
  const auto begin = steady::now();
  std::thread sender{[&] {
    const int out = ::socket(AF_INET, SOCK_STREAM, 0);
    const std::string chunk(256 * 1024, 'c');
    if (::connect(out, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0)
      for (auto left = bytes; left > 0;) {
        const auto sent = ::send(out, chunk.data(), std::min<std::uint64_t>(left, chunk.size()), 0);
        if (sent <= 0)
          break;
        left -= static_cast<std::uint64_t>(sent);
      }
    ::close(out);
  }};
  const int in = ::accept(listener, nullptr, nullptr);
  const int file = ::open((own.path() / "copy").c_str(), O_CREAT | O_WRONLY, 0600);
  std::string buffer(256 * 1024, '\0');
  for (ssize_t got = 0; (got = ::read(in, buffer.data(), buffer.size())) > 0;)
    if (::write(file, buffer.data(), static_cast<std::size_t>(got)) != got)
      break;
  ::fsync(file);
  sender.join();
  for (const int open : {file, in, listener})
    ::close(open);
  return std::chrono::duration<double>(steady::now() - begin).count();
}

struct result {
  double seconds = 0;
  std::uint64_t received = 0;
  speed quiet;
  speed meanwhile;
};

/// Starts the fourth node under load, and waits until it stands where the others do.
std::optional<result> bring_up(process_cluster& cluster, const load_plan& load, const plan& p) {
  result r;
  const auto before = run_load(load, p.quiet);
  r.quiet = before.between(before.start + p.quiet / 5, before.end);
  http_load clients{load};
  std::this_thread::sleep_for(p.quiet / 5);
  const auto begin = steady::now();
  cluster.launch(newcomer);
  for (;;) {
    const auto there = look_at(cluster, 1);
    const auto here = look_at(cluster, newcomer);
    if (there && here && here->applied + 100 >= there->applied && here->applied > 0) {
      r.received = here->received;
      break;
    }
    if (steady::now() - begin > std::chrono::minutes{10})
      return std::nullopt;
    std::this_thread::sleep_for(milliseconds{10});
  }
  const auto end = steady::now();
  r.seconds = std::chrono::duration<double>(end - begin).count();
  const auto seen = clients.stop();
  r.meanwhile = seen.between(begin, std::max(end, begin + milliseconds{1'000}));
  return r;
}

std::vector<std::string> row_of(const std::string& name, const result& r, double state, double copy) {
  const auto rate = static_cast<double>(r.received) / mib / r.seconds;
  const auto copied = static_cast<double>(r.received) / mib / copy;
  return {name,
          number(state, 0),
          number(static_cast<double>(r.received) / mib, 1),
          number(100.0 * static_cast<double>(r.received) / mib / state, 1),
          number(r.seconds, 2),
          number(rate, 0),
          copy > 0 ? number(copied, 0) : "",
          copy > 0 ? number(100 * rate / copied, 0) : "",
          number(in_ms(r.quiet.p99), 1),
          number(in_ms(r.meanwhile.p99), 1),
          number(in_ms(r.meanwhile.p99) / in_ms(r.quiet.p99), 2)};
}

}  // namespace

int main(int argc, char** argv) {
  command_words given{"sync_load", argc, argv};
  plan p;
  const auto smoke = given.flag("--smoke");
  const auto random = given.flag("--random");
  if (smoke)
    p = {.mib = 24,
         .changed_percent = 40,
         .clients = 8,
         .quiet = milliseconds{500},
         .looks = milliseconds{200}};
  p.mib = given.number("--mib", p.mib);
  p.changed_percent = given.number("--changed-percent", p.changed_percent);
  p.clients = given.number("--clients", p.clients);
  p.bytes = given.number("--bytes", p.bytes);
  const auto output = given.word("--output", ".");
  if (!given.understood())
    return 2;

  process_cluster cluster{{.nodes = newcomer,
                           .more_spec = "limits { log-bytes = 33554432 }",
                           .log_level = "info",
                           .more_of = {{newcomer, ", votes = false"}}}};
  if (!start_first(cluster, newcomer - 1)) {
    std::fprintf(stderr, "%s\n", cluster.report().c_str());
    return 1;
  }
  fill(cluster, p.mib << 20, random);
  const auto load = load_of(cluster, half_of(cluster, p), p.bytes);
  const auto empty = bring_up(cluster, load, p);
  if (!empty) {
    std::fprintf(stderr, "the new node did not catch up\n%s\n", cluster.report().c_str());
    return 1;
  }
  http_load beside{load};
  const auto copy = plain_copy(empty->received);
  static_cast<void>(beside.stop());
  const auto state = static_cast<double>(empty->received) / mib;

  if (!cluster.stop(newcomer, SIGTERM, milliseconds{30'000}))
    return 1;
  fill(cluster, (p.mib << 20) * p.changed_percent / 100, random);
  // Until the members have flushed and cut their logs.
  std::this_thread::sleep_for(smoke ? milliseconds{500} : milliseconds{12'000});
  const auto again = bring_up(cluster, load, p);
  if (!again) {
    std::fprintf(stderr, "the node did not recover\n%s\n", cluster.report().c_str());
    return 1;
  }
  const auto said =
      table({{"node", "state MiB", "received MiB", "% of state", "seconds", "MiB/s", "plain copy MiB/s",
              "% of plain copy", "p99 before ms", "p99 during sync ms", "ratio"},
             row_of("empty", *empty, state, copy),
             row_of("offline, " + std::to_string(p.changed_percent) + " % added", *again, state, 0)});
  std::printf("%s", said.c_str());
  std::ofstream{std::filesystem::path{output} / "sync.md"} << said;
  return 0;
}
