// SPDX-License-Identifier: BSD-3-Clause
// Load through the C++ client.
#pragma once

#include "actors/service.hpp"
#include "runtime/client/client.hpp"
#include "tests/bench/parts/figures.hpp"

#include <atomic>
#include <deque>
#include <future>
#include <vector>

namespace quorate::bench {

/// Keeps so many commands outstanding. Everything but the counters runs on the client's thread.
class closed_loop {
public:
  closed_loop(quorate::client& client, std::size_t bytes)
      : client_(client), value_(quorate::to_service(quorate::append_log_service, std::string(bytes, 'x'))) {}

  void start(std::size_t outstanding) {
    outstanding_ = outstanding;
    for (std::size_t i = 0; i < outstanding; ++i)
      ask();
  }
  /// No more questions; returns when the last one has been answered.
  void stop() {
    asking_ = false;
    done_.get_future().wait();
  }
  [[nodiscard]] speed between(steady::time_point from, steady::time_point to) const {
    std::vector<nanoseconds> took;
    for (const auto& [at, t] : answers_)
      if (at >= from && at < to)
        took.push_back(t);
    return speed_of(std::move(took), to - from);
  }
  [[nodiscard]] std::uint64_t errors() const { return errors_; }
  /// Answered so far.
  [[nodiscard]] std::uint64_t count() const { return count_.load(std::memory_order_relaxed); }

private:
  void ask() {
    client_.submit("load", value_, [this, sent = steady::now()](const quorate::client::answer& a) {
      const auto now = steady::now();
      if (a.code == quorate::errc::ok) {
        answers_.emplace_back(now, now - sent);
        count_.fetch_add(1, std::memory_order_relaxed);
      } else {
        ++errors_;
      }
      if (asking_)
        ask();
      else if (--outstanding_ == 0)
        done_.set_value();
    });
  }

  quorate::client& client_;
  quorate::payload value_;
  /// No vector: while one grows, no answer is taken.
  std::deque<std::pair<steady::time_point, nanoseconds>> answers_;
  std::uint64_t errors_ = 0;
  std::size_t outstanding_ = 0;
  std::atomic<std::uint64_t> count_{0};
  std::atomic<bool> asking_{true};
  std::promise<void> done_;
};

}  // namespace quorate::bench
