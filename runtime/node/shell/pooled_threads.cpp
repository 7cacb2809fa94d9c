// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/node/shell/pooled_threads.hpp"

#include "actors/ensure.hpp"
#include "actors/shell/worker_pool.hpp"
#include "runtime/base/files/process_limits.hpp"
#include "runtime/node/shell/user_query_pool.hpp"

#include <atomic>

#include <sys/resource.h>

namespace quorate {

namespace {

/// How often this thread has slept, as it does for a disk. Being preempted does not count.
long sleeps_of_thread() {
  rusage usage{};
  ::getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_nvcsw;
}

class pool_execution final : public execution_threads, public std::enable_shared_from_this<pool_execution> {
public:
  pool_execution(user_query_pool& pool, group_id group, std::weak_ptr<const void> store,
                 std::function<void(log_index)> notify)
      : pool_(pool), lane_(std::to_string(group.value)), store_(std::move(store)),
        notify_(std::move(notify)) {}

  [[nodiscard]] bool has_spare_cores() const override { return has_spare_cores_; }

  bool try_here(const std::function<void()>& work) override {
    if (clock::now() < avoid_loop_until_.load())
      return false;
    run_timed(work);
    return true;
  }

  void run_elsewhere(log_index index, std::function<void()> work) override {
    const auto posted =
        pool_.post(lane_, [self = shared_from_this(), index, store = store_.lock(), work = std::move(work)] {
          self->run_timed(work);
          self->notify_(index);
        });
    ENSURE(posted, "a replica has outlived the executor threads");
  }

private:
  using clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds blocked_slow_after{2};
  static constexpr std::chrono::milliseconds slow_after{20};
  static constexpr clock::duration avoided_for_max = std::chrono::seconds{10};

  /// Even a single row may come from a slow disk. Batches then stay off the loop until they have been quick for a while.
  void run_timed(const std::function<void()>& work) {
    const auto sleeps = sleeps_of_thread();
    const auto began = clock::now();
    work();
    const auto took = clock::now() - began;
    if (took > slow_after || (took > blocked_slow_after && sleeps_of_thread() != sleeps))
      avoid_loop_until_ =
          std::max(avoid_loop_until_.load(), began + took + std::min(100 * took, avoided_for_max));
  }

  user_query_pool& pool_;
  std::string lane_;
  std::weak_ptr<const void> store_;
  std::function<void(log_index)> notify_;
  /// The event loop, a port, the journal and RocksDB keep two cores busy.
  const bool has_spare_cores_ = own_limits().cpus > 2;
  std::atomic<clock::time_point> avoid_loop_until_{};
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

std::shared_ptr<execution_threads> pooled_execution(user_query_pool& pool, group_id group,
                                                    std::weak_ptr<const void> store,
                                                    std::function<void(log_index)> notify) {
  return std::make_shared<pool_execution>(pool, group, std::move(store), std::move(notify));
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
