// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/stream_scribe.hpp"

#include "runtime/transport/event_loop.hpp"

#include <sys/epoll.h>

namespace quorate {

namespace network = caf::io::network;

network::rw_state stream_policy::read_some(std::size_t& result, network::native_socket, void* to,
                                           std::size_t size) {
  const auto got = bytes_->read(static_cast<char*>(to), size);
  result = got.bytes;
  counts_->received += got.bytes;
  more_ = got.more;
  const auto alive = got.what == transfer::outcome::moved || got.what == transfer::outcome::would_block;
  return alive ? network::rw_state::success : network::rw_state::failure;
}

network::rw_state stream_policy::write_some(std::size_t& result, network::native_socket, const void* from,
                                            std::size_t size) {
  const iovec piece{const_cast<void*>(from), size};
  const auto gone = bytes_->write({&piece, 1});
  result = gone.bytes;
  counts_->sent += gone.bytes;
  return gone.what == transfer::outcome::failed ? network::rw_state::failure : network::rw_state::success;
}

stream_scribe::stream_scribe(network::default_multiplexer& multiplexer, network::native_socket socket,
                             std::unique_ptr<byte_stream> bytes)
    : scribe(network::conn_hdl_from_socket(socket)), bytes_(std::move(bytes)),
      stream_(multiplexer, socket, *bytes_, counts_) {}

void stream_scribe::configure_read(caf::io::receive_policy::config config) {
  stream_.configure_read(config);
  if (!std::exchange(launched_, true))
    stream_.start(this);
}

void stream_scribe::ack_writes(bool enable) {
  stream_.ack_writes(enable);
}

void stream_scribe::graceful_shutdown() {
  finishing_ = true;
  stream_.graceful_shutdown();
  detach(&stream_.backend(), false);
}

void stream_scribe::flush() {
  stream_.flush(this);
}

std::string stream_scribe::addr() const {
  auto address = network::remote_addr_of_fd(stream_.fd());
  return address ? *address : std::string{};
}

std::uint16_t stream_scribe::port() const {
  const auto port = network::remote_port_of_fd(stream_.fd());
  return port ? *port : std::uint16_t{0};
}

void stream_scribe::add_to_loop() {
  stream_.activate(this);
}

void stream_scribe::remove_from_loop() {
  remove_and_release(stream_, network::operation::read, *this);
  if (!finishing_ && (stream_.eventbf() & EPOLLOUT) == 0)
    remove_and_release(stream_, network::operation::write, *this);
}

}  // namespace quorate
