// SPDX-License-Identifier: BSD-3-Clause
// The event by which the bank's askers and workflows tell the audit what they have observed.
#pragma once

#include "quorate/messages.hpp"

namespace quorate::testing::bank::payments {

enum class fact : std::uint8_t {
  // Of accounts:
  asked,
  booked,
  // Of accounts and of a payment's function:
  answered,
  // Of that function alone:
  began,
  received,
  slept,
  performed,
  reviewed,
  interrupted,
  restarted,
  // Of an auction's function:
  won,
  closed,
  responded,
  // The messages that a run has accepted, each noted before its handler runs:
  started,
  signalled,
  reported,
  woken,
  cancel_requested,
  terminate_requested,
  erased,
  beat,
  // What an auction's handler has returned for a bid:
  accepted,
  // The engine's own events:
  offered,
  ended,
  delivered,
};
QUORATE_ENUM(fact)

enum class outcome : std::uint8_t { ok, rejected, failed, timed_out, cancelled };
QUORATE_ENUM(outcome)

struct Note {
  fact what = fact::asked;
  std::int64_t id = 0;
  outcome how = outcome::ok;
  std::int64_t value = 0;   ///< a response, a result, or a signal's ID
  std::string other = {};   ///< the account that was asked, or the engine's ID of a task
  std::int64_t number = 0;  ///< an amount, an attempt, or a workflow_wire::Status
  std::int64_t due_ms = 0;  ///< a step must not time out before this
  bool has_right_caller = true;
  std::uint32_t version = 0;
  bool is_abandoned = false;  ///< what a worker would have been told just before its report
  QUORATE_FIELDS(Note, what, id, how, value, other, number, due_ms, has_right_caller, version, is_abandoned)
};

}  // namespace quorate::testing::bank::payments
