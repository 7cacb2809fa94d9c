// SPDX-License-Identifier: BSD-3-Clause
// Actors on the event loop: who is heard when.
#include "runtime/transport/event_loop.hpp"

#include "actors/shell/io_bound.hpp"
#include "actors/shell/type_ids.hpp"
#include "runtime/messages/shell/register_messages.hpp"
#include "runtime/transport/transport.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/io/middleman.hpp>
#include <caf/send.hpp>
#include <doctest/doctest.h>

#include <atomic>
#include <future>
#include <thread>

using namespace quorate;
using namespace std::chrono_literals;

namespace event_loop_test {

namespace {

struct loop_system {
  loop_system() {
    static const auto registered = [] {
      register_messages();
      transport::register_messages();
      return true;
    }();
    REQUIRE(registered);
    config.set("caf.scheduler.max-threads", 1);
    config.load<caf::io::middleman, event_loop>();
    system = std::make_unique<caf::actor_system>(config);
    loop = &dynamic_cast<event_loop&>(system->middleman().backend());
  }
  /// Runs `f` on the loop, and returns what it does; nothing after 10 s.
  template <class F>
  auto on_loop(F f) {
    auto done = std::make_shared<std::promise<decltype(f())>>();
    auto result = done->get_future();
    loop->post([done, f]() mutable { done->set_value(f()); });
    REQUIRE(result.wait_for(10s) == std::future_status::ready);
    return result.get();
  }
  /// Blocks the loop while `posts` runs, so that no alarm rings between the functions that it posts.
  template <class F>
  void while_blocked(F posts) {
    const auto blocked = std::make_shared<std::promise<void>>();
    const auto is_blocked = blocked->get_future();
    std::promise<void> release;
    loop->post([blocked, released = release.get_future().share()] {
      blocked->set_value();
      released.wait();
    });
    REQUIRE(is_blocked.wait_for(10s) == std::future_status::ready);
    posts();
    release.set_value();
  }

  caf::actor_system_config config;
  std::unique_ptr<caf::actor_system> system;
  event_loop* loop = nullptr;
};

/// Says each number to the next one, less one, until it is 0.
class passer : public caf::event_based_actor {
public:
  passer(caf::actor_config& config, std::atomic<std::uint64_t>& heard)
      : event_based_actor(config), heard_(heard) {}
  caf::behavior make_behavior() override {
    return {[this](const caf::actor& next) { next_ = next; },
            [this](std::uint64_t left) {
              ++heard_;
              if (left > 0)
                send(next_, left - 1);
              else
                next_ = nullptr;
            }};
  }

  /// They hold each other.
  void on_exit() override { next_ = nullptr; }

private:
  std::atomic<std::uint64_t>& heard_;
  caf::actor next_;
};

/// That know each other.
std::pair<caf::actor, caf::actor> two_passers(const loop_system& s, std::atomic<std::uint64_t>& heard) {
  const caf::actor one = s.system->spawn<io_bound<passer>>(s.loop, heard);
  const caf::actor two = s.system->spawn<io_bound<passer>>(s.loop, heard);
  caf::anon_send(one, two);
  caf::anon_send(two, one);
  // A new actor stays on CAF's scheduler until its mailbox is empty. The only worker runs this after both.
  const auto left_scheduler = std::make_shared<std::promise<void>>();
  auto has_left = left_scheduler->get_future();
  s.system->spawn([left_scheduler] { left_scheduler->set_value(); });
  REQUIRE(has_left.wait_for(10s) == std::future_status::ready);
  return {one, two};
}

void until(const std::function<bool()>& done) {
  const auto end = std::chrono::steady_clock::now() + 10s;
  while (!done() && std::chrono::steady_clock::now() < end)
    std::this_thread::sleep_for(1ms);
  CHECK(done());
}

/// Notes who was woken, and when.
class sleeper : public caf::event_based_actor {
public:
  struct notes {
    std::mutex mutex;
    std::vector<std::pair<time_point, time_point>> rung;  ///< when it should, when it did
    std::size_t size() {
      const std::lock_guard lock{mutex};
      return rung.size();
    }
  };
  sleeper(caf::actor_config& config, notes& to) : event_based_actor(config), to_(to) {}
  caf::behavior make_behavior() override {
    return {[this](const role_alarm& alarm) {
      const std::lock_guard lock{to_.mutex};
      to_.rung.emplace_back(alarm.at, std::chrono::duration_cast<time_point>(
                                          std::chrono::steady_clock::now().time_since_epoch()));
    }};
  }

private:
  notes& to_;
};

}  // namespace

TEST_CASE("what actors on the loop say to each other costs no look at the sockets") {
  std::atomic<std::uint64_t> heard{0};
  loop_system s;
  const auto [one, two] = two_passers(s, heard);
  until([&] { return s.on_loop([] { return true; }); });
  constexpr std::uint64_t messages = 300;
  const auto before = s.on_loop([loop = s.loop] { return loop->turns(); });
  caf::anon_send(one, messages - 1);
  until([&] { return heard == messages; });
  const auto after = s.on_loop([loop = s.loop] { return loop->turns(); });
  MESSAGE(messages << " messages took " << after - before << " turns");
  // CAF's own loop takes one for each. Here it depends on how long they take: a busy machine may stop this process at any time.
  CHECK(after - before < messages / 4);
}

TEST_CASE("each post wakes an idle loop, which then sleeps again") {
  loop_system s;
  const auto turns = [&] { return s.on_loop([loop = s.loop] { return loop->turns(); }); };
  auto before = turns();
  for (int i = 0; i < 200; ++i)
    before = turns();
  std::this_thread::sleep_for(20ms);
  CHECK(turns() - before < 50);
}

TEST_CASE("a loop whose actors never fall silent hears others") {
  std::atomic<std::uint64_t> heard{0};
  loop_system s;
  const auto [one, two] = two_passers(s, heard);
  caf::anon_send(one, std::uint64_t{1} << 62);
  until([&] { return heard > 1'000; });
  for (int i = 0; i < 20; ++i)
    CHECK(s.on_loop([] { return true; }));
  sleeper::notes notes;
  const auto sleeps = s.system->spawn<io_bound<sleeper>>(s.loop, notes);
  s.loop->wake(caf::actor_cast<caf::strong_actor_ptr>(sleeps), time_point{0});
  until([&] { return notes.size() == 1; });
  for (const auto& a : {one, two, sleeps})
    caf::anon_send_exit(a, caf::exit_reason::kill);
}

TEST_CASE("actors are heard in the order in which they were spoken to, whatever thread speaks") {
  loop_system s;
  constexpr int threads = 3;
  constexpr int each = 2'000;
  std::vector<std::pair<int, int>> heard;
  std::vector<std::thread> speakers;
  speakers.reserve(threads);
  for (int t = 0; t < threads; ++t)
    speakers.emplace_back([&, t] {
      for (int i = 0; i < each; ++i)
        s.loop->post([&heard, t, i] { heard.emplace_back(t, i); });
    });
  for (auto& t : speakers)
    t.join();
  REQUIRE(s.on_loop([&] { return heard.size(); }) == threads * each);
  std::vector<int> next(threads);
  for (const auto& [t, i] : heard)
    CHECK(next[static_cast<std::size_t>(t)]++ == i);
}

TEST_CASE("the loop wakes actors in time, and nobody once it is stopped") {
  sleeper::notes notes;
  loop_system s;
  const auto sleeps = s.system->spawn<io_bound<sleeper>>(s.loop, notes);
  const auto who = caf::actor_cast<caf::strong_actor_ptr>(sleeps);
  const auto now =
      std::chrono::duration_cast<time_point>(std::chrono::steady_clock::now().time_since_epoch());
  // A time that has long passed, while nothing else keeps the loop awake.
  s.loop->wake(who, time_point{0});
  until([&] { return notes.size() == 1; });
  notes.rung.clear();
  // The last one comes first, from this thread and from the loop's own.
  s.while_blocked([&] {
    s.loop->wake(who, now + 60ms);
    s.loop->wake(who, now + 30ms);
    s.loop->post([loop = s.loop, who, now] { loop->wake(who, now + 20ms); });
  });
  until([&] { return notes.size() == 3; });
  for (std::size_t i = 0; i < notes.rung.size(); ++i) {
    CHECK(notes.rung[i].first == now + std::array{20ms, 30ms, 60ms}[i]);
    CHECK(notes.rung[i].second >= notes.rung[i].first);
  }
  s.while_blocked([&] {
    s.loop->wake(who, now + 100ms);
    s.loop->stop();
  });
  s.loop->wake(who, now);
  std::this_thread::sleep_for(150ms);
  CHECK(notes.size() == 3);
}

TEST_CASE("a loop with an alarm that is far away ends when its system does") {
  sleeper::notes notes;
  loop_system s;
  const auto sleeps = s.system->spawn<io_bound<sleeper>>(s.loop, notes);
  s.loop->wake(caf::actor_cast<caf::strong_actor_ptr>(sleeps), time_point{std::chrono::hours{1'000'000}});
  s.on_loop([] { return true; });
  // CAF waits for its actors.
  caf::anon_send_exit(sleeps, caf::exit_reason::kill);
  s.system.reset();
  CHECK(notes.size() == 0);
}

TEST_CASE(
    "a function that the loop posts runs after the actors that are ready, even if they never fall silent") {
  std::atomic<std::uint64_t> heard{0};
  std::atomic<bool> has_waited = false;
  loop_system s;
  const auto actors = two_passers(s, heard);
  caf::anon_send(actors.first, std::uint64_t{1} << 62);
  // New actors take their first turn on CAF's scheduler.
  until([&] { return heard > 1'000; });
  // A turn may end just after the outer function, so this can take several attempts.
  until([&] {
    s.loop->post([&, loop = s.loop] {
      loop->post([&, before = heard.load()] { has_waited = has_waited || heard > before; });
    });
    return has_waited.load();
  });
  for (const auto& a : {actors.first, actors.second})
    caf::anon_send_exit(a, caf::exit_reason::kill);
}

}  // namespace event_loop_test
