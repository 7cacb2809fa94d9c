// SPDX-License-Identifier: BSD-3-Clause
// A gateway on a real socket whose backend the test plays.
#pragma once

#include "runtime/machines/append_log_format.hpp"
#include "runtime/ports/gateway/unjoined_backend.hpp"
#include "runtime/ports/http/http_gateway.hpp"
#include "runtime/ports/http/pages/pages.hpp"
#include "tests/runtime/edges/http/page_client.hpp"

#include <doctest/doctest.h>

#include <condition_variable>
#include <mutex>

namespace quorate {

/// A gateway on a free port with a backend that the test plays.
class served_gateway : private unjoined_backend {
public:
  explicit served_gateway(http_options options = {}, bool answer_at_once = true)
      : at_once_(answer_at_once), gateway_("127.0.0.1:0", named(std::move(options)), interfaces()) {
    const auto failed = gateway_.start();
    REQUIRE_MESSAGE(!failed, failed->message);
  }
  ~served_gateway() override { gateway_.stop(); }

  http_gateway& gateway() { return gateway_; }
  [[nodiscard]] page_client client(char mask = 0) const {
    page_client result{gateway_.port(), mask};
    REQUIRE(result.connected());
    return result;
  }

  /// Waits until the backend has been given so many requests in all, and returns them.
  std::vector<client_request> await(std::size_t count) {
    std::unique_lock lock{mutex_};
    const auto in_time =
        changed_.wait_for(lock, std::chrono::seconds{10}, [&] { return requests_.size() >= count; });
    REQUIRE(in_time);
    return requests_;
  }
  std::vector<std::size_t> batches() {
    std::lock_guard lock{mutex_};
    return batches_;
  }
  void set_health(health_state health) {
    std::lock_guard lock{mutex_};
    health_ = std::move(health);
  }
  /// Waits until the figures satisfy `good`.
  bool settles(const std::function<bool(const http_stats&)>& good) {
    for (int i = 0; i < 12'000; ++i) {
      if (good(gateway_.figures()))
        return true;
      std::this_thread::sleep_for(std::chrono::milliseconds{5});
    }
    return false;
  }

  static client_reply index_for(const client_request& request, std::uint64_t index) {
    return {request.id, errc::ok, payload{encode_index(index)}};
  }

private:
  [[nodiscard]] std::uint32_t level() const override { return chained_writes_level; }
  static http_options named(http_options options) {
    options.node = "n2";
    options.pages = http_pages();
    // Many tests leave requests unanswered.
    options.drain_timeout = std::min(options.drain_timeout, std::chrono::milliseconds{500});
    return options;
  }

  [[nodiscard]] health_state health() const override {
    std::lock_guard lock{mutex_};
    return health_;
  }
  [[nodiscard]] std::string cluster() const override { return R"({"name":"demo"})"; }

  void submit(std::vector<client_request> list) override {
    std::vector<client_reply> replies;
    {
      std::lock_guard lock{mutex_};
      batches_.push_back(list.size());
      for (auto& request : list) {
        if (request.kind == request_kind::write)
          replies.push_back(index_for(request, next_index_++));
        else
          replies.push_back({request.id, errc::ok, payload{log_page_writer{}.finish(0, 0, next_index_)}});
        requests_.push_back(std::move(request));
      }
    }
    changed_.notify_all();
    if (at_once_)
      gateway_.answer(std::move(replies));
  }

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<client_request> requests_;
  std::vector<std::size_t> batches_;
  std::uint64_t next_index_ = 0;
  health_state health_{true, {}};
  bool at_once_;
  http_gateway gateway_;
};

inline const std::string append_text = R"({"key":"k","value":1.0})";

/// A page of the log whose one value has so many bytes.
inline payload page_of(std::size_t bytes) {
  log_page_writer page;
  page.add({0, "k", "\"" + std::string(bytes, 'v') + "\""});
  return payload{std::move(page).finish(0, 1, 1)};
}

inline bool says(const page_reply& reply, std::string_view text) {
  return reply.body.find(text) != std::string::npos;
}

inline std::string success(std::uint64_t index) {
  return R"({"status":"success","index":)" + std::to_string(index) + R"(,"node":"n2"})";
}

}  // namespace quorate
