// SPDX-License-Identifier: BSD-3-Clause
#include "tests/bench/parts/disturbance.hpp"

#include "tests/bench/parts/quorate_subject.hpp"
#include "tests/built_files.hpp"
#include "tests/harness/process/http_client.hpp"

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>

namespace quorate::bench {

namespace {

using std::chrono::milliseconds;

constexpr std::array names{std::pair{disturbance::kill, "kill"},
                           std::pair{disturbance::freeze, "freeze"},
                           std::pair{disturbance::cut, "cut"},
                           std::pair{disturbance::slow_cpu, "slow_cpu"},
                           std::pair{disturbance::slow_disk, "slow_disk"},
                           std::pair{disturbance::leave, "leave"},
                           std::pair{disturbance::join, "join"},
                           std::pair{disturbance::replace, "replace"},
                           std::pair{disturbance::protocol, "protocol"}};

constexpr milliseconds slice{5};  // of a node that runs one tenth of the time
constexpr int slow_sync_ms = 3;

void write_control(const std::string& control, int ms) {
  // Renamed into place: the process must not read half of it.
  std::ofstream{control + ".next"} << ms;
  std::filesystem::rename(control + ".next", control);
}

}  // namespace

std::string_view to_string(disturbance d) {
  for (const auto& [which, name] : names)
    if (which == d)
      return name;
  return "?";
}

bool changes_cluster(disturbance d) {
  return d >= disturbance::leave;
}

void ask_for_change(subject& cluster, std::size_t at, std::string_view method, const std::string& target,
                    const std::string& body) {
  for (const auto end = steady::now() + std::chrono::seconds{20}; steady::now() < end;) {
    testing::http_client node{cluster.at(at), milliseconds{10'000}};
    const auto reply = node.request(method, target + "?timeout_ms=5000", body);
    if (reply && reply->status == 200)
      return;
    std::this_thread::sleep_for(milliseconds{20});
  }
  std::fprintf(stderr, "failover: the reconfiguration %s did not complete\n", target.c_str());
}

std::optional<disturbance> disturbance_named(std::string_view name) {
  for (const auto& [which, known] : names)
    if (name == known)
      return which;
  return std::nullopt;
}

disturber::disturber(subject& cluster, testing::private_network* network, disturbance what,
                     std::size_t victim, std::string slow_control)
    : cluster_(cluster), network_(network), what_(what), victim_(victim),
      slow_control_(std::move(slow_control)) {
  switch (what_) {
  case disturbance::kill:
    cluster_.kill9(victim_);
    break;
  case disturbance::freeze:
    cluster_.signal(victim_, SIGSTOP);
    break;
  case disturbance::cut:
    links(true);
    break;
  case disturbance::slow_cpu:
    stutter_ = std::thread{[this] {
      while (!over_) {
        cluster_.signal(victim_, SIGSTOP);
        std::this_thread::sleep_for(9 * slice);
        cluster_.signal(victim_, SIGCONT);
        std::this_thread::sleep_for(slice);
      }
    }};
    break;
  case disturbance::slow_disk:
    write_control(slow_control_, slow_sync_ms);
    break;
  case disturbance::leave:
    change("DELETE", "/cluster/nodes/n" + std::to_string(victim_));
    break;
  case disturbance::join:
    come_back();
    break;
  case disturbance::replace: {
    auto& processes = dynamic_cast<quorate_subject&>(cluster_).cluster();
    processes.kill9(victim_);
    processes.wipe(victim_);
    processes.launch(victim_);
    change("POST", "/cluster/nodes/n" + std::to_string(victim_) + "/replace");
    break;
  }
  case disturbance::protocol:
    change("PUT", "/cluster/protocol", R"({"name":"paxos"})");
    change("PUT", "/cluster/protocol", R"({"name":"mencius"})");
    change("PUT", "/cluster/protocol", R"({"name":"paxos"})");
    break;
  }
}

void disturber::prepare(subject& cluster, disturbance what, std::size_t victim) {
  if (what != disturbance::join)
    return;
  ask_for_change(cluster, victim % cluster.size() + 1, "DELETE", "/cluster/nodes/n" + std::to_string(victim),
                 {});
}

void disturber::change(std::string_view method, const std::string& target, const std::string& body) {
  ask_for_change(cluster_, victim_ % cluster_.size() + 1, method, target, body);
}

void disturber::come_back() {
  auto& processes = dynamic_cast<quorate_subject&>(cluster_).cluster();
  processes.stop(victim_);
  processes.join(victim_, victim_ % cluster_.size() + 1);
  for (const auto end = steady::now() + std::chrono::seconds{20};
       steady::now() < end && !processes.healthy(victim_);)
    std::this_thread::sleep_for(milliseconds{20});
  change("POST", "/cluster/nodes", R"({"name":"n)" + std::to_string(victim_) + R"("})");
}

disturber::~disturber() {
  over_ = true;
  if (stutter_.joinable())
    stutter_.join();
  if (what_ == disturbance::freeze)
    cluster_.signal(victim_, SIGCONT);
  if (what_ == disturbance::cut)
    links(false);
  if (what_ == disturbance::leave)
    come_back();
  if (what_ == disturbance::slow_disk)
    write_control(slow_control_, 0);
}

void disturber::links(bool cut) {
  for (std::size_t other = 1; network_ != nullptr && other <= cluster_.size(); ++other) {
    if (other == victim_)
      continue;
    for (const auto& [from, to] : {std::pair{other, victim_}, std::pair{victim_, other}})
      cut ? network_->cut(from, to) : network_->mend(from, to);
  }
}

void make_slowable(testing::node_place& place, const std::string& control) {
  write_control(control, 0);
  const auto* asan = std::getenv("ASAN_OPTIONS");
  place.context.environment = {
      "LD_PRELOAD=" + testing::built_file("tests/libslow_sync.so"), "QUORATE_SLOW_SYNC=" + control,
      // AddressSanitizer wants to be loaded first, and is not told that this is no accident.
      "ASAN_OPTIONS=" + std::string{asan == nullptr ? "" : asan} + ":verify_asan_link_order=0"};
}

}  // namespace quorate::bench
