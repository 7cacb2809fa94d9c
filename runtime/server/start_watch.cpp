// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/start_watch.hpp"

#include <utility>

namespace quorate {

namespace {

constexpr duration start_reconsidered_every = std::chrono::seconds{1};
constexpr duration majority_polled_every = std::chrono::milliseconds{20};
constexpr duration pause_when_settled = std::chrono::hours{24};

}  // namespace

start_watch::start_watch(start_outcome outcome, node_host& host, node_logger& log,
                         std::function<void()> restart)
    : outcome_(std::move(outcome)), host_(host), log_(log), restart_(std::move(restart)) {
  if (outcome_.reconsider)
    reconsidering_.emplace(std::make_shared<job_thread>(), start_reconsidered_every,
                           [this](const std::stop_token&) { return reconsider(); });
  if (!outcome_.rows_when_serving.empty())
    spending_.emplace(std::make_shared<job_thread>(), duration{},
                      [this](const std::stop_token&) { return spend_flags(); });
}

duration start_watch::reconsider() {
  if (!outcome_.reconsider)
    return pause_when_settled;
  start_decision decision;
  try {
    decision = outcome_.reconsider(host_.figures().peers.majority);
  } catch (...) {
    decision.is_final = true;  // a fatal storage error, which has been reported to the node's owner
  }
  if (decision.what == start_decision::action::run && !decision.reason.empty() &&
      std::exchange(logged_reason_, decision.reason) != decision.reason)
    log_.write(severity::warning, "node", decision.reason);
  if (decision.is_final || decision.needs_restart())
    outcome_.reconsider = nullptr;
  if (decision.needs_restart())
    restart_();
  return start_reconsidered_every;
}

duration start_watch::spend_flags() {
  if (outcome_.rows_when_serving.empty())
    return pause_when_settled;
  if (host_.figures().peers.majority)
    host_.save(std::exchange(outcome_.rows_when_serving, {}), true);
  return majority_polled_every;
}

}  // namespace quorate
