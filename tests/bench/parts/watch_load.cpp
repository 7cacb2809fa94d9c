// SPDX-License-Identifier: BSD-3-Clause
#include "tests/bench/parts/watch_load.hpp"

#include "tests/harness/process/http_client.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <format>
#include <mutex>
#include <utility>

namespace quorate::bench {

namespace {

using std::chrono::milliseconds;

/// Both have a multiple of three bytes, so that they can be found in base64, too.
constexpr std::string_view prefix = "watched/k";
constexpr std::size_t digits = 9;

std::string key_of(std::size_t number) {
  return std::format("{}{:0{}}", prefix, number, digits);
}

bool write_key(testing::http_client& to, const std::string& key) {
  const auto reply = to.request("PUT", "/kv/" + std::string{"watched%2F"} + key.substr(8), "x");
  return reply && reply->status == 200;
}

struct watcher {
  int fd = -1;
  std::string input;
  std::size_t heard = 0;  ///< changes
  bool subscribed = false;
};

}  // namespace

watch_results run_watchers(const watch_plan& plan) {
  const auto epoll = ::epoll_create1(EPOLL_CLOEXEC);
  std::vector<watcher> all(plan.watchers);
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto& node = plan.nodes[i % plan.nodes.size()];
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(node.port);
    ::inet_pton(AF_INET, node.host.c_str(), &address.sin_addr);
    auto& w = all[i];
    w.fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const auto question = http_request("GET", "/watch?prefix=watched/");
    if (::connect(w.fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 ||
        ::send(w.fd, question.data(), question.size(), MSG_NOSIGNAL) < 0)
      continue;
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = i;
    ::epoll_ctl(epoll, EPOLL_CTL_ADD, w.fd, &event);
  }

  std::mutex mutex;
  std::vector<steady::time_point> asked(plan.changes);
  std::vector<nanoseconds> delays;
  const auto mark = std::string{prefix};
  std::map<std::string, std::size_t> numbers;
  for (std::size_t i = 0; i < plan.changes; ++i) {
    const auto key = key_of(i);
    numbers[key.substr(prefix.size())] = i;
  }

  std::atomic<std::size_t> subscribed{0};
  std::thread writer{[&] {
    for (int i = 0; i < 500 && subscribed < plan.watchers; ++i)
      std::this_thread::sleep_for(milliseconds{20});
    std::this_thread::sleep_for(milliseconds{200});
    testing::http_client to{plan.nodes.front(), milliseconds{5'000}};
    const auto began = steady::now();
    for (std::size_t i = 0; i < plan.changes; ++i) {
      std::this_thread::sleep_until(began + i * plan.every);
      {
        const std::lock_guard lock{mutex};
        asked[i] = steady::now();
      }
      if (!write_key(to, key_of(i)))
        std::fprintf(stderr, "a write was rejected\n");
    }
  }};

  const auto deadline = steady::now() + plan.changes * plan.every + milliseconds{25'000};
  std::size_t whole = 0;
  std::array<epoll_event, 256> events;
  std::array<char, 65'536> buffer;
  while (whole < all.size() && steady::now() < deadline) {
    const auto n = ::epoll_wait(epoll, events.data(), static_cast<int>(events.size()), 50);
    for (int e = 0; e < n; ++e) {
      auto& w = all[events[static_cast<std::size_t>(e)].data.u64];
      const auto got = ::recv(w.fd, buffer.data(), buffer.size(), 0);
      if (got <= 0) {
        ::epoll_ctl(epoll, EPOLL_CTL_DEL, w.fd, nullptr);
        continue;
      }
      w.input.append(buffer.data(), static_cast<std::size_t>(got));
      // The head, or what says that it has begun, is there.
      if (!std::exchange(w.subscribed, true))
        ++subscribed;
      const auto now = steady::now();
      std::size_t done = 0;
      for (auto at = w.input.find(mark); at != std::string::npos; at = w.input.find(mark, done)) {
        if (w.input.size() < at + mark.size() + digits)
          break;
        done = at + mark.size() + digits;
        if (const auto number = numbers.find(w.input.substr(at + mark.size(), digits));
            number != numbers.end()) {
          const std::lock_guard lock{mutex};
          delays.push_back(now - asked[number->second]);
          whole += ++w.heard == plan.changes ? 1 : 0;
        }
      }
      w.input.erase(0, std::max(done, w.input.size() > 256 ? w.input.size() - 256 : 0));
    }
  }
  writer.join();
  for (const auto& w : all)
    ::close(w.fd);
  ::close(epoll);
  watch_results out;
  out.missing = plan.watchers * plan.changes - std::min(delays.size(), plan.watchers * plan.changes);
  out.delays = speed_of(std::move(delays), plan.changes * plan.every);
  return out;
}

}  // namespace quorate::bench
