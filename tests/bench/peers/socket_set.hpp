// SPDX-License-Identifier: BSD-3-Clause
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::bench {

/// Connections to loopback ports, with one epoll. Like the gRPC client, it writes once per connection and `poll`.
/// Throws std::runtime_error if a connection fails.
class socket_set {
public:
  /// Handles the first message of `input` and returns its size, or 0 if it is incomplete.
  using parser = std::function<std::size_t(std::size_t connection, std::string_view input)>;

  /// Spreads `count` connections evenly over the ports.
  socket_set(const std::vector<std::uint16_t>& ports, std::size_t count, parser parse);

  void send(std::size_t connection, std::string_view bytes);
  void poll();

private:
  /// Closes itself.
  class descriptor {
  public:
    explicit descriptor(int number);
    ~descriptor();
    descriptor(descriptor&& other) noexcept;
    [[nodiscard]] int number() const { return number_; }

  private:
    int number_;
  };
  struct buffered_socket {
    descriptor socket;
    std::string input = {};
    std::string output = {};
  };

  void receive(std::size_t connection);

  descriptor epoll_;
  parser parse_;
  std::vector<buffered_socket> sockets_;
  std::vector<std::size_t> with_output_;
};

}  // namespace quorate::bench
