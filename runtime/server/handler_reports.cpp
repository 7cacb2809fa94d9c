// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/handler_reports.hpp"

#include "runtime/framework/host/actor_meter.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/log/node_logger.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/observe/request_tracer.hpp"
#include "runtime/transport/accounts.hpp"

namespace quorate {

namespace {

span exported_span(const handler_span& call, time_point now, std::chrono::nanoseconds wall_now) {
  const auto end = wall_now - (call.ended == time_point{} ? duration{} : now - call.ended);
  span out{trace_link::trace_id(call.own),
           trace_link::span_id(call.own),
           trace_link::span_id(call.cause),
           call.actor + ' ' + call.message,
           (end - call.took).count(),
           end.count(),
           {{"quorate." + std::string{call.kind}, call.actor}, {"quorate.message", call.message}}};
  if (!call.error.empty())
    out.attributes.emplace_back("error.type", call.error);
  return out;
}

}  // namespace

handler_reports::handler_reports(const state_machine& machine, request_tracer& tracer, node_logger& log) {
  const auto* meters = meters_of(machine);
  outlet_ = meters != nullptr ? meters->outlet : std::make_shared<handler_outlet>();
  const auto trace = [&tracer](const std::vector<handler_span>& calls) {
    const auto now = account_now();
    const auto wall_now = std::chrono::system_clock::now().time_since_epoch();
    std::vector<span> spans;
    spans.reserve(calls.size());
    for (const auto& call : calls)
      spans.push_back(exported_span(call, now, wall_now));
    tracer.keep(std::move(spans));
  };
  outlet_->connect(
      {[&log](const std::string& line) { log.write(severity::info, "handler", line); }, trace, &account_now});
}

}  // namespace quorate
