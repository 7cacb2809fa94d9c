// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/confirmation_gate.hpp"

#include <algorithm>

namespace quorate {

void confirmation_gate::confirm(log_index end, effects& o) {
  confirmed_ = std::max(confirmed_, end);
  // At once: they result from executed batches, which a majority has on disk.
  for (; !held_.empty() && held_.front().required <= confirmed_; held_.pop_front())
    o.send_box({held_.front().to}, std::move(held_.front().message), true);
}

void confirmation_gate::send(node_id to, box message, refusal instead, time_point until, effects& o) {
  held_.push_back({required_, until, to, std::move(message), instead});
  confirm(confirmed_, o);
}

void confirmation_gate::give_up_before(time_point time, const payload& why, effects& o) {
  for (const auto& one : held_)
    if (one.until < time && one.instead != nullptr)
      o.send_box({one.to}, one.instead(one.message, why), true);
  std::erase_if(held_, [time](const held_message& one) { return one.until < time; });
}

}  // namespace quorate
