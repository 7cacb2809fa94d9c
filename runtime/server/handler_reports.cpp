// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/server/handler_reports.hpp"

#include "runtime/base/log/node_logger.hpp"
#include "runtime/framework/host/actor_meter.hpp"
#include "runtime/framework/replicated/trace_link.hpp"
#include "runtime/machines/actor_machine.hpp"
#include "runtime/observe/request_tracer.hpp"
#include "runtime/transport/accounts.hpp"

#include <mutex>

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
           {{"quorate." + std::string{call.kind}, call.actor}, {"quorate.message", call.message}},
           trace_link::tracestate(call.own)};
  if (!call.error.empty())
    out.attributes.emplace_back("error.type", call.error);
  return out;
}

}  // namespace

/// The outlet shares it, and may outlive the node.
struct handler_reports::destination {
  std::mutex mutex;                  ///< guards the fields below
  request_tracer* tracer = nullptr;  ///< these two are null once the connection has ended
  node_logger* log = nullptr;
  log_line_budget budget;

  void write(const handler_notes& notes) {
    const auto now = account_now();
    const auto wall_now = std::chrono::system_clock::now().time_since_epoch();
    std::vector<span> spans;
    spans.reserve(notes.spans.size());
    for (const auto& call : notes.spans)
      spans.push_back(exported_span(call, now, wall_now));
    const std::lock_guard lock{mutex};
    if (tracer == nullptr)
      return;
    if (!spans.empty())
      tracer->keep(std::move(spans));
    for (const auto& line : notes.lines)
      if (const auto admitted = budget.admit(line, now))
        log->write(severity::info, "handler", *admitted);
  }
};

handler_reports::handler_reports(const state_machine& machine, request_tracer& tracer, node_logger& log)
    : destination_(std::make_shared<destination>()) {
  destination_->tracer = &tracer;
  destination_->log = &log;
  const auto* meters = meters_of(machine);
  outlet_ = meters != nullptr ? meters->outlet : std::make_shared<handler_outlet>();
  outlet_->connect([to = destination_](const handler_notes& notes) { to->write(notes); });
}

handler_reports::~handler_reports() {
  const std::lock_guard lock{destination_->mutex};
  destination_->tracer = nullptr;
  destination_->log = nullptr;
}

}  // namespace quorate
