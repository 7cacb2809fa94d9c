// SPDX-License-Identifier: BSD-3-Clause
// The sockets between a node, its helper process and its probes.
#pragma once

#include <google/protobuf/message_lite.h>

#include <chrono>
#include <optional>
#include <utility>

namespace quorate {

/// One end of a socket pair. All functions block.
class probe_socket {
public:
  /// Besides the numbers of signals, in `send_cause`.
  static constexpr int out_of_memory = 1'000;
  static constexpr int fatal_exception = 1'001;

  explicit probe_socket(int descriptor = -1) : descriptor_(descriptor) {}
  probe_socket(probe_socket&& other) noexcept : descriptor_(std::exchange(other.descriptor_, -1)) {}
  probe_socket& operator=(probe_socket&& other) noexcept;
  ~probe_socket();

  /// Both ends are invalid if it fails.
  [[nodiscard]] static std::pair<probe_socket, probe_socket> make_pair();
  [[nodiscard]] bool is_valid() const { return descriptor_ >= 0; }
  [[nodiscard]] int descriptor() const { return descriptor_; }
  /// Whether `receive` would find something within this time, if only the end.
  [[nodiscard]] bool is_readable(std::chrono::milliseconds within) const;

  /// These return false once the other end is gone.
  [[nodiscard]] bool send(const google::protobuf::MessageLite& message) const;
  [[nodiscard]] bool receive(google::protobuf::MessageLite& message);
  [[nodiscard]] bool send_socket(const probe_socket& passed) const;
  /// The result is invalid once the other end is gone.
  [[nodiscard]] probe_socket receive_socket() const;

  /// Tells the other end why this process ends. Async-signal-safe.
  void send_cause(int cause) const noexcept;
  /// After a failed `receive`.
  [[nodiscard]] std::optional<int> cause() const { return cause_; }

private:
  int descriptor_;
  std::optional<int> cause_;
};

}  // namespace quorate
