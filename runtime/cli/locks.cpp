// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/cli/locks.hpp"

#include "runtime/cli/verbs.hpp"

#include <nlohmann/json.hpp>

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <thread>

namespace quorate::cli {

namespace {

using nlohmann::json;
using std::chrono::milliseconds;

/// Holds a key with a lease for as long as this lives.
class held_key {
public:
  using clock = std::chrono::steady_clock;

  /// Waits until nobody else has it.
  held_key(const common& c, std::string key, const std::string& value, std::uint64_t ttl_ms)
      : to_(c.nodes, milliseconds{c.timeout_ms}, c.who),
        renews_(c.nodes, milliseconds{std::max<std::uint64_t>(ttl_ms / 3, 100)}, c.who), key_(std::move(key)),
        ttl_(ttl_ms) {
    const auto from = clock::now();
    lease_ = json::parse(ask(to_, {"POST", "/leases", json{{"ttl_ms", ttl_ms}}.dump()}).body)["id"]
                 .get<std::uint64_t>();
    renewed(from);
    renewer_ = std::jthread{[this](const std::stop_token& stop) { renew(stop); }};
    while (!take(value))
      std::this_thread::sleep_for(milliseconds{200});
  }
  ~held_key() {
    renewer_.request_stop();
    renewer_.join();
    try {
      static_cast<void>(to_.ask({"DELETE", "/leases/" + std::to_string(lease_)}));
    } catch (const std::exception&) {
      // It ends by itself.
    }
  }
  held_key(const held_key&) = delete;
  held_key& operator=(const held_key&) = delete;

  /// How long nobody else can have it yet, for sure.
  [[nodiscard]] milliseconds left() const {
    return std::chrono::duration_cast<milliseconds>(clock::time_point{clock::duration{until_.load()}} -
                                                    clock::now());
  }

private:
  /// \pre asked no earlier than `from`
  void renewed(clock::time_point from) { until_ = (from + milliseconds{ttl_}).time_since_epoch().count(); }
  bool take(const std::string& value) {
    if (left() <= milliseconds{0})
      throw std::runtime_error{"the lease expired while another client held the key"};
    request r{"PUT", "/kv/" + percent_encoded(key_) + "?lease=" + std::to_string(lease_), value};
    r.fields["If-None-Match"] = "*";
    const auto answer = to_.ask(r);
    if (answer.status != 200 && answer.status != 412)
      throw refused{answer};
    return answer.status == 200;
  }
  void renew(const std::stop_token& stop) {
    while (!stop.stop_requested()) {
      const auto from = clock::now();
      try {
        const auto answer = renews_.ask({"PUT", "/leases/" + std::to_string(lease_)});
        if (answer.status == 200)
          renewed(from);
        // Somebody has ended it: the next may hold the key already.
        if (answer.status == 404) {
          until_ = 0;
          return;
        }
      } catch (const std::exception&) {
        // The next one may get through; the key is held until its time is over.
      }
      while (!stop.stop_requested() && clock::now() - from < milliseconds{ttl_ / 4})
        std::this_thread::sleep_for(milliseconds{10});
    }
  }

  endpoints to_;
  endpoints renews_;
  std::string key_;
  std::uint64_t ttl_;
  std::uint64_t lease_ = 0;
  std::atomic<clock::rep> until_{0};
  std::jthread renewer_;
};

volatile std::sig_atomic_t stopped_by = 0;

}  // namespace

int run_locked(const common& c, const std::string& name, std::uint64_t ttl_ms,
               std::vector<std::string> words) {
  if (!words.empty() && words.front() == "--")
    words.erase(words.begin());
  if (words.empty())
    throw std::invalid_argument{"no program to run was given"};
  const held_key held{c, name, "held", ttl_ms};
  const auto parent = getpid();
  const auto child = fork();
  if (child == 0) {
    // Without this program nobody renews the lock.
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
      _exit(failed);
    std::vector<char*> arguments;
    arguments.reserve(words.size() + 1);
    for (auto& w : words)
      arguments.push_back(w.data());
    arguments.push_back(nullptr);
    execvp(arguments[0], arguments.data());
    std::fprintf(stderr, "quorate: %s cannot be run\n", arguments[0]);
    _exit(127);
  }
  for (const auto signal : {SIGTERM, SIGINT, SIGHUP})
    std::signal(signal, [](int which) { stopped_by = which; });
  int status = 0;
  auto told = false;
  while (waitpid(child, &status, WNOHANG) == 0) {
    if (const int which = std::exchange(stopped_by, 0); which != 0)
      kill(child, which);
    const auto left = held.left();
    if (left < milliseconds{ttl_ms / 4} && !std::exchange(told, true)) {
      std::fprintf(stderr, "quorate: the lock cannot be renewed; terminating %s\n", words[0].c_str());
      kill(child, SIGTERM);
    }
    if (left < milliseconds{ttl_ms / 20})
      kill(child, SIGKILL);
    std::this_thread::sleep_for(milliseconds{10});
  }
  return told ? failed : WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int stand_for(const common& c, const std::string& name, const std::string& value, std::uint64_t ttl_ms) {
  const held_key held{c, name, value, ttl_ms};
  print("elected\n");
  std::fflush(stdout);
  for (const auto signal : {SIGTERM, SIGINT, SIGHUP})
    std::signal(signal, [](int which) { stopped_by = which; });
  while (held.left() > milliseconds{ttl_ms / 20} && stopped_by == 0)
    std::this_thread::sleep_for(milliseconds{10});
  if (stopped_by != 0)
    return done;
  std::fprintf(stderr, "quorate: the lease cannot be renewed; another candidate may be elected now\n");
  return failed;
}

}  // namespace quorate::cli
