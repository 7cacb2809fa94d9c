// SPDX-License-Identifier: BSD-3-Clause
// Runs the checks of `quorate doctor` inside a node, and collects the other nodes' figures.
#pragma once

#include "runtime/ports/auth/access_control.hpp"
#include "runtime/ports/gateway/side_worker.hpp"
#include "runtime/ports/gateway/survey_backend.hpp"
#include "runtime/server/member_requests.hpp"

#include <chrono>
#include <map>
#include <optional>

namespace quorate {

/// A survey runs with its client's rights, on a thread of this object. Its result also serves later clients for a moment.
/// Invariant: clients share a result only if they have the same roles under the same rules.
class node_surveys final : public survey_backend {
public:
  explicit node_surveys(std::shared_ptr<const access_control> access) : access_(std::move(access)) {}

  /// Call it once, before the gateway serves.
  void connect(member_requests::parts parts) { members_.emplace(std::move(parts)); }
  /// Makes running and later surveys fail at once.
  void stop();

  void survey(survey_topic topic, survey_client client, callback done) override;
  void relay(std::string target, survey_client client, callback done) override;

private:
  using clock = std::chrono::steady_clock;
  using pages = std::map<survey_topic, payload>;

  /// A thread with its recent results, which only that thread uses.
  struct lane {
    struct result {
      clock::time_point finished;
      pages bodies;
    };
    std::map<std::string, result> by_audience;
    side_worker worker;
  };

  /// Passes the result of `work`, or its exception, to `done`.
  void run(side_worker& worker, std::function<payload()> work, callback done);
  [[nodiscard]] cli::common settings_for(const survey_client& client) const;
  [[nodiscard]] std::string audience_of(const principal& who) const;

  std::shared_ptr<const access_control> access_;
  std::optional<member_requests> members_;
  std::atomic<bool> is_stopped_ = false;
  // An examination may take many seconds, for which figures and repairs must not wait.
  lane findings_;
  lane figures_;
  side_worker relays_;
};

}  // namespace quorate
