// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/ports/gateway/request_reporter.hpp"

#include "actors/bytes.hpp"
#include "runtime/encoding/hex.hpp"
#include "runtime/ports/auth/access_control.hpp"

#include <cstdio>
#include <random>

namespace quorate {

request_reporter::request_reporter(double trace_ratio, std::function<void(const request_report&)> report,
                                   const access_control& access)
    : trace_ratio_(trace_ratio), report_(std::move(report)), access_(access),
      chances_(std::uint64_t{std::random_device{}()} << 32 | std::random_device{}()) {}

std::optional<trace_context> request_reporter::sample() {
  if (trace_ratio_ <= 0 || !chances_.chance(100 * trace_ratio_))
    return std::nullopt;
  char digits[33];
  std::snprintf(digits, sizeof digits, "%016llx%016llx", static_cast<unsigned long long>(chances_.next()),
                static_cast<unsigned long long>(chances_.next() | 1));
  return trace_context{digits, {}, true};
}

std::string request_reporter::draw_span_id() {
  std::string bytes;
  put_little(bytes, chances_.next() | 1U);
  return encoding::to_hex(bytes);
}

std::string request_reporter::report(request_report request) {
  if (!report_)
    return {};
  // Otherwise anybody who reaches the port could fill the memory for traces.
  if (const auto rules = access_.rules(); rules && rules->judged() && request.who.empty())
    request.trace.clear();
  report_(request);
  if (request.trace.empty())
    return {};
  // A trace that began here has no parent, and the field needs one.
  const auto parent =
      request.parent.empty() ? request.trace.substr(request.trace.size() / 2) : request.parent;
  return "00-" + request.trace + "-" + parent + "-01";
}

}  // namespace quorate
