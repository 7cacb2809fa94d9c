// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/etcd/grpc/grpc_framing.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace quorate {

namespace {

std::optional<std::chrono::nanoseconds> grpc_timeout_unit(char letter) {
  switch (letter) {
  case 'H':
    return std::chrono::hours{1};
  case 'M':
    return std::chrono::minutes{1};
  case 'S':
    return std::chrono::seconds{1};
  case 'm':
    return std::chrono::milliseconds{1};
  case 'u':
    return std::chrono::microseconds{1};
  case 'n':
    return std::chrono::nanoseconds{1};
  default:
    return std::nullopt;
  }
}

}  // namespace

http_version detect_http_version(std::string_view first_bytes) {
  if (first_bytes.starts_with(http2_preface))
    return http_version::http2;
  return http2_preface.starts_with(first_bytes) ? http_version::undecided : http_version::http1;
}

std::optional<std::chrono::nanoseconds> parse_grpc_timeout(std::string_view text) {
  const auto unit = text.size() < 2 ? std::nullopt : grpc_timeout_unit(text.back());
  if (!unit)
    return std::nullopt;
  const auto* const end = &text.back();
  std::uint64_t count = 0;
  const auto [stopped, error] = std::from_chars(text.data(), end, count);
  if (stopped != end)
    return std::nullopt;
  if (error != std::errc{} || count > static_cast<std::uint64_t>(grpc_timeout_max / *unit))
    return grpc_timeout_max;
  return *unit * static_cast<std::int64_t>(count);
}

std::optional<std::uint64_t> parse_content_length(std::string_view text) {
  const auto* const end = text.data() + text.size();
  std::uint64_t length = 0;
  const auto [stopped, error] = std::from_chars(text.data(), end, length);
  return error == std::errc{} && stopped == end ? std::optional{length} : std::nullopt;
}

std::size_t grpc_prefixed_size(std::string_view bytes) {
  std::size_t size = 0;
  for (std::size_t i = 1; i < grpc_prefix_bytes; ++i)
    size = size << 8 | static_cast<unsigned char>(bytes[i]);
  return size;
}

std::optional<std::string_view> grpc_codec_of(std::string_view content_type) {
  constexpr std::string_view base = "application/grpc";
  const auto type = content_type.substr(0, content_type.find_first_of("; ", base.size()));
  if (type == base)
    return "proto";
  if (type.starts_with(base) && type[base.size()] == '+')
    return type.substr(base.size() + 1);
  return std::nullopt;
}

void append_grpc_prefix(std::string& out, std::uint32_t size) {
  const std::array<char, grpc_prefix_bytes> prefix = {0, static_cast<char>(size >> 24),
                                                      static_cast<char>(size >> 16),
                                                      static_cast<char>(size >> 8), static_cast<char>(size)};
  out.append(prefix.data(), prefix.size());
}

std::string encode_grpc_message(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out;
  out.reserve(text.size());
  for (std::size_t i = 0; i < text.size(); ++i) {
    const auto byte = static_cast<unsigned char>(text[i]);
    // HTTP/2 forbids a value that begins or ends with a space.
    const auto inner_space = byte == ' ' && i > 0 && i + 1 < text.size();
    if (inner_space || (byte > ' ' && byte <= '~' && byte != '%'))
      out += text[i];
    else
      out.append({'%', digits[byte / 16], digits[byte % 16]});
  }
  return out;
}

message_splitter::result message_splitter::next(std::string_view& bytes) {
  return format_ == format::prefixed ? next_prefixed(bytes) : next_json(bytes);
}

message_splitter::result message_splitter::next_prefixed(std::string_view& bytes) const {
  if (bytes.size() < grpc_prefix_bytes)
    return {};
  if (bytes[0] != 0)
    return {outcome::malformed};
  const auto size = grpc_prefixed_size(bytes);
  if (size > bytes_max_)
    return {outcome::too_large, {}, size};
  if (bytes.size() < grpc_prefix_bytes + size)
    return {};
  const auto message = bytes.substr(grpc_prefix_bytes, size);
  bytes.remove_prefix(grpc_prefix_bytes + size);
  return {outcome::message, message};
}

message_splitter::result message_splitter::next_json(std::string_view& bytes) {
  if (scanned_ == 0) {
    bytes.remove_prefix(std::min(bytes.find_first_not_of(" \t\r\n"), bytes.size()));
    if (!bytes.empty() && bytes.front() != '{')
      return {outcome::malformed};
  }
  for (const auto end = std::min(bytes.size(), bytes_max_); scanned_ < end;) {
    const auto c = bytes[scanned_++];
    if (c == '"') {
      in_string_ = !in_string_;
    } else if (in_string_) {
      scanned_ += c == '\\' ? 1 : 0;
    } else if (c == '{') {
      ++depth_;
    } else if (c == '}' && --depth_ == 0) {
      const auto message = bytes.substr(0, scanned_);
      bytes.remove_prefix(scanned_);
      scanned_ = 0;
      return {outcome::message, message};
    }
  }
  return bytes.size() > bytes_max_ ? result{outcome::too_large, {}, bytes_max_ + 1} : result{};
}

}  // namespace quorate
