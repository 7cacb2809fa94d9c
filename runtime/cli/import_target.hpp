// SPDX-License-Identifier: BSD-3-Clause
// Sends the steps of an import to the cluster.
#pragma once

#include "runtime/cli/asking.hpp"
#include "runtime/machines/kv/kv.pb.h"

#include <span>

namespace quorate::cli {

/// Another process has advanced the import. import_target::state is current again.
class import_overtaken : public std::runtime_error {
public:
  import_overtaken() : runtime_error("another process is running the import") {}
};

/// Splits its input into requests that a node accepts. Functions throw `refused`, `unreachable` or
/// import_overtaken. After the first response, requests are repeated throughout an outage.
class import_target {
public:
  /// Reads the state of the import.
  explicit import_target(const common& settings);

  /// After a step, `last_key` is empty until the next refresh.
  [[nodiscard]] const kvs::msg::ImportState& state() const { return state_; }
  void refresh();

  void begin(std::uint64_t source, std::int64_t revision);
  void copy(std::span<const kvs::msg::KeyValue> entries, bool is_last);
  /// `has_more`: the last revision has further events.
  void replay(std::span<const kvs::msg::Event> events, bool has_more);
  void grant(std::span<const kvs::msg::LeaseGrant> leases);
  /// Throws `refused` with the first of these keys that differs in the cluster.
  void compare(std::span<const kvs::msg::KeyValue> entries);
  void finish();
  void abandon();

private:
  void execute(kvs::msg::Import step);
  [[nodiscard]] reply post(const std::string& path, const std::string& body);
  /// Throws unless the response is a success.
  void check(const reply& response);

  endpoints cluster_;
  std::chrono::milliseconds timeout_;
  bool has_responded_ = false;
  bool has_services_ = true;
  kvs::msg::ImportState state_;
};

}  // namespace quorate::cli
