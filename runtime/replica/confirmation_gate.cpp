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

void confirmation_gate::send(node_id to, box message, box instead, effects& o) {
  held_.push_back({required_, o.now(), to, std::move(message), std::move(instead)});
  confirm(confirmed_, o);
}

void confirmation_gate::give_up_before(time_point time, effects& o) {
  for (; !held_.empty() && held_.front().since < time; held_.pop_front())
    if (held_.front().instead)
      o.send_box({held_.front().to}, std::move(held_.front().instead), true);
}

}  // namespace quorate
