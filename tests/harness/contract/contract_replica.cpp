// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/contract/contract_replica.hpp"

#include <utility>

namespace quorate::testing {

void contract_replica::request_order(std::vector<command> commands) {
  for (const auto& one : commands) {
    log_.proposed(self_, one);
    withdrawable_.push_back(one.id);
  }
  send_(box::of(propose{std::move(commands)}));
}

void contract_replica::request_withdrawal(prng& random) {
  withdraw_proposal request{{}, token{++tokens_}};
  for (auto left = random.between(1, 4); left > 0 && !withdrawable_.empty(); --left) {
    const auto age = random.below(std::min<std::size_t>(withdrawable_.size(), 8));
    const auto chosen = withdrawable_.end() - 1 - static_cast<std::ptrdiff_t>(age);
    request.ids.push_back(*chosen);
    withdrawable_.erase(chosen);
  }
  if (request.ids.empty())
    return;
  withdrawals_[request.id].insert(request.ids.begin(), request.ids.end());
  send_(box::of(std::move(request)));
}

void contract_replica::propose_withdrawn_again() {
  if (!withdrawn_.empty())
    request_order(std::exchange(withdrawn_, {}));
}

void contract_replica::request_barrier(std::size_t open_max) {
  while (!barriers_.empty() && barriers_.size() >= open_max)
    barriers_.erase(barriers_.begin());
  newest_barrier_ = {newest_barrier_.id.next(), barriers_.empty() ? token{} : barriers_.begin()->first};
  barriers_[newest_barrier_.id] = log_.size();
  repeat_barrier();
}

void contract_replica::repeat_barrier() {
  if (!barriers_.empty())
    send_(box::of(newest_barrier_));
}

void contract_replica::cancel_barriers() {
  barriers_.clear();
  send_(box::of(barrier{}));
}

void contract_replica::request_step_aside() {
  stops_.emplace(++tokens_);
  send_(box::of(step_aside{token{tokens_}}));
}

void contract_replica::skip_to(std::size_t position) {
  position_ = position;
  send_(box::of(fast_forward{log_.cursor_after(position), ++generation_}));
  if (!barriers_.empty())
    request_barrier(1);
}

void contract_replica::forget_up_to(std::size_t position) {
  if (position <= forgotten_ || position > position_)
    return;
  forgotten_ = position;
  send_(box::of(forget{log_.cursor_after(position)}));
}

void contract_replica::on(const box& message) {
  if (const auto* next = message.get<delivered>())
    on(*next);
  else if (const auto* passed = message.get<reached>())
    on(*passed);
  else if (const auto* returned = message.get<proposal_withdrawn>())
    on(*returned);
  else if (const auto* stopped = message.get<stepped_aside>())
    stops_.erase(stopped->id);
}

void contract_replica::on(const delivered& next) {
  if (next.generation > generation_)
    result_.fail("fast-forward", text(self_) + " delivers with generation " +
                                     std::to_string(next.generation) +
                                     ", which no fast-forward of this boot had");
  if (next.generation != generation_)
    return;
  ++deliveries_;
  log_.take(self_, position_++, next);
}

void contract_replica::on(const reached& response) {
  if (response.id > newest_barrier_.id)
    result_.fail("barrier", text(self_) + " reaches a barrier that nobody has asked for");
  const auto open = barriers_.find(response.id);
  if (open == barriers_.end())
    return;
  if (position_ < open->second)
    result_.fail("barrier", text(self_) + " reaches a barrier after " + std::to_string(position_) +
                                " batches, but " + std::to_string(open->second) +
                                " had been delivered before the request");
  barriers_.erase(barriers_.begin(), std::next(open));
}

void contract_replica::on(const proposal_withdrawn& response) {
  const auto asked = withdrawals_.extract(response.id);
  if (!asked)
    return;
  for (const auto& id : std::set(response.ids.begin(), response.ids.end())) {
    if (!asked.mapped().contains(id))
      return result_.fail("refusal", text(self_) + " withdraws command " + text(id) +
                                         ", which the request did not list");
    log_.withdrawn(self_, id);
    withdrawn_.push_back(log_.command_of(id.number.value));
  }
}

void contract_replica::expect_responses(const std::string& when) {
  if (!withdrawals_.empty())
    result_.fail("deadline", text(self_) + " does not respond to a withdrawal " + when);
  if (!stops_.empty())
    result_.fail("stopping", text(self_) + " does not respond to step_aside " + when);
  if (!barriers_.empty())
    result_.fail("progress", text(self_) + " does not reach a barrier " + when);
}

}  // namespace quorate::testing
