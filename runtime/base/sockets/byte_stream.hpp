// SPDX-License-Identifier: BSD-3-Clause
// The bytes of a connection, as whoever speaks over it writes and reads them.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace quorate {

/// What came of one read or write.
struct transfer {
  enum class outcome : std::uint8_t {
    moved,        ///< `bytes` of them, at least one unless there was no room for any
    would_block,  ///< nothing; try again when the descriptor is ready, or at once where a signal came between
    closed,       ///< the other side sends no more; of reads only
    failed,       ///< the connection is lost
  };
  outcome what = outcome::failed;
  std::size_t bytes = 0;
  /// Of reads that have moved something: the stream holds more, of which the descriptor will say nothing.
  bool more = false;
};

/// What access control needs to know of a client's certificate, beside its identity.
struct certificate_facts {
  std::uint64_t issued_ms = UINT64_MAX;  ///< since 1970; the default stands for no certificate
  std::string id = {};                   ///< names its issuer and serial number
};
inline const certificate_facts no_certificate_facts{};

/// One connection over a descriptor, which somebody else, mostly an event loop, waits for and closes: reads
/// and writes of what an edge or a peer says, whatever that becomes on the way. Nothing here waits, throws or
/// raises a signal. A stream belongs to one thread.
/// \pre the descriptor is a connected socket, non-blocking by the first call, and open until the last one
class byte_stream {
public:
  virtual ~byte_stream() = default;

  /// Up to `size` bytes of what has come. \pre size > 0
  [[nodiscard]] virtual transfer read(char* to, std::size_t size) = 0;
  /// As much of the pieces, one after the other, as is taken at once. Where it is not all, the same bytes come
  /// first in the next call.
  [[nodiscard]] virtual transfer write(std::span<const iovec> pieces) = 0;
  /// Nothing more will be written; what was is still delivered. False where the connection is lost already.
  [[nodiscard]] virtual bool finish() = 0;
  /// Ends both directions at once.
  virtual void abort() = 0;
  /// Whether its ends know one another already; until then nothing is read.
  [[nodiscard]] virtual bool ready() const { return true; }
  /// Whether the other side may still speak: what it has proven may have been taken back.
  [[nodiscard]] virtual bool holds() { return true; }
  /// Who the other side has proven to be; empty: nobody has asked it to.
  [[nodiscard]] virtual std::string_view principal() const { return {}; }
  [[nodiscard]] virtual const certificate_facts& certificate() const { return no_certificate_facts; }
  /// From now on, the end of the TCP stream counts as `closed`, even if the protocol above it has not announced that.
  virtual void allow_abrupt_end() {}
};

/// The bytes as they are, over TCP.
class plain_stream final : public byte_stream {
public:
  explicit plain_stream(int descriptor) : descriptor_(descriptor) {}

  [[nodiscard]] transfer read(char* to, std::size_t size) override;
  [[nodiscard]] transfer write(std::span<const iovec> pieces) override;
  [[nodiscard]] bool finish() override;
  void abort() override;

private:
  int descriptor_;
};

/// Which side of a connection this process is.
enum class stream_side : std::uint8_t { dialled, accepted };

/// Makes the stream of a connection. Called on the thread to which the stream belongs.
using stream_factory = std::function<std::unique_ptr<byte_stream>(int descriptor, stream_side)>;

[[nodiscard]] std::unique_ptr<byte_stream> plain_streams(int descriptor, stream_side side);
/// Uses `tls` for a connection that begins with a TLS handshake, and no encryption for any other.
/// \pre the other side sends first
[[nodiscard]] stream_factory tls_or_plain_streams(stream_factory tls);

}  // namespace quorate
