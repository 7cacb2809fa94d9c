// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/batch_trial.hpp"

#include "actors/ensure.hpp"

namespace quorate {

void batch_trial::prepare(const executor& from, std::shared_ptr<const store_view> state,
                          std::vector<placed_batch> batches, trial_kind kind, bool is_reported) {
  ENSURE(!batches.empty() && from.programs(), "a trial has no batch, or its group no program");
  if (rows_)
    rows_->rebase(std::move(state));
  else
    rows_.emplace(std::move(state));
  if (!runner_ || encode(runner_->point()) != encode(from.point()))
    runner_ = from.fork(*rows_);
  runner_->set_trial(kind);
  batches_ = std::move(batches);
  is_reported_ = is_reported;
}

void batch_trial::run() {
  constexpr std::size_t record_bytes_max = std::size_t{4} << 20;  // the last record may exceed it
  const auto programs = runner_->programs();
  const auto record_version = runner_->record_version();
  const auto needs_all = !agrees_on_results(*programs);
  std::size_t bytes = 0;
  for (const auto& [epoch, at, value] : std::exchange(batches_, {})) {
    const auto before = runner_->point();
    static_cast<void>(runner_->apply(value.body.view(), epoch, at, is_reported_));
    const auto& digest = runner_->digest();
    results_.push_back({{before.next, digest.input},
                        before.state_hash,
                        digest.output,
                        runner_->take_record().first,
                        epoch,
                        needs_all});
    bytes += results_.back().record.size();
    // With equal programs, a member that waits for this batch may execute the next one by itself.
    if (needs_all || bytes >= record_bytes_max || runner_->programs() != programs ||
        runner_->record_version() != record_version)
      break;
  }
  rows_->rebase(nullptr);
}

}  // namespace quorate
