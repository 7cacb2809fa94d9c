// SPDX-License-Identifier: BSD-3-Clause
// kv: the key-value store of three-node clusters, one protocol after the other on this
// machine.
//
//   kv_load --systems=mencius,raft --seconds=4 --keys=20000 --bytes=100 --watchers=1000 --output=DIR [--smoke]
//
// Clients are spread over all nodes, each with one request in flight over HTTP; "client" is the C++ client, with so many in flight.
// Writes kv.md.

#include "runtime/client/kv.hpp"
#include "tests/bench/parts/picture.hpp"
#include "tests/bench/parts/quorate_subject.hpp"
#include "tests/bench/parts/subject.hpp"
#include "tests/bench/parts/watch_load.hpp"
#include "tests/bench/parts/words.hpp"

#include <algorithm>
#include <cstdio>
#include <map>
#include <mutex>

namespace {

using namespace quorate::bench;
using std::chrono::milliseconds;

struct plan {
  std::vector<std::string> systems;
  milliseconds length{};
  std::size_t keys = 20'000;
  std::size_t bytes = 100;
  std::size_t watchers = 1'000;
  std::size_t leases = 10'000;
  bool smoke = false;
};

/// One line of the table.
struct figure {
  speed operations;
  double cpu_seconds = 0;  ///< of all processes, per 10,000 operations
  std::uint64_t errors = 0;
};
using figures = std::map<std::string, std::map<std::string, figure>>;  ///< by what is asked, by system

/// Every client walks over all keys, from another one on and in another order.
std::string key_at(const plan& p, std::size_t client, std::uint64_t number) {
  return "k" + std::to_string((client * 7'919 + number * 104'729) % p.keys);
}

std::string value_of(const plan& p) {
  return std::string(p.bytes, 'v');
}

using question = std::function<std::string(std::size_t, std::uint64_t)>;

question put(const plan& p, bool in_order = false) {
  return [=](std::size_t client, std::uint64_t number) {
    const auto key =
        in_order ? "k" + std::to_string((client + 64 * (number - 1)) % p.keys) : key_at(p, client, number);
    return http_request("PUT", "/kv/" + key, value_of(p));
  };
}

question get(const plan& p, bool local) {
  return [=](std::size_t client, std::uint64_t number) {
    const auto key = key_at(p, client, number);
    return http_request("GET", "/kv/" + key + (local ? "?consistency=local" : ""));
  };
}

/// Puts where the key is there, and reads it.
question txn(const plan& p) {
  return [=](std::size_t client, std::uint64_t number) {
    const auto key = key_at(p, client, number);
    const auto value = value_of(p);
    return http_request("POST", "/txn",
                        R"({"compare":[{"key":")" + key + R"(","is":">","version":0}],"success":[)" +
                            R"({"put":{"key":")" + key + R"(","value":")" + value + R"("}},{"get":{"key":")" +
                            key + "\"}}]}");
  };
}

question scan(const plan& p) {
  return [=](std::size_t client, std::uint64_t number) {
    const auto from = key_at(p, client, number);
    return http_request("GET", "/kv?from=" + from + "&to=l&limit=100");
  };
}

question grant(const plan& p) {
  return [=](std::size_t client, std::uint64_t number) {
    const auto id = std::to_string(1'000'000 + (client + 64 * (number - 1)) % p.leases);
    return http_request("POST", "/leases", R"({"ttl_ms":600000,"id":)" + id + "}");
  };
}

question renew(const plan& p) {
  return [=](std::size_t client, std::uint64_t number) {
    const auto id = std::to_string(1'000'000 + (client * 7'919 + number * 104'729) % p.leases);
    return http_request("PUT", "/leases/" + id);
  };
}

figure measure(subject& cluster, std::size_t clients, const question& ask, milliseconds length) {
  auto wanted = cluster.load(clients, 0);
  wanted.question = ask;
  http_load load{wanted};
  std::this_thread::sleep_for(length / 4);
  const auto before = cluster.used();
  const auto from = steady::now();
  std::this_thread::sleep_for(length);
  const auto after = cluster.used();
  const auto to = steady::now();
  const auto seen = load.stop();
  figure f;
  f.operations = seen.between(from, to);
  if (f.operations.count > 0)
    f.cpu_seconds = (after.cpu_seconds - before.cpu_seconds) * 1e4 / static_cast<double>(f.operations.count);
  for (const auto& [status, count] : seen.errors)
    f.errors += count;
  return f;
}

/// Until so many have been answered with success.
void fill(subject& cluster, const question& ask, std::size_t count) {
  auto wanted = cluster.load(64, 0);
  wanted.question = ask;
  wanted.remember = false;
  http_load load{wanted};
  const auto deadline = steady::now() + std::chrono::seconds{120};
  while (load.count() < count && steady::now() < deadline)
    std::this_thread::sleep_for(milliseconds{20});
  static_cast<void>(load.stop());
}

/// Puts, or gets, through the C++ client.
figure through_client(quorate_subject& cluster, std::size_t outstanding, const plan& p, bool reads) {
  quorate::client_options options{.cluster = "processes", .nodes = {}, .limits = {}};
  for (std::size_t n = 1; n <= cluster.size(); ++n)
    options.nodes.push_back({"127.0.0.1", cluster.cluster().peer_port(n)});
  std::mutex mutex;
  std::vector<nanoseconds> took;
  std::uint64_t errors = 0;
  std::atomic<bool> counts{false};
  std::atomic<bool> stop{false};
  quorate::client through{options};
  quorate::kv store{through};
  const auto value = value_of(p);
  std::function<void(std::size_t, std::uint64_t)> ask = [&](std::size_t client, std::uint64_t number) {
    if (stop)
      return;
    const auto done = [&, client, number, from = steady::now()](const auto& answer) {
      if (counts) {
        const std::lock_guard lock{mutex};
        took.push_back(steady::now() - from);
        errors += answer.ok() ? 0 : 1;
      }
      ask(client, number + 1);
    };
    const auto key = key_at(p, client, number);
    if (reads) {
      quorate::kvs::msg::Range r;
      r.set_key(key);
      store.read(r, done);
      return;
    }
    quorate::kvs::msg::Command c;
    c.mutable_put()->set_key(key);
    c.mutable_put()->set_value(value);
    store.execute(c, done);
  };
  for (std::size_t i = 0; i < outstanding; ++i)
    ask(i, 1);
  std::this_thread::sleep_for(p.length / 4);
  const auto before = cluster.used();
  const auto from = steady::now();
  counts = true;
  std::this_thread::sleep_for(p.length);
  counts = false;
  const auto after = cluster.used();
  const auto to = steady::now();
  stop = true;
  through.close();
  figure f;
  f.errors = errors;
  f.operations = speed_of(std::move(took), to - from);
  if (f.operations.count > 0)
    f.cpu_seconds = (after.cpu_seconds - before.cpu_seconds) * 1e4 / static_cast<double>(f.operations.count);
  return f;
}

bool measure(const std::string& system, const plan& p, figures& all, std::vector<std::string>& order) {
  const auto cluster = make_subject({.system = system});
  if (!cluster->start()) {
    std::fprintf(stderr, "%s failed to start\n%s\n", system.c_str(), cluster->report().c_str());
    return false;
  }
  const auto note = [&](const std::string& what, const figure& f) {
    std::printf("%s, %s: %s, CPU %.2f s per 10,000, errors %llu\n", system.c_str(), what.c_str(),
                text(f.operations).c_str(), f.cpu_seconds, static_cast<unsigned long long>(f.errors));
    std::fflush(stdout);
    if (!all.contains(what))
      order.push_back(what);
    all[what][system] = f;
  };
  // Clients are not equally fast, and each has keys of its own.
  fill(*cluster, put(p, true), 2 * p.keys);
  for (const std::size_t clients : {1, 64, 256})
    note("put, " + std::to_string(clients), measure(*cluster, clients, put(p), p.length));
  note("get, 64", measure(*cluster, 64, get(p, false), p.length));
  note("get local, 64", measure(*cluster, 64, get(p, true), p.length));
  note("txn, 64", measure(*cluster, 64, txn(p), p.length));
  note("scan of 100, 64", measure(*cluster, 64, scan(p), p.length));
  fill(*cluster, grant(p), p.leases);
  note("renewal of " + std::to_string(p.leases) + " leases, 64", measure(*cluster, 64, renew(p), p.length));
  watch_plan watched{.nodes = cluster->load(1, 0).nodes, .watchers = p.watchers};
  if (p.smoke)
    watched.changes = 10;
  const auto before = cluster->used();
  const auto heard = run_watchers(watched);
  const auto after = cluster->used();
  figure f{heard.delays, 0, heard.missing};
  f.cpu_seconds =
      (after.cpu_seconds - before.cpu_seconds) * 1e4 / static_cast<double>(f.operations.count + 1);
  note("watch by " + std::to_string(p.watchers), f);
  if (auto* own = dynamic_cast<quorate_subject*>(cluster.get()))
    for (const std::size_t outstanding : {1, 64, 256}) {
      note("put through the client, " + std::to_string(outstanding),
           through_client(*own, outstanding, p, false));
      if (outstanding == 64)
        note("get through the client, 64", through_client(*own, outstanding, p, true));
    }
  return true;
}

std::string written(const plan& p, const figures& all, const std::vector<std::string>& order) {
  std::vector<std::vector<std::string>> rows{
      {"operation, clients", "system", "per second", "p50 ms", "p99 ms", "CPU s per 10,000", "errors"}};
  for (const auto& what : order)
    for (const auto& system : p.systems) {
      const auto found = all.at(what).find(system);
      if (found == all.at(what).end())
        continue;
      const auto& f = found->second;
      rows.push_back({what, system, number(f.operations.per_second), number(in_ms(f.operations.p50), 2),
                      number(in_ms(f.operations.p99), 2), number(f.cpu_seconds, 3),
                      std::to_string(f.errors)});
    }
  return "Three nodes on one machine, " + std::to_string(p.keys) + " keys with values of " +
         std::to_string(p.bytes) + " bytes, " + number(in_ms(p.length) / 1'000, 1) +
         " s each. For watches, \"per second\" counts delivered "
         "events, latency runs from the write request to delivery, and errors are undelivered events.\n\n" +
         table(rows);
}

}  // namespace

int main(int argc, char** argv) {
  command_words given{"kv_load", argc, argv};
  plan p;
  p.smoke = given.flag("--smoke");
  p.systems = given.words("--systems", p.smoke ? std::vector<std::string>{"mencius"} : all_systems());
  p.length = milliseconds{given.number("--seconds", p.smoke ? 0 : 4) * 1'000};
  if (p.length == milliseconds{0})
    p.length = milliseconds{200};
  p.keys = given.number("--keys", p.smoke ? 200 : p.keys);
  p.leases = given.number("--leases", p.smoke ? 100 : p.leases);
  p.bytes = given.number("--bytes", p.bytes);
  p.watchers = given.number("--watchers", p.smoke ? 20 : p.watchers);
  const auto output = given.word("--output", ".");
  if (!given.understood() || !known_systems(p.systems))
    return 2;
  figures all;
  std::vector<std::string> order;
  for (const auto& system : p.systems)
    if (!measure(system, p, all, order))
      return 1;
  const auto page = written(p, all, order);
  std::printf("\n%s", page.c_str());
  return write_file(output + "/kv.md", page) ? 0 : 1;
}
