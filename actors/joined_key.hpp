// SPDX-License-Identifier: BSD-3-Clause
// A prefix and a key as one string, for the duration of a read.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace quorate {

/// Each layer of a state adds its prefix to the key of a read. This does so without allocating, unless the key is long.
class joined_key {
public:
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-member-init): only the written part of `short_` is read
  joined_key(std::string_view prefix, std::string_view key) : size_(prefix.size() + key.size()) {
    if (size_ <= short_.size())
      key.copy(short_.data() + prefix.copy(short_.data(), prefix.size()), key.size());
    else
      long_.append(prefix).append(key);
  }

  [[nodiscard]] std::string_view view() const {
    return {long_.empty() ? short_.data() : long_.data(), size_};
  }

private:
  std::size_t size_;
  std::array<char, 128> short_;
  std::string long_;
};

}  // namespace quorate
