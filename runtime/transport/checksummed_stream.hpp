// SPDX-License-Identifier: BSD-3-Clause
// Protects a plain connection on the peer port with CRC-32C.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"

#include <cstdint>
#include <string>

namespace quorate {

/// Adds checksums to a stream of frames if the other end does so too; see docs/internals/transport.md#checksums.
///
/// Each end puts a nonzero checksum of its first frame into that frame's padding, which other implementations send as zeros
/// and ignore. If both have done so, all later bytes travel in records with checksums.
/// Invariant: no byte of a record is read before the record is verified. Its checksum continues that of everything before
/// it, so a lost, repeated or moved record is a mismatch too.
/// \pre the first write begins with a whole frame. Later frames are held back until the other end's first one is read.
class checksummed_stream final : public byte_stream {
public:
  static constexpr std::size_t record_head_bytes = 12;
  /// Small, because the reader sees no sign of life until a record is complete.
  static constexpr std::size_t record_bytes_max = 4 * 1024;

  /// `on_mismatch` is called once, from the read that finds it. That read and all later ones fail.
  checksummed_stream(std::unique_ptr<byte_stream> below, std::function<void()> on_mismatch)
      : below_(std::move(below)), on_mismatch_(std::move(on_mismatch)) {}

  /// A read of 64 KiB leaves no verified bytes behind.
  [[nodiscard]] transfer read(char* to, std::size_t size) override;
  [[nodiscard]] transfer write(std::span<const iovec> pieces) override;
  [[nodiscard]] bool finish() override { return below_->finish(); }
  void abort() override { below_->abort(); }

private:
  enum class mode : std::uint8_t { undecided, unchecked, checked, damaged };

  /// Reads once from below, into the rest of `in_`.
  [[nodiscard]] transfer receive();
  [[nodiscard]] transfer receive_first_frame();
  [[nodiscard]] transfer receive_records();
  [[nodiscard]] transfer mismatch();
  /// Encodes a prefix of `bytes` into `out_`. Returns false if they cannot be sent as records.
  [[nodiscard]] bool encode(std::string_view bytes);

  const std::unique_ptr<byte_stream> below_;
  const std::function<void()> on_mismatch_;
  mode mode_ = mode::undecided;

  std::string in_;  ///< offsets into it: given_ <= verified_ <= received_
  std::size_t given_ = 0;
  std::size_t verified_ = 0;
  std::size_t received_ = 0;
  std::size_t record_left_ = 0;  ///< bytes from `given_` to the end of its record or first frame
  std::uint32_t in_sum_ = 0;

  std::string out_;
  std::size_t sent_ = 0;     ///< of `out_`
  std::size_t encoded_ = 0;  ///< the caller's bytes in `out_`, which count as written once all of it is sent
  std::uint32_t out_sum_ = 0;
  bool has_first_frame_out_ = false;
};

/// Wraps a plain stream in a `checksummed_stream`. Returns any other unchanged, because TLS has its own protection.
[[nodiscard]] std::unique_ptr<byte_stream> with_checksums(std::unique_ptr<byte_stream> stream,
                                                          std::function<void()> on_mismatch);

}  // namespace quorate
