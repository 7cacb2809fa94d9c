// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/worker_pool.hpp"

#include <caf/actor_system.hpp>
#include <caf/intrusive_ptr.hpp>
#include <caf/resumable.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>

namespace quorate {

worker_pool::worker_pool(caf::actor_system& system, const char* name, std::size_t threads_max)
    : caf::execution_unit(&system), name_(name), threads_max_(threads_max) {
  ::sem_init(&ready_, 0, 0);
}

worker_pool::~worker_pool() {
  stop();
  ::sem_destroy(&ready_);
}

void worker_pool::exec_later(caf::resumable* actor) {
  // Few, because one message may take long while other actors wait.
  constexpr std::size_t messages_per_turn = 4;
  if (actor->subtype() != caf::resumable::io_actor) {
    system().scheduler().enqueue(actor);
    return;
  }
  post([this, held = caf::intrusive_ptr<caf::resumable>{actor, false}]() mutable {
    if (held->resume(this, messages_per_turn) == caf::resumable::resume_later)
      exec_later(held.release());
  });
}

void worker_pool::post(std::function<void()> work) {
  {
    const std::lock_guard lock{mutex_};
    if (stopping_)
      return;
    queue_.push_back(std::move(work));
    if (queue_.size() > idle_ && threads_.size() < threads_max_)
      threads_.push_back(system().launch_thread(name_, [this] { run(); }));
  }
  ::sem_post(&ready_);
}

void worker_pool::stop() {
  std::deque<std::function<void()>> dropped;
  std::vector<std::thread> threads;
  {
    const std::lock_guard lock{mutex_};
    stopping_ = true;
    dropped.swap(queue_);
    threads.swap(threads_);
  }
  for (auto left = threads.size(); left > 0; --left)
    ::sem_post(&ready_);
  for (auto& thread : threads)
    thread.join();
}

void worker_pool::run() {
  for (;;) {
    std::function<void()> work;
    {
      std::unique_lock lock{mutex_};
      ++idle_;
      lock.unlock();
      while (::sem_wait(&ready_) != 0)
        ;  // interrupted by a signal
      lock.lock();
      --idle_;
      if (stopping_)
        return;
      work = std::move(queue_.front());
      queue_.pop_front();
    }
    work();
  }
}

}  // namespace quorate
