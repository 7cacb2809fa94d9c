// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shell/user_query_pool.hpp"

#include "runtime/node/shell/pooled_threads.hpp"
#include "tests/runtime/server/disk_faults.hpp"

#include <doctest/doctest.h>

#include <atomic>

namespace quorate::testing::user_query_pool_test {

namespace {

/// A pool, and slow queries that end when it is destroyed or `release` is called.
struct blocked_pool {
  explicit blocked_pool(const user_query_limits& most)
      : pool{[this](std::function<void()> body) {
               ++threads;
               return std::thread{std::move(body)};
             },
             most} {}
  ~blocked_pool() { release(); }

  [[nodiscard]] bool post_slow() {
    return pool.post("slow", [this] {
      ++slow;
      released.wait(false);
    });
  }
  void release() {
    released = true;
    released.notify_all();
  }

  std::atomic<bool> released = false;
  std::atomic<int> threads = 0;
  std::atomic<int> slow = 0;
  std::atomic<int> quick = 0;
  user_query_pool pool;
};

}  // namespace

TEST_CASE("slow queries of one type get their share of the threads, and other types go on") {
  blocked_pool p{{.threads_max = 8, .threads_per_type_max = 5, .waiting_per_type_max = 100}};
  for (int i = 0; i < 20; ++i)
    REQUIRE(p.post_slow());
  REQUIRE(eventually([&] { return p.slow == 5; }));
  for (int i = 0; i < 100; ++i)
    REQUIRE(p.pool.post("quick", [&p] { ++p.quick; }));
  CHECK(eventually([&] { return p.quick == 100; }));
  CHECK(p.slow == 5);

  for (int i = 0; i < 85; ++i)
    REQUIRE(p.post_slow());
  CHECK(!p.post_slow());
  p.release();
  CHECK(eventually([&] { return p.slow == 105; }));
  CHECK(p.threads <= 8);
}

TEST_CASE("a burst of quick queries starts few threads") {
  blocked_pool p{{.quick_max = 2, .slow_after = std::chrono::hours{1}}};
  for (int i = 0; i < 5'000; ++i)
    REQUIRE(p.pool.post("quick", [&p] { ++p.quick; }));
  CHECK(eventually([&] { return p.quick == 5'000; }));
  CHECK(p.threads <= 3);
}

TEST_CASE("a batch that has waited on an executor thread keeps the next one off the event loop") {
  std::atomic<bool> ended = false;
  blocked_pool p{{}};
  const auto threads = pooled_execution(p.pool, group_id{0}, {}, [&](log_index) {
    ended = true;
    ended.notify_all();
  });
  CHECK(threads->try_here([] {}));
  threads->run_elsewhere(log_index{0}, [] { std::this_thread::sleep_for(std::chrono::milliseconds{100}); });
  ended.wait(false);
  CHECK(!threads->try_here([] {}));
}

}  // namespace quorate::testing::user_query_pool_test
