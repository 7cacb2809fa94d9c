// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/supervision/start_report.hpp"

#include "runtime/supervision/supervisor.hpp"

#include <utility>

namespace quorate {

void start_report::not_serving_yet() {
  const std::lock_guard lock{mutex_};
  if (std::exchange(may_report_early_, false))
    tell_supervisor("READY=1\nSTATUS=Not serving yet; see /readyz");
}

void start_report::stopping() {
  const std::lock_guard lock{mutex_};
  may_report_early_ = false;
  tell_supervisor("STOPPING=1");
}

void start_report::ready() {
  const std::lock_guard lock{mutex_};
  may_report_early_ = false;
  tell_supervisor("READY=1\nSTATUS=");
}

}  // namespace quorate
