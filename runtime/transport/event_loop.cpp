// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/event_loop.hpp"

#include "actors/shell/type_ids.hpp"
#include "runtime/transport/accounts.hpp"

#include <caf/actor_system.hpp>
#include <caf/scheduler/abstract_coordinator.hpp>

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <thread>
#include <utility>

namespace quorate {

namespace {

/// Messages that an actor handles before the next one's turn.
constexpr std::size_t messages_at_once = 64;
/// The clock is looked at once for so many actors.
constexpr std::size_t between_looks = 8;

}  // namespace

// --- what waits for its time ---------------------------------------------------------------------

event_loop::timer::timer(event_loop& loop)
    : event_handler(loop, ::timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC)) {}

void event_loop::timer::set(std::optional<time_point> at) {
  if (!rang_ && at == at_)
    return;
  if (!is_heard())
    activate();
  // That it has rung is forgotten with this, too: nobody has to read it. A time of 0 would be never.
  const auto ns =
      at ? std::max<std::int64_t>(std::chrono::duration_cast<std::chrono::nanoseconds>(*at).count(), 1) : 0;
  const itimerspec when{{0, 0},
                        {static_cast<time_t>(ns / 1'000'000'000), static_cast<long>(ns % 1'000'000'000)}};
  ::timerfd_settime(fd(), TFD_TIMER_ABSTIME, &when, nullptr);
  at_ = at;
  rang_ = false;
}

void event_loop::wake(caf::strong_actor_ptr who, time_point at) {
  if (is_own_thread())
    add_alarm(std::move(who), at);
  else
    post([this, to = std::move(who), at] { add_alarm(to, at); });
}

void event_loop::add_alarm(caf::strong_actor_ptr who, time_point at) {
  if (!stopping_)
    alarms_.emplace(at, std::move(who));
}

void event_loop::stop() {
  post([this] {
    stopping_ = true;
    alarms_.clear();
  });
}

void event_loop::ring(time_point now) {
  while (!alarms_.empty() && alarms_.begin()->first <= now) {
    const auto due = alarms_.extract(alarms_.begin());
    due.mapped()->enqueue(nullptr, caf::make_message_id(), caf::make_message(role_alarm{due.key()}), this);
  }
}

// --- what is ready -------------------------------------------------------------------------------

event_loop::event_loop(caf::actor_system* system)
    : default_multiplexer(system), timer_(*this), waker_(*this) {}

event_loop::~event_loop() {
  take_posted();
  for (const auto* left : {&posted_here_, &ready_})
    for (auto* what : *left)
      caf::scheduler::abstract_coordinator::cleanup_and_release(what);
}

event_loop::waker::waker(event_loop& loop) : event_handler(loop, ::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
  // CAF queues the handler's mask plus EPOLLIN, and then adds the descriptor to epoll if the handler's mask is 0.
  eventbf(static_cast<int>(EPOLLET));
  activate();
  eventbf(0);
  loop.handle_internal_events();
}

bool event_loop::is_own_thread() const {
  return std::this_thread::get_id() == thread_id();
}

void event_loop::exec_later(caf::resumable* what) {
  const auto kind = what->subtype();
  if (kind != caf::resumable::io_actor && kind != caf::resumable::function_object) {
    system().scheduler().enqueue(what);
    return;
  }
  if (is_own_thread()) {
    (kind == caf::resumable::function_object ? posted_here_ : ready_).push_back(what);
    return;
  }
  auto wakes = false;
  {
    const std::lock_guard lock{mutex_};
    wakes = std::exchange(needs_waking_, false);
    posted_.push_back(what);
  }
  if (wakes)
    ::eventfd_write(waker_.fd(), 1);
}

bool event_loop::announce_sleep() {
  const std::lock_guard lock{mutex_};
  needs_waking_ = posted_.empty();
  return needs_waking_;
}

void event_loop::take_posted() {
  {
    const std::lock_guard lock{mutex_};
    needs_waking_ = false;
    taken_.swap(posted_);
  }
  ready_.insert(ready_.end(), taken_.begin(), taken_.end());
  taken_.clear();
}

void event_loop::run_one(caf::resumable* what) {
  switch (what->resume(this, messages_at_once)) {
  case caf::resumable::resume_later:
    ready_.push_back(what);
    break;
  case caf::resumable::shutdown_execution_unit:
    break;
  default:
    caf::intrusive_ptr_release(what);
  }
}

void event_loop::run_ready() {
  const auto began = account_now();
  ring(began);
  const auto run_first = [this](std::deque<caf::resumable*>& queue) {
    auto* what = queue.front();
    queue.pop_front();
    run_one(what);
  };
  for (std::size_t n = 1; !ready_.empty(); ++n) {
    run_first(ready_);
    if (n % between_looks == 0 && account_now() - began >= turn_time)
      break;
  }
  for (auto left = posted_here_.size(); left > 0; --left)
    run_first(posted_here_);
  handle_internal_events();
}

void event_loop::turn(bool may_wait) {
  const auto waits = may_wait && idle() && announce_sleep();
  if (waits) {
    timer_.set(alarms_.empty() ? std::nullopt : std::optional{alarms_.begin()->first});
    handle_internal_events();
  }
  poll_once(waits);
  take_posted();
  ++turns_;
  run_ready();
}

bool event_loop::try_run_once() {
  const auto any = !idle();
  turn(false);
  return any;
}

void event_loop::run_once() {
  turn(true);
}

void event_loop::run() {
  // Until CAF has closed its own, and all sockets with it. The waker and the timer stay.
  while (num_socket_handlers() > (timer_.is_heard() ? 2U : 1U))
    turn(true);
}

void remove_and_release(caf::io::network::event_handler& socket, caf::io::network::operation direction,
                        caf::io::network::manager& owner) {
  auto& loop = socket.backend();
  loop.del(direction, socket.fd(), &socket);
  if ((socket.eventbf() & (direction == caf::io::network::operation::read ? EPOLLIN : EPOLLOUT)) != 0)
    return;
  // The caller still uses the owner.
  loop.post([kept = caf::intrusive_ptr{&owner}] {});
  socket.removed_from_loop(direction);
}

}  // namespace quorate
