// SPDX-License-Identifier: BSD-3-Clause
// CAF's half of a connection over a byte stream.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"

#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/network/rw_state.hpp>
#include <caf/io/network/stream_impl.hpp>
#include <caf/io/scribe.hpp>

namespace quorate {

/// Bytes that have passed a connection.
struct stream_counts {
  std::uint64_t received = 0;
  std::uint64_t sent = 0;
};

/// How CAF's event loop reads and writes a byte stream.
class stream_policy {
public:
  stream_policy(byte_stream& bytes, stream_counts& counts) : bytes_(&bytes), counts_(&counts) {}

  [[nodiscard]] caf::io::network::rw_state
  read_some(std::size_t& result, caf::io::network::native_socket socket, void* to, std::size_t size);
  [[nodiscard]] caf::io::network::rw_state
  write_some(std::size_t& result, caf::io::network::native_socket socket, const void* from, std::size_t size);
  /// What the stream holds the event loop would never hear of.
  [[nodiscard]] bool must_read_more(caf::io::network::native_socket, std::size_t) const { return more_; }

private:
  byte_stream* bytes_;
  stream_counts* counts_;
  bool more_ = false;
};

/// What CAF's own scribe_impl is for sockets. The socket is CAF's, which also ends the writing side of a
/// connection that is closed: a stream's `finish` is not called.
/// Invariant: who is detached is destroyed, also where the event loop has never seen it.
class stream_scribe : public caf::io::scribe {
public:
  /// Takes the socket. \pre `bytes` lies over it
  stream_scribe(caf::io::network::default_multiplexer& multiplexer, caf::io::network::native_socket socket,
                std::unique_ptr<byte_stream> bytes);

  void configure_read(caf::io::receive_policy::config config) override;
  void ack_writes(bool enable) override;
  caf::byte_buffer& wr_buf() override { return stream_.wr_buf(); }
  caf::byte_buffer& rd_buf() override { return stream_.rd_buf(); }
  void graceful_shutdown() override;
  void flush() override;
  [[nodiscard]] std::string addr() const override;
  [[nodiscard]] std::uint16_t port() const override;
  void add_to_loop() override;
  void remove_from_loop() override;

protected:
  const std::unique_ptr<byte_stream> bytes_;
  stream_counts counts_;
  caf::io::network::stream_impl<stream_policy> stream_;

private:
  bool launched_ = false;
  bool finishing_ = false;  ///< closed by the broker: what waits is still written
};

}  // namespace quorate
