// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shell/pooled_threads.hpp"

#include "actors/ensure.hpp"
#include "actors/shell/worker_pool.hpp"
#include "runtime/node/shell/user_query_pool.hpp"

#include <atomic>

namespace quorate {

namespace {

class pool_execution final : public execution_threads {
public:
  pool_execution(user_query_pool& pool, std::weak_ptr<const void> store,
                 std::function<void(log_index)> notify)
      : pool_(pool), store_(std::move(store)), notify_(std::move(notify)) {}

  bool try_here(const std::function<void()>& work) override {
    const auto began = clock::now();
    if (began < avoid_loop_until_)
      return false;
    work();
    // Even a single row may come from a slow disk. The loop then spends at most a hundredth of its time waiting.
    if (const auto took = clock::now() - began; took > slow_after)
      avoid_loop_until_ = began + 100 * took;
    return true;
  }

  void run_elsewhere(log_index index, std::function<void()> work) override {
    const auto posted =
        pool_.post({}, [index, store = store_.lock(), work = std::move(work), notify = notify_] {
          work();
          notify(index);
        });
    ENSURE(posted, "a replica has outlived the executor threads");
  }

private:
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds slow_after{2};

  user_query_pool& pool_;
  std::weak_ptr<const void> store_;
  std::function<void(log_index)> notify_;
  clock::time_point avoid_loop_until_;
};

/// Calls that are shared among threads. A thread that comes late finds none left, and does not touch `work`.
struct shared_calls {
  const std::function<void(std::size_t)>* work = nullptr;
  std::size_t count = 0;
  std::atomic<std::size_t> begun = 0;
  std::mutex mutex;
  std::condition_variable all_ended;
  std::size_t ended = 0;

  void take_part() {
    for (auto call = begun++; call < count; call = begun++) {
      (*work)(call);
      const std::lock_guard lock{mutex};
      if (++ended == count)
        all_ended.notify_one();
    }
  }
};

}  // namespace

std::shared_ptr<execution_threads> pooled_execution(user_query_pool& pool, std::weak_ptr<const void> store,
                                                    std::function<void(log_index)> notify) {
  return std::make_shared<pool_execution>(pool, std::move(store), std::move(notify));
}

read_threads pooled_reads(worker_pool& pool, std::size_t lanes) {
  return {lanes, [&pool](std::size_t count, const std::function<void(std::size_t)>& work) {
            const auto calls = std::make_shared<shared_calls>();
            calls->work = &work;
            calls->count = count;
            for (std::size_t helper = 1; helper < count; ++helper)
              pool.post([calls] { calls->take_part(); });
            calls->take_part();
            std::unique_lock lock{calls->mutex};
            calls->all_ended.wait(lock, [&] { return calls->ended == count; });
          }};
}

}  // namespace quorate
