// SPDX-License-Identifier: BSD-3-Clause
// Counts and times the handlers of a node's replicated actors.
#pragma once

#include "actors/time_counts.hpp"
#include "runtime/framework/effects/handler_outlet.hpp"
#include "runtime/framework/replicated/actor_definition.hpp"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// The calls of one handler by their outcome, and the time of all of them. Thread-safe.
struct message_meter {
  std::atomic<std::uint64_t> successes = 0;
  std::atomic<std::uint64_t> rejections = 0;
  std::atomic<std::uint64_t> exceptions = 0;
  std::atomic<duration::rep> time = 0;

  void count_response(errc code, duration took) { count(code == errc::ok ? successes : rejections, took); }
  void count_exception(duration took) { count(exceptions, took); }

private:
  void count(std::atomic<std::uint64_t>& outcome, duration took) {
    outcome.fetch_add(1, std::memory_order_relaxed);
    time.fetch_add(took.count(), std::memory_order_relaxed);
  }
};

/// The totals of one actor over all groups of a node. Thread-safe. Nothing that a handler computes depends on them.
struct actor_meter {
  std::atomic<std::uint64_t> queries = 0;
  std::atomic<std::uint64_t> rejections = 0;
  std::atomic<std::uint64_t> exceptions = 0;
  std::atomic<std::uint64_t> last_thrown = 0;  ///< the identity of that command
  shared_time_counts commands;                 ///< also timers and messages
  shared_time_counts timer_lateness;
  std::vector<message_meter> messages;  ///< in the order of the actor's handlers

  /// \pre `handler` is one of `actor`, and this is its meter
  [[nodiscard]] message_meter& of(const replicated_actor& actor, const message_handler& handler) {
    return messages[static_cast<std::size_t>(&handler - actor.handlers.data())];
  }

  /// The executor repeats a command that has thrown, to separate it from its batch. That counts once.
  void count_exception(std::uint64_t identity, message_meter& message, duration took) {
    if (last_thrown.exchange(identity, std::memory_order_relaxed) == identity)
      return;
    exceptions.fetch_add(1, std::memory_order_relaxed);
    message.count_exception(took);
  }
};

/// The consumers whose workers read tasks only as events, and so would get none from feature level 10 on. Thread-safe.
class outdated_workers {
public:
  /// By workflow and consumer: the group's time at which such a worker has last held a lease.
  using sightings = std::map<std::pair<std::string, std::string>, std::uint64_t>;

  void note(const std::string& workflow, const std::string& consumer, std::uint64_t time_ms) {
    for (auto before = seen_.load();;) {
      auto after = std::make_shared<sightings>(*before);
      auto& last_ms = (*after)[{workflow, consumer}];
      last_ms = std::max(last_ms, time_ms);
      if (seen_.compare_exchange_weak(before, std::move(after)))
        return;
    }
  }
  [[nodiscard]] sightings seen() const { return *seen_.load(); }

private:
  std::atomic<std::shared_ptr<const sightings>> seen_ = std::make_shared<const sightings>();
};

struct actor_meters {
  using clock_function = time_point (*)();

  explicit actor_meters(std::span<const replicated_actor> actors = {}) : of(actors.size()) {
    for (std::size_t i = 0; i < actors.size(); ++i)
      of[i].messages = std::vector<message_meter>(actors[i].handlers.size());
  }

  std::vector<actor_meter> of;                  ///< in the order of the program's actors
  std::atomic<clock_function> clock = nullptr;  ///< monotonic; set by a node that reports the times
  std::shared_ptr<handler_outlet> outlet = std::make_shared<handler_outlet>();
  outdated_workers outdated;
};

/// Times consecutive commands with one reading of the clock each. Without a clock, they take no time.
class lap_timer {
public:
  explicit lap_timer(actor_meters::clock_function clock) : clock_(clock), last_(read()) {}

  /// Returns the time since the last call, or since the construction.
  [[nodiscard]] duration lap() {
    const auto before = last_;
    last_ = read();
    return last_ - before;
  }
  [[nodiscard]] time_point last() const { return last_; }

private:
  [[nodiscard]] time_point read() const { return clock_ != nullptr ? clock_() : time_point{}; }

  actor_meters::clock_function clock_;
  time_point last_;
};

}  // namespace quorate
