// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/log/log_levels.hpp"

#include "runtime/base/log/logging.hpp"

#include <algorithm>

namespace quorate {

void log_levels::set(std::string_view area, log_level level, std::optional<clock::time_point> until) {
  const std::lock_guard lock{mutex_};
  // Without an end it is the usual one from now on.
  if (area.empty() && !until) {
    usual_ = level;
    set_.erase("");
    return;
  }
  set_.insert_or_assign(std::string{area}, setting{level, until});
}

bool log_levels::refresh(clock::time_point now) {
  const std::lock_guard lock{mutex_};
  return std::erase_if(set_, [&](const auto& one) { return one.second.until && *one.second.until <= now; }) >
         0;
}

log_level log_levels::of_all() const {
  const auto found = set_.find("");
  return found == set_.end() ? usual_ : found->second.level;
}

log_level log_levels::of(std::string_view area) const {
  const std::lock_guard lock{mutex_};
  const auto found = set_.find(area);
  return found == set_.end() ? of_all() : found->second.level;
}

log_level log_levels::lowest() const {
  const std::lock_guard lock{mutex_};
  auto out = of_all();
  for (const auto& [area, one] : set_)
    out = std::min(out, one.level);
  return out;
}

std::string log_levels::text() const {
  const std::lock_guard lock{mutex_};
  // Names of areas are our own words.
  std::string out = R"({"status":"success","level":")" + std::string{name_of(of_all())} + R"(","areas":{)";
  auto more = false;
  for (const auto& [area, one] : set_)
    if (!area.empty()) {
      out += (more ? ",\"" : "\"") + area + "\":\"" + std::string{name_of(one.level)} + "\"";
      more = true;
    }
  return out + "}}";
}

}  // namespace quorate
