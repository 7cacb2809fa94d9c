// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/observe/span_export.hpp"

#include "actors/wording.hpp"
#include "runtime/base/http_client/connection.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <iterator>
#include <mutex>
#include <random>
#include <thread>

namespace quorate {

namespace {

using namespace std::chrono_literals;

constexpr auto gathered_for = 1s;
constexpr auto again_after = 1s;  // twice as long each time
constexpr auto again_after_max = 60s;
constexpr auto export_timeout = 10s;
constexpr auto last_export_timeout = 1s;
constexpr int export_attempts_max = 6;

struct export_result {
  bool accepted = false;
  bool retryable = false;
  std::chrono::seconds retry_after{};  ///< the collector's wish; zero if it has none
  std::string fault = {};
  std::uint64_t rejected = 0;  ///< spans of an accepted request
};

/// Source: OpenTelemetry Protocol specification, "Partial Success".
void read_partial_success(const std::string& body, export_result& out) {
  constexpr std::size_t message_bytes_max = 300;
  const auto response = nlohmann::json::parse(body, nullptr, false);
  const auto partial = response.find("partialSuccess");
  if (partial == response.end() || !partial->is_object())
    return;
  // Protobuf's JSON mapping allows a number or a string.
  const auto text_of = [&](const char* name) {
    const auto field = partial->value(name, nlohmann::json(""));
    return field.is_string() ? field.get<std::string>() : field.is_number() ? field.dump() : "";
  };
  const auto count = text_of("rejectedSpans");
  std::from_chars(count.data(), count.data() + count.size(), out.rejected);
  if (out.rejected > 0)
    out.fault = "it has rejected " + std::to_string(out.rejected) +
                " spans: " + printable(text_of("errorMessage").substr(0, message_bytes_max));
}

/// Source: OpenTelemetry Protocol specification, "OTLP/HTTP Response".
export_result export_batch(http_client::connection& collector, const http_client::request& request) {
  constexpr std::size_t read_bytes_max = 16'384;
  export_result out;
  std::string body;
  // The status decides, even if the body never ends.
  const auto result = collector.send(
      request,
      {.deadline = std::chrono::steady_clock::now() + export_timeout, .body_bytes_max = std::size_t{1} << 20},
      {[&out](const http_client::response&, http_client::limits&) { out.accepted = true; },
       [&body](std::string_view part) {
         body += part.substr(0, read_bytes_max - body.size());
         return true;
       }});
  if (out.accepted) {
    read_partial_success(body, out);
    return out;
  }
  if (const auto* failed = std::get_if<http_client::error>(&result)) {
    out.retryable = failed->cause == http_client::error::kind::network ||
                    failed->cause == http_client::error::kind::timeout;
    out.fault = failed->message;
    return out;
  }
  const auto& response = std::get<http_client::response>(result);
  out.fault = "it responds with the status " + std::to_string(response.status);
  out.retryable = response.status == 429 || (response.status >= 502 && response.status <= 504);
  const auto delay = response.field("retry-after");
  std::uint32_t seconds = 0;
  std::from_chars(delay.data(), delay.data() + delay.size(), seconds);
  out.retry_after = std::chrono::seconds{seconds};
  return out;
}

}  // namespace

/// What the exporter and its thread have in common: the thread may wait for a name or an answer when the exporter is long gone.
struct span_export::shared {
  shared(collector_place place, std::function<std::string(const std::vector<span>&)> body)
      : to(std::move(place)), text(std::move(body)) {}

  const collector_place to;
  const std::function<std::string(const std::vector<span>&)> text;
  std::atomic<std::uint64_t> dropped = 0;
  std::mutex mutex;
  std::condition_variable changed;
  std::deque<span> waiting;
  std::string fault;
  bool stopped = false;
  bool has_ended = false;  ///< the thread

  void run();
};

span_export::span_export(collector_place to, std::function<std::string(const std::vector<span>&)> text)
    : shared_(std::make_shared<shared>(std::move(to), std::move(text))) {
  std::thread{[own = shared_] { own->run(); }}.detach();
}

span_export::~span_export() {
  std::unique_lock lock{shared_->mutex};
  shared_->stopped = true;
  shared_->changed.notify_all();
  shared_->changed.wait_for(lock, last_export_timeout, [this] { return shared_->has_ended; });
}

std::uint64_t span_export::dropped() const {
  return shared_->dropped;
}

std::string span_export::fault() const {
  const std::lock_guard lock{shared_->mutex};
  return shared_->fault;
}

void span_export::add(std::vector<span> spans) {
  auto& s = *shared_;
  const std::lock_guard lock{s.mutex};
  const auto fits = std::min(spans.size(), waiting_max - std::min(waiting_max, s.waiting.size()));
  s.dropped += spans.size() - fits;
  std::move(spans.begin(), spans.begin() + static_cast<std::ptrdiff_t>(fits), std::back_inserter(s.waiting));
  if (s.waiting.size() >= batch_max)
    s.changed.notify_all();
}

void span_export::shared::run() {
  std::uint16_t port = 0;
  std::from_chars(to.port.data(), to.port.data() + to.port.size(), port);
  http_client::connection collector{{to.host, port}};
  std::minstd_rand random{std::random_device{}()};
  std::chrono::seconds patience = again_after;
  std::unique_lock lock{mutex};
  while (!stopped || !waiting.empty()) {
    changed.wait_for(lock, gathered_for, [&] { return stopped || waiting.size() >= batch_max; });
    if (waiting.empty())
      continue;
    const auto count = static_cast<std::ptrdiff_t>(std::min(waiting.size(), batch_max));
    std::vector<span> batch(std::make_move_iterator(waiting.begin()),
                            std::make_move_iterator(waiting.begin() + count));
    waiting.erase(waiting.begin(), waiting.begin() + count);
    lock.unlock();
    const http_client::request request{"POST", to.path, text(batch), {{"Content-Type", "application/json"}}};
    lock.lock();
    for (auto attempt = 1;; ++attempt) {
      const auto is_last = stopped;
      lock.unlock();
      const auto result = export_batch(collector, request);
      lock.lock();
      fault = result.fault;
      if (result.accepted) {
        dropped += std::min<std::uint64_t>(result.rejected, batch.size());
        patience = again_after;
        break;
      }
      if (is_last) {
        waiting.clear();
        break;
      }
      const auto gives_up = !result.retryable || attempt == export_attempts_max;
      if (gives_up)
        dropped += batch.size();
      // The jitter keeps the nodes from returning to a recovering collector together.
      const auto pause = std::clamp<std::chrono::seconds>(result.retry_after, patience, again_after_max) +
                         std::chrono::milliseconds{random() % 250};
      changed.wait_for(lock, pause, [&] { return stopped; });
      patience = std::min<std::chrono::seconds>(2 * patience, again_after_max);
      if (gives_up)
        break;
    }
  }
  has_ended = true;
  changed.notify_all();
}

}  // namespace quorate
