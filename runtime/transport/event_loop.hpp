// SPDX-License-Identifier: BSD-3-Clause
// The event loop of a process: sockets, and the roles that run beside them.
#pragma once

#include "actors/shell/alarm_clock.hpp"

#include <caf/intrusive_ptr.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/network/event_handler.hpp>
#include <caf/io/network/manager.hpp>

#include <chrono>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

namespace quorate {

/// CAF's event loop, which asks the system for news once per turn and not once per message between two actors: what an actor has said
/// to another one on this loop is handled in the same turn, in the order in which it was said. A turn is bounded, so that sockets are
/// heard however much the actors have to say to each other. It wakes actors, too: those that are due when it is awake cost nothing.
/// Load it with `config.load<caf::io::middleman, event_loop>()`.
class event_loop final : public caf::io::network::default_multiplexer, public alarm_clock {
public:
  /// Between two looks at the sockets.
  static constexpr std::chrono::microseconds turn_time{500};

  explicit event_loop(caf::actor_system* system);
  ~event_loop() override;

  /// From any thread. Takes over a reference, as CAF's own does.
  void exec_later(caf::resumable* what) override;

  bool try_run_once() override;
  void run_once() override;
  void run() override;

  void wake(caf::strong_actor_ptr who, time_point at) override;
  void stop() override;

  /// How often the sockets have been looked at. The loop's own thread only.
  [[nodiscard]] std::uint64_t turns() const { return turns_; }

private:
  /// Lets another thread end the loop's sleep. It is an edge-triggered eventfd, which is never read.
  class waker final : public caf::io::network::event_handler {
  public:
    explicit waker(event_loop& loop);
    void handle_event(caf::io::network::operation) override {}
    void removed_from_loop(caf::io::network::operation) override {}
    void graceful_shutdown() override {}
  };
  /// Ends the loop's sleep when the next actor is due.
  class timer final : public caf::io::network::event_handler {
  public:
    explicit timer(event_loop& loop);
    /// Nothing: never.
    void set(std::optional<time_point> at);
    void handle_event(caf::io::network::operation) override { rang_ = true; }
    void removed_from_loop(caf::io::network::operation) override {}
    void graceful_shutdown() override {}
    [[nodiscard]] bool is_heard() const { return eventbf() != 0; }

  private:
    std::optional<time_point> at_;
    bool rang_ = false;
  };

  [[nodiscard]] bool is_own_thread() const;
  [[nodiscard]] bool idle() const { return ready_.empty() && posted_here_.empty(); }
  void turn(bool may_wait);
  void run_ready();
  void run_one(caf::resumable* what);
  /// Returns false if other threads have posted work. Otherwise the next post wakes the loop.
  [[nodiscard]] bool announce_sleep();
  void take_posted();
  void ring(time_point now);
  void add_alarm(caf::strong_actor_ptr who, time_point at);

  // The loop's own thread only. Each with a reference.
  std::deque<caf::resumable*> ready_;
  /// Functions that were posted on this thread end the turn, so that one write to a socket carries all that the turn has sent.
  std::deque<caf::resumable*> posted_here_;
  std::multimap<time_point, caf::strong_actor_ptr> alarms_;
  timer timer_;
  bool stopping_ = false;
  std::uint64_t turns_ = 0;

  std::mutex mutex_;
  std::vector<caf::resumable*> posted_;  ///< by other threads
  std::vector<caf::resumable*> taken_;   ///< of them, by the loop
  bool needs_waking_ = false;            ///< guarded by `mutex_`, like `posted_`
  waker waker_;
};

/// Removes one direction of a socket from its loop, so that the socket releases `owner`, at the end of this turn or later.
/// CAF's own removal cancels an addition of the same turn without telling the socket, and both objects then leak.
void remove_and_release(caf::io::network::event_handler& socket, caf::io::network::operation direction,
                        caf::io::network::manager& owner);

}  // namespace quorate
