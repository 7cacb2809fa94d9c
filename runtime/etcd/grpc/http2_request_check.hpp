// SPDX-License-Identifier: BSD-3-Clause
// Recognizes malformed HTTP/2 requests.
#pragma once

#include <cstdint>
#include <string_view>

namespace quorate {

/// Checks one block of header fields. It replaces nghttp2's checks, which cannot be relaxed singly and would
/// reject the `:authority` of some etcd clients, such as "#initially=[host:2379]". Like etcd, it also accepts
/// white space around a value.
/// Source: RFC 9113 sections 8.1.1, 8.2 and 8.3.
class http2_request_check {
public:
  enum class block : std::uint8_t { headers, trailers };

  explicit http2_request_check(block kind = block::headers) : kind_(kind) {}

  void add(std::string_view name, std::string_view value) { valid_ = valid_ && accept(name, value); }
  /// Whether the fields so far are a complete and well-formed block.
  [[nodiscard]] bool is_valid() const;

private:
  [[nodiscard]] bool accept(std::string_view name, std::string_view value);
  [[nodiscard]] bool accept_pseudo_header(std::string_view name, std::string_view value);
  /// Returns false if the field has been seen before.
  [[nodiscard]] bool mark(unsigned field);

  block kind_;
  unsigned seen_ = 0;
  bool valid_ = true;
};

}  // namespace quorate
