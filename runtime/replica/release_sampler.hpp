// SPDX-License-Identifier: BSD-3-Clause
// Chooses the batches on which a new release is tried before it computes any result.
#pragma once

#include "runtime/replica/batch_record.hpp"

#include <map>

namespace quorate {

/// A replica whose program is not yet its group's only follows records. It also executes some of their batches in a probe, so that a
/// rollout stops at the first node if the release crashes.
class release_sampler {
public:
  /// Whether to sample the batch that has this record. Each type of message is sampled a few times, and then one batch a second.
  [[nodiscard]] bool wants(std::string_view record, time_point now);
  /// Takes the record of a trial_kind::sample.
  void sampled(std::string_view record);

  /// The first call that has crashed.
  [[nodiscard]] const std::optional<wire::HandlerCall>& failure() const { return failure_; }

private:
  std::map<std::pair<std::string, std::string>, std::size_t> samples_;  ///< by actor and message
  std::optional<time_point> sampled_at_;
  std::optional<wire::HandlerCall> failure_;
};

}  // namespace quorate
