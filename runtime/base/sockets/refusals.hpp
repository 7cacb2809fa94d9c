// SPDX-License-Identifier: BSD-3-Clause
// Tells of connections that are refused, without filling a log.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <string>

namespace quorate {

/// One line for each address and reason, and again after `repeat_after` with the number of the like. From any thread.
class refusals {
public:
  using clock = std::chrono::steady_clock;

  static constexpr std::chrono::seconds repeat_after{60};
  static constexpr std::size_t kinds_max =
      256;  ///< different ones remembered, so that nobody fills our memory

  explicit refusals(std::function<void(const std::string& line)> say) : say_(std::move(say)) {}

  void add(const std::string& address, const std::string& why);

private:
  struct kind {
    clock::time_point said;
    std::size_t unsaid = 0;
  };

  const std::function<void(const std::string&)> say_;
  std::mutex mutex_;
  std::map<std::string, kind> kinds_;
};

/// The address at the other end of a connected socket, without its port.
[[nodiscard]] std::string address_behind(int socket);

}  // namespace quorate
