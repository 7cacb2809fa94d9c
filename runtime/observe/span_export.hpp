// SPDX-License-Identifier: BSD-3-Clause
// Sends spans to a collector.
#pragma once

#include "runtime/base/sockets/collector_place.hpp"
#include "runtime/observe/spans.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate {

/// A thread that sends spans in batches. A collector that hangs, fails or is not there holds up nobody: 4,096 spans wait at the most,
/// and what comes on top is dropped and counted. The destructor waits up to a second for a last export.
/// A batch is sent up to six times, with exponential backoff, after a connection failure or the status 429, 502, 503 or 504.
class span_export {
public:
  static constexpr std::size_t waiting_max = 4'096;
  static constexpr std::size_t batch_max = 512;

  /// `text` makes the body of a request.
  span_export(collector_place to, std::function<std::string(const std::vector<span>&)> text);
  ~span_export();
  span_export(const span_export&) = delete;
  span_export& operator=(const span_export&) = delete;

  void add(std::vector<span> spans);
  [[nodiscard]] std::uint64_t dropped() const;
  /// Why the last attempt to send has failed, in whole or in part; empty if it has not.
  [[nodiscard]] std::string fault() const;

private:
  struct shared;
  std::shared_ptr<shared> shared_;
};

}  // namespace quorate
