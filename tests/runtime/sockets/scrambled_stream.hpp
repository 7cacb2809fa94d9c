// SPDX-License-Identifier: BSD-3-Clause
// A byte stream that is no plain one.
#pragma once

#include "runtime/base/sockets/byte_stream.hpp"

#include <algorithm>
#include <array>
#include <string>

namespace quorate {

inline constexpr char scramble_mask = 0x5a;

inline std::string scrambled(std::string_view text) {
  std::string out{text};
  for (auto& c : out)
    c = static_cast<char>(c ^ scramble_mask);
  return out;
}

/// Has a view of its own of what the bytes on the wire mean, and reads more of them than it gives away at
/// once, as encryption does.
class scrambled_stream final : public byte_stream {
public:
  explicit scrambled_stream(int descriptor, std::string principal = {}, std::size_t portion = 100)
      : below_(descriptor), principal_(std::move(principal)), portion_(portion) {}

  [[nodiscard]] transfer read(char* to, std::size_t size) override {
    if (held_.empty()) {
      std::array<char, 2048> raw;
      const auto got = below_.read(raw.data(), raw.size());
      if (got.what != transfer::outcome::moved)
        return got;
      held_ = scrambled({raw.data(), got.bytes});
    }
    const auto bytes = std::min({size, held_.size(), portion_});
    std::copy_n(held_.begin(), bytes, to);
    held_.erase(0, bytes);
    return {transfer::outcome::moved, bytes, !held_.empty()};
  }
  [[nodiscard]] transfer write(std::span<const iovec> pieces) override {
    std::string text;
    for (const auto& p : pieces)
      text += scrambled({static_cast<const char*>(p.iov_base), p.iov_len});
    const iovec all{text.data(), text.size()};
    return below_.write({&all, 1});
  }
  [[nodiscard]] bool finish() override { return below_.finish(); }
  void abort() override { below_.abort(); }
  [[nodiscard]] std::string_view principal() const override { return principal_; }

private:
  plain_stream below_;
  std::string principal_;
  std::size_t portion_;
  std::string held_;
};

}  // namespace quorate
