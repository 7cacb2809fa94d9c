// SPDX-License-Identifier: BSD-3-Clause
// Connects the log lines and spans of a program's handlers to a node's log and tracer.
#pragma once

#include "runtime/framework/effects/handler_outlet.hpp"

#include <memory>

namespace quorate {

class node_logger;
class request_tracer;
class state_machine;

/// The connection lasts as long as this object, which `tracer` and `log` must outlive.
class handler_reports {
public:
  handler_reports(const state_machine& machine, request_tracer& tracer, node_logger& log);
  ~handler_reports();
  handler_reports(const handler_reports&) = delete;
  handler_reports& operator=(const handler_reports&) = delete;

  [[nodiscard]] const std::shared_ptr<handler_outlet>& outlet() const { return outlet_; }

private:
  struct destination;

  std::shared_ptr<destination> destination_;
  std::shared_ptr<handler_outlet> outlet_;
};

}  // namespace quorate
