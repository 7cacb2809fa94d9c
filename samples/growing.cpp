// SPDX-License-Identifier: BSD-3-Clause
// A cluster that changes while it serves: from one node to five, then another protocol, then two nodes less. Appends go on all the
// time, and none of them fails. Run it: build/release/samples/growing

#include <quorate/plugins.hpp>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <future>
#include <thread>

using namespace std::chrono_literals;
using quorate::local_cluster;

namespace {

/// Appends one after the other, at whichever node is a member, and keeps count.
struct load {
  local_cluster& cluster;
  std::atomic<bool> stopping{false};
  std::atomic<int> appended{0};
  std::atomic<int> failed{0};
  std::atomic<long> longest_ms{0};
  std::thread runner{[this] { run(); }};

  ~load() { stop(); }
  void stop() {
    stopping = true;
    if (runner.joinable())
      runner.join();
  }
  void run() {
    while (!stopping) {
      const auto began = std::chrono::steady_clock::now();
      const auto reply = cluster.write(quorate::node_id{1}, "k", R"({"n":1})").get();
      ++(reply.code == quorate::errc::ok ? appended : failed);
      longest_ms = std::max<long>(longest_ms, (std::chrono::steady_clock::now() - began) / 1ms);
    }
  }
};

}  // namespace

int main() {
  quorate::initialize();
  caf::actor_system_config config;
  caf::actor_system system{config};
  local_cluster cluster{system, quorate::local_spec("append_log", 1)};
  while (!cluster.figures(quorate::node_id{1}).founded)
    std::this_thread::sleep_for(1ms);
  load clients{cluster};

  auto ok = true;
  const auto step = [&](const std::string& what, const auto& begin) {
    std::promise<quorate::client_reply> changed;
    begin([&](quorate::client_reply reply) { changed.set_value(std::move(reply)); });
    const auto reply = changed.get_future().get();
    ok = ok && reply.code == quorate::errc::ok;
    std::printf("%-24s %s; %d appends so far, %d failed, the longest took %ld ms\n", what.c_str(),
                reply.code == quorate::errc::ok ? "done" : std::string{reply.body.view()}.c_str(),
                clients.appended.load(), clients.failed.load(), clients.longest_ms.exchange(0));
  };
  for (const std::string name : {"n2", "n3", "n4", "n5"})
    step("add " + name, [&](auto done) { cluster.add(name, done); });
  step("change to paxos", [&](auto done) { cluster.change_protocol("paxos", {}, done); });
  for (const std::string name : {"n2", "n4"})
    step("remove " + name, [&](auto done) { cluster.remove(name, done); });
  clients.stop();
  return ok && clients.failed == 0 ? 0 : 1;
}
