// SPDX-License-Identifier: BSD-3-Clause
// Has a running node use new certificates.
#pragma once

#include "runtime/base/tls/tls_context.hpp"

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

namespace quorate {

/// Looks every five seconds, and when it is asked to, whether a context's files are others; says when they count, once a minute why they
/// do not, and in time that a certificate of the chain ends.
class tls_watch {
public:
  static constexpr std::chrono::seconds every{5};

  struct listener {
    std::function<void(const std::string& line)> good;
    std::function<void(const std::string& line)> bad;
  };

  tls_watch(std::shared_ptr<tls_context> context, listener tell);
  ~tls_watch();
  tls_watch(const tls_watch&) = delete;
  tls_watch& operator=(const tls_watch&) = delete;

  /// At once. From any thread.
  void look();
  /// See tls_context.
  [[nodiscard]] std::chrono::seconds left() const { return context_->left(); }
  [[nodiscard]] std::vector<certificate_expiry> expiries() const { return context_->expiries(); }

private:
  void run();
  void look_now();
  void mind_end();

  std::shared_ptr<tls_context> context_;
  listener tell_;
  std::string last_fault_;
  std::chrono::steady_clock::time_point told_{};
  std::vector<std::time_t> next_warning_;  ///< for each of the context's expiries
  std::mutex mutex_;
  std::condition_variable changed_;
  bool asked_ = false;
  bool stopped_ = false;
  std::thread thread_;
};

}  // namespace quorate
