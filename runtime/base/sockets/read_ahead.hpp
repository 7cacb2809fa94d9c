// SPDX-License-Identifier: BSD-3-Clause
// Many short reads with one system call.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"

#include <algorithm>
#include <cstring>
#include <memory>
#include <utility>

namespace quorate {

/// Reads from the stream below all that has come, up to 64 KiB, and gives it out in the pieces that are asked for. Long pieces go
/// straight to where they are wanted.
class read_ahead final : public byte_stream {
public:
  static constexpr std::size_t room = 64 * 1024;

  /// `takes_all`: a read below that does not fill its room has taken all that there was.
  read_ahead(std::unique_ptr<byte_stream> below, bool takes_all)
      : below_(std::move(below)), takes_all_(takes_all) {}
  /// Until then it reads what it is asked for, and takes no memory: anybody may connect.
  void begin() { buffer_ = std::make_unique_for_overwrite<char[]>(room); }

  [[nodiscard]] transfer read(char* to, std::size_t size) override {
    if (at_ == end_) {
      // The last read has taken all that there was. Whatever has come since, the event loop tells of.
      if (std::exchange(dry_, false))
        return {transfer::outcome::would_block};
      if (!buffer_ || size >= room / 2)
        return below_->read(to, size);
      const auto got = below_->read(buffer_.get(), room);
      if (got.what != transfer::outcome::moved)
        return got;
      at_ = 0;
      end_ = got.bytes;
      more_below_ = got.more;
      dry_ = takes_all_ && got.bytes < room;
    }
    const auto bytes = std::min(size, end_ - at_);
    std::memcpy(to, buffer_.get() + at_, bytes);
    at_ += bytes;
    return {transfer::outcome::moved, bytes, at_ < end_ || more_below_};
  }
  [[nodiscard]] transfer write(std::span<const iovec> pieces) override { return below_->write(pieces); }
  [[nodiscard]] bool finish() override { return below_->finish(); }
  void abort() override { below_->abort(); }
  [[nodiscard]] bool ready() const override { return below_->ready(); }
  [[nodiscard]] bool holds() override { return below_->holds(); }
  [[nodiscard]] std::string_view principal() const override { return below_->principal(); }
  [[nodiscard]] const certificate_facts& certificate() const override { return below_->certificate(); }

private:
  const std::unique_ptr<byte_stream> below_;
  const bool takes_all_;
  std::unique_ptr<char[]> buffer_;
  std::size_t at_ = 0;  ///< in the buffer, of what has not been given out
  std::size_t end_ = 0;
  bool more_below_ = false;
  bool dry_ = false;
};

}  // namespace quorate
