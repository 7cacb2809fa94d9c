// SPDX-License-Identifier: BSD-3-Clause
// Owning pointers and string conversions for nghttp2's C interface.
#pragma once

#include <malloc.h>
#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <new>
#include <string_view>

namespace quorate {

struct http2_deleter {
  void operator()(nghttp2_session* session) const { nghttp2_session_del(session); }
  void operator()(nghttp2_option* options) const { nghttp2_option_del(options); }
  void operator()(nghttp2_session_callbacks* callbacks) const { nghttp2_session_callbacks_del(callbacks); }
};

using http2_session_ptr = std::unique_ptr<nghttp2_session, http2_deleter>;

[[nodiscard]] inline std::unique_ptr<nghttp2_option, http2_deleter> new_http2_options() {
  nghttp2_option* created = nullptr;
  if (nghttp2_option_new(&created) != 0)
    throw std::bad_alloc{};
  return {created, {}};
}

[[nodiscard]] inline std::unique_ptr<nghttp2_session_callbacks, http2_deleter> new_http2_callbacks() {
  nghttp2_session_callbacks* created = nullptr;
  if (nghttp2_session_callbacks_new(&created) != 0)
    throw std::bad_alloc{};
  return {created, {}};
}

/// An allocator that keeps the size of its blocks in `bytes`, which outlives the session.
[[nodiscard]] inline nghttp2_mem counting_http2_allocator(std::size_t& bytes) {
  static constexpr auto add = [](void* block, void* total) {
    *static_cast<std::size_t*>(total) += ::malloc_usable_size(block);
    return block;
  };
  return {
      &bytes, [](std::size_t size, void* total) { return add(std::malloc(size), total); },
      [](void* block, void* total) {
        if (block == nullptr)
          return;
        *static_cast<std::size_t*>(total) -= ::malloc_usable_size(block);
        std::free(block);
      },
      [](std::size_t count, std::size_t size, void* total) { return add(std::calloc(count, size), total); },
      [](void* block, std::size_t size, void* total) {
        const auto before = ::malloc_usable_size(block);
        auto* const moved = std::realloc(block, size);
        if (moved != nullptr || size == 0)
          *static_cast<std::size_t*>(total) -= before;
        return add(moved, total);
      }};
}

[[nodiscard]] inline std::string_view http2_text(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

/// nghttp2 only reads the result.
[[nodiscard]] inline std::uint8_t* http2_bytes(std::string_view text) {
  return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
}

/// A header field that nghttp2 copies when it is submitted.
[[nodiscard]] inline nghttp2_nv http2_field(std::string_view name, std::string_view value) {
  return {http2_bytes(name), http2_bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

/// A header field whose texts outlive the session. The name is in lower case.
[[nodiscard]] inline nghttp2_nv constant_http2_field(std::string_view name, std::string_view value) {
  auto field = http2_field(name, value);
  field.flags = NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;
  return field;
}

}  // namespace quorate
