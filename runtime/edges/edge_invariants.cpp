// SPDX-License-Identifier: BSD-3-Clause
// What holds of an edge's state between two calls.
#include "actors/ensure.hpp"
#include "runtime/edges/edge.hpp"

namespace quorate {

void edge::verify() const {
  const auto who = [&] { return "edge " + text(self_) + ": "; };
  // Every request that is not answered is in exactly one place.
  const auto held = writes_.size() + reads_.size();
  ENSURE(held == unanswered_, who() + "has " + std::to_string(held) + " requests, and owes answers to " +
                                  std::to_string(unanswered_));
  ENSURE(unanswered_ == 0 || armed_, who() + "owes answers, and no timer will wake it");
  writes_.verify(who());
  reads_.verify(who());
  auto limited = writes_.size();
  auto limited_bytes = writes_.bytes();
  writes_.each([&](const pending_write& w) {
    if (w.what.kind != command_kind::cut)
      return;
    --limited;
    limited_bytes -= w.what.body.size();
  });
  ENSURE(limited <= limits_.requests_max && reads_.size() <= limits_.requests_max &&
             limited_bytes <= limits_.bytes_max,
         who() + "has let in more than its limits allow");
  ENSURE(!quarantine_ || reads_.empty(), who() + "is in quarantine, and lets somebody wait for a read");
  ENSURE(withdrawing_.empty() || withdrawing_.rbegin()->first.value <= questions_,
         who() + "a question was never asked");
}

}  // namespace quorate
