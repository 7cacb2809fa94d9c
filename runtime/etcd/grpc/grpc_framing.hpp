// SPDX-License-Identifier: BSD-3-Clause
// What gRPC and its JSON gateway add to HTTP: message boundaries, timeouts and status texts.
// Source: the gRPC specification, "gRPC over HTTP2".
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

inline constexpr std::string_view http2_preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
inline constexpr std::size_t grpc_prefix_bytes = 5;
inline constexpr std::chrono::hours grpc_timeout_max{24 * 365};

enum class http_version : std::uint8_t { undecided, http1, http2 };

/// Tells the protocol from the first bytes of a connection. Further bytes never change a decision.
[[nodiscard]] http_version detect_http_version(std::string_view first_bytes);

/// Parses a `grpc-timeout` such as "100m". The result saturates at `grpc_timeout_max`.
[[nodiscard]] std::optional<std::chrono::nanoseconds> parse_grpc_timeout(std::string_view text);

/// Parses a `content-length`, which has only digits.
[[nodiscard]] std::optional<std::uint64_t> parse_content_length(std::string_view text);

/// Returns the size that the prefix at the front of `bytes` announces. \pre it is complete
[[nodiscard]] std::size_t grpc_prefixed_size(std::string_view bytes);

/// Returns the codec that a gRPC content type names, "proto" by default; nothing for other content types.
[[nodiscard]] std::optional<std::string_view> grpc_codec_of(std::string_view content_type);

/// Appends the prefix of an uncompressed message of `size` bytes.
void append_grpc_prefix(std::string& out, std::uint32_t size);

/// Returns `text` as the value of `grpc-message`.
[[nodiscard]] std::string encode_grpc_message(std::string_view text);

/// Finds the messages in a request body: length-prefixed ones, or JSON objects that follow each other. It
/// checks only their boundaries, in time linear in the body however that is split.
class message_splitter {
public:
  enum class format : std::uint8_t { prefixed, json };
  enum class outcome : std::uint8_t {
    incomplete,
    message,
    too_large,
    malformed,  ///< the message is compressed, or is not a JSON object
  };
  struct result {
    outcome what = outcome::incomplete;
    std::string_view message = {};
    std::size_t size = 0;  ///< of a message that is too large: at least this many bytes
  };

  message_splitter() = default;
  message_splitter(format kind, std::size_t bytes_max) : format_(kind), bytes_max_(bytes_max) {}

  /// Removes the next message from the front of `bytes`. What remains after `incomplete` must be at the front
  /// again in the next call. The other outcomes are final.
  [[nodiscard]] result next(std::string_view& bytes);
  [[nodiscard]] std::size_t bytes_max() const { return bytes_max_; }

private:
  [[nodiscard]] result next_prefixed(std::string_view& bytes) const;
  [[nodiscard]] result next_json(std::string_view& bytes);

  format format_ = format::prefixed;
  bool in_string_ = false;
  std::size_t bytes_max_ = 0;
  std::size_t scanned_ = 0;  ///< of an incomplete JSON object; past its end after a backslash
  std::size_t depth_ = 0;
};

}  // namespace quorate
