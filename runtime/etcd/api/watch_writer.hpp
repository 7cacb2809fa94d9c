// SPDX-License-Identifier: BSD-3-Clause
// Writes a Watch stream's responses to its call.
#pragma once

#include "runtime/etcd/api/watch_response.hpp"
#include "runtime/etcd/grpc/grpc_call.hpp"

#include <functional>
#include <list>

namespace quorate::etcd {

/// Encodes responses in order. A large one is encoded piece by piece as the client takes it, so that many
/// streams can wait with the same revision without a copy each.
class watch_writer {
public:
  static constexpr std::size_t fragment_bytes_max = 2u << 20;  ///< unless a single event is larger
  static constexpr std::size_t unsent_bytes_max = 1u << 20;
  static constexpr std::size_t piece_bytes = 64 * 1024;

  using header_writer = std::function<void(std::string& out, std::uint64_t revision)>;

  /// `call` must outlive the object.
  watch_writer(grpc_call& call, header_writer append_header)
      : call_(call), append_header_(std::move(append_header)) {}

  void send(watch_response response);
  /// Call when the call has become writable.
  void flush();
  /// If so, the call's `on_writable` follows, or it has ended.
  [[nodiscard]] bool congested() { return !waiting_.empty() || call_is_full(); }

private:
  [[nodiscard]] bool call_is_full();
  /// Continues with the response at `next_event_`. Returns false if the call is full before it is complete.
  [[nodiscard]] bool write(const watch_response& response);
  /// Begins the response, or its next fragment, and sends it at once if it is small.
  void begin_message(const watch_response& response);

  grpc_call& call_;
  header_writer append_header_;
  std::list<watch_response> waiting_;  ///< the first one is partly written
  std::size_t next_event_ = 0;
  std::size_t message_end_ = 0;  ///< the index after the last event of the message that was begun
};

}  // namespace quorate::etcd
