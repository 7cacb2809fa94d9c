// SPDX-License-Identifier: BSD-3-Clause
// Limits the time that a gRPC server's thread spends on clients without credentials.
#pragma once

#include <chrono>
#include <deque>
#include <functional>

namespace quorate {

class grpc_connection;

/// Queues the unauthenticated connections that have input. They get a short slice of each turn, so that
/// other clients are served in between. Those that have already cost more than a handshake and a login share
/// a small fraction of the thread's time. During a flood, which shows in such connections or in many that end
/// without credentials, the slices also keep a distance from each other and from other clients' requests.
class read_pacer {
public:
  using clock = std::chrono::steady_clock;
  /// Reads from a connection, and returns the processor time that this has cost.
  using reader = std::function<clock::duration(grpc_connection&)>;

  /// The processor time of the calling thread.
  [[nodiscard]] static clock::duration thread_time();

  /// `spent` is the cost of the connection so far. \pre it is not queued
  void add(grpc_connection& connection, clock::duration spent, clock::duration age);
  void remove(grpc_connection& connection);
  /// An authenticated client has sent something.
  void note_request(clock::time_point now) { request_at_ = now; }
  /// A connection has ended without credentials.
  void note_waste(clock::time_point now);

  /// The earliest time of the next slice.
  [[nodiscard]] clock::time_point next_slice() const;
  /// Serves one slice, which began at `began` with accepting connections.
  void run(clock::time_point began, const reader& read);
  /// When `run` has something to read; `max` if nothing is queued.
  [[nodiscard]] clock::time_point next_run() const;
  /// Whether further connections should stay in the listen queue.
  [[nodiscard]] bool is_behind() const;

private:
  std::deque<grpc_connection*> cheap_;
  std::deque<grpc_connection*> costly_;
  clock::time_point costly_from_{};
  clock::time_point request_at_{};
  clock::time_point rested_at_{};  ///< when the pause after the last slice ends
  clock::time_point flood_until_{};
  clock::time_point wasted_since_{};
  std::size_t wasted_ = 0;
};

}  // namespace quorate
