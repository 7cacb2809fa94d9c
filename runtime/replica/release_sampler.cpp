// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/release_sampler.hpp"

namespace quorate {

bool release_sampler::wants(std::string_view record, time_point now) {
  constexpr std::size_t first_samples = 8;
  const auto followed = failure_ ? std::nullopt : batch_record::parse(record, true);
  // A call that has crashed the group's program says nothing about this one.
  if (!followed || !followed->crashes.empty())
    return false;
  auto is_wanted = !sampled_at_ || now - *sampled_at_ >= std::chrono::seconds{1};
  for (const auto& call : followed->calls)
    is_wanted = ++samples_[{call.actor, call.message}] <= first_samples || is_wanted;
  if (is_wanted)
    sampled_at_ = now;
  return is_wanted;
}

void release_sampler::sampled(std::string_view record) {
  if (const auto tried = batch_record::parse(record); tried && !tried->crashes.empty())
    failure_ = tried->crashes.front();
}

}  // namespace quorate
