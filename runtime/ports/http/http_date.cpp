// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/http/http_date.hpp"

#include "runtime/encoding/utc_time.hpp"

namespace quorate {

std::string imf_fixdate(std::time_t seconds) {
  return encoding::format_utc("{:%a, %d %b %Y %T} GMT",
                              std::chrono::sys_seconds{std::chrono::seconds{seconds}});
}

void http_date::refresh() {
  const auto now = std::time(nullptr);
  if (now == at_)
    return;
  at_ = now;
  text_ = imf_fixdate(now);
}

}  // namespace quorate
