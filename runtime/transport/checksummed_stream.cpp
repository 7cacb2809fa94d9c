// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/transport/checksummed_stream.hpp"

#include "actors/bytes.hpp"
#include "actors/crc32c.hpp"
#include "actors/ensure.hpp"
#include "runtime/transport/frame.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t checksummed_buffer_bytes = 64 * 1024;
constexpr std::size_t frame_padding_at = 1;
constexpr std::size_t frame_padding_bytes = 2;
/// A record's first word is this plus its size. An end that expects frames refuses the operation.
constexpr std::uint32_t record_mark = std::uint32_t{operation::checked_record} << 24;

/// The checksum of a frame with zeros as its padding.
std::uint32_t sum_without_padding(std::string frame) {
  frame.replace(frame_padding_at, frame_padding_bytes, frame_padding_bytes, '\0');
  return crc32c(frame);
}

/// Never zeros.
std::string padding_for(std::uint32_t sum) {
  std::string padding;
  put_big(padding, static_cast<std::uint16_t>(sum % UINT16_MAX + 1));
  return padding;
}

/// The head has a checksum of its own, so that the reader never waits for the payload of a damaged size.
void put_record_head(std::string& out, std::size_t size, std::uint32_t sum) {
  const auto begin = out.size();
  put_big(out, record_mark + static_cast<std::uint32_t>(size));
  put_big(out, sum);
  put_big(out, crc32c(std::string_view{out}.substr(begin)));
}

std::size_t record_size_in(std::string_view head) {
  return byte_reader{head}.big<std::uint32_t>() - record_mark;
}

}  // namespace

transfer checksummed_stream::read(char* to, std::size_t size) {
  if (mode_ == mode::damaged)
    return {transfer::outcome::failed};
  if (given_ == verified_) {
    if (mode_ == mode::unchecked)
      return below_->read(to, size);
    const auto got = mode_ == mode::undecided ? receive_first_frame() : receive_records();
    if (got.what != transfer::outcome::moved)
      return got;
    if (given_ == verified_)
      return {transfer::outcome::would_block};
  }
  std::size_t moved = 0;
  while (moved < size && given_ < verified_) {
    if (record_left_ == 0) {
      record_left_ = record_size_in(std::string_view{in_}.substr(given_));
      given_ += record_head_bytes;
    }
    const auto some = in_.copy(to + moved, std::min(record_left_, size - moved), given_);
    moved += some;
    given_ += some;
    record_left_ -= some;
  }
  return {transfer::outcome::moved, moved, given_ < verified_};
}

transfer checksummed_stream::receive() {
  if (received_ == in_.size())
    return {transfer::outcome::moved};
  const auto got = below_->read(in_.data() + received_, in_.size() - received_);
  received_ += got.bytes;
  return got;
}

transfer checksummed_stream::receive_first_frame() {
  if (received_ < frame_head_bytes) {
    in_.resize(frame_head_bytes);
    if (const auto got = receive(); received_ < frame_head_bytes)
      return got;
    const auto payload_bytes = read_frame_head(in_).payload_bytes;
    const auto is_offer = in_[frame_padding_at] != 0 || in_[frame_padding_at + 1] != 0;
    // The reader refuses a first frame that is too long, and says why.
    if (!is_offer || payload_bytes > handshake_bytes_max) {
      mode_ = mode::unchecked;
      record_left_ = verified_ = received_;
      return {transfer::outcome::moved};
    }
    in_.resize(frame_head_bytes + payload_bytes);
  }
  if (const auto got = receive(); received_ < in_.size())
    return got;
  in_sum_ = sum_without_padding(in_);
  if (in_.compare(frame_padding_at, frame_padding_bytes, padding_for(in_sum_)) != 0)
    return mismatch();
  mode_ = mode::checked;
  record_left_ = verified_ = received_;
  return {transfer::outcome::moved};
}

transfer checksummed_stream::receive_records() {
  in_.resize(checksummed_buffer_bytes);
  received_ -= given_;
  std::memmove(in_.data(), in_.data() + given_, received_);
  given_ = verified_ = 0;
  const auto got = receive();
  while (received_ - verified_ >= record_head_bytes) {
    const auto rest = std::string_view{in_}.substr(verified_, received_ - verified_);
    const auto size = record_size_in(rest);
    byte_reader sums{rest.substr(sizeof record_mark)};
    const auto sum = sums.big<std::uint32_t>();
    if (sums.big<std::uint32_t>() != crc32c(rest.substr(0, record_head_bytes - sizeof sum)) || size == 0 ||
        size > record_bytes_max)
      return mismatch();
    if (rest.size() < record_head_bytes + size)
      break;
    in_sum_ = crc32c(rest.substr(record_head_bytes, size), in_sum_);
    if (in_sum_ != sum)
      return mismatch();
    verified_ += record_head_bytes + size;
  }
  return got;
}

transfer checksummed_stream::mismatch() {
  mode_ = mode::damaged;
  on_mismatch_();
  below_->abort();
  return {transfer::outcome::failed};
}

bool checksummed_stream::encode(std::string_view bytes) {
  out_.clear();
  sent_ = 0;
  if (!std::exchange(has_first_frame_out_, true)) {
    ENSURE(bytes.size() >= frame_head_bytes, "a connection's first write has no frame head");
    encoded_ = frame_head_bytes + read_frame_head(bytes.substr(0, frame_head_bytes)).payload_bytes;
    ENSURE(bytes.size() >= encoded_, "a connection's first write has no whole frame");
    out_ = bytes.substr(0, encoded_);
    out_sum_ = sum_without_padding(out_);
    out_.replace(frame_padding_at, frame_padding_bytes, padding_for(out_sum_));
    return true;
  }
  if (mode_ != mode::checked)
    return false;
  while (encoded_ < std::min(bytes.size(), checksummed_buffer_bytes)) {
    const auto payload = bytes.substr(encoded_, record_bytes_max);
    out_sum_ = crc32c(payload, out_sum_);
    put_record_head(out_, payload.size(), out_sum_);
    out_ += payload;
    encoded_ += payload.size();
  }
  return true;
}

transfer checksummed_stream::write(std::span<const iovec> pieces) {
  if (mode_ == mode::damaged)
    return {transfer::outcome::failed};
  if (mode_ == mode::unchecked && has_first_frame_out_ && encoded_ == 0)
    return below_->write(pieces);
  std::size_t moved = 0;
  const auto so_far = [&moved] {
    return transfer{moved > 0 ? transfer::outcome::moved : transfer::outcome::would_block, moved};
  };
  for (const auto& piece : pieces)
    for (std::string_view rest{static_cast<const char*>(piece.iov_base), piece.iov_len}; !rest.empty();) {
      if (encoded_ == 0 && !encode(rest))
        return so_far();
      if (sent_ < out_.size()) {
        const iovec unsent{out_.data() + sent_, out_.size() - sent_};
        const auto gone = below_->write({&unsent, 1});
        if (gone.what == transfer::outcome::failed)
          return gone;
        sent_ += gone.bytes;
        if (sent_ < out_.size())
          return so_far();
      }
      const auto done = std::min(encoded_, rest.size());
      encoded_ -= done;
      moved += done;
      rest.remove_prefix(done);
    }
  return {transfer::outcome::moved, moved};
}

std::unique_ptr<byte_stream> with_checksums(std::unique_ptr<byte_stream> stream,
                                            std::function<void()> on_mismatch) {
  if (dynamic_cast<const plain_stream*>(stream.get()) == nullptr)
    return stream;
  return std::make_unique<checksummed_stream>(std::move(stream), std::move(on_mismatch));
}

}  // namespace quorate
