// SPDX-License-Identifier: BSD-3-Clause
// Which of many sockets have something to say.
#pragma once

#include <chrono>
#include <cstddef>
#include <span>

namespace quorate {

/// Waits for many sockets at once, level-triggered (epoll(7)): a system call is made where what is waited for changes, and none
/// where a connection goes on as before. An event loop waits for `descriptor` to become readable, and then takes what is ready.
/// Belongs to one thread.
class socket_poll {
public:
  struct event {
    void* whose = nullptr;
    bool readable = false;
    bool writable = false;
    bool lost = false;  ///< nothing can be sent any more; told of whatever is waited for
  };
  static constexpr std::size_t events_max = 64;  ///< of one `take`

  /// Throws std::system_error where there is no descriptor left.
  socket_poll();
  ~socket_poll();
  socket_poll(const socket_poll&) = delete;
  socket_poll& operator=(const socket_poll&) = delete;

  /// Readable while any of the sockets is ready.
  [[nodiscard]] int descriptor() const { return descriptor_; }

  /// Only its loss is told of yet. False where the system has no room for one more.
  [[nodiscard]] bool add(int socket, void* whose);
  /// Adds an eventfd, which is reported once after it has been written, and need not be read.
  [[nodiscard]] bool add_wakeup(int counter, void* whose);
  /// What is waited for from now on; `whose` comes back with each event. \pre added
  void change(int socket, void* whose, bool reads, bool writes);
  /// Before it is closed. \pre added
  void remove(int socket);

  /// What is ready now, without waiting. Whoever finds no room comes in the next call.
  [[nodiscard]] std::size_t take(std::span<event, events_max> ready);
  /// The same, but waits at most `timeout` for the first event. A signal may end the wait early.
  [[nodiscard]] std::size_t wait(std::span<event, events_max> ready, std::chrono::milliseconds timeout);

private:
  int descriptor_;
};

}  // namespace quorate
