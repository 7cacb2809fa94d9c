// SPDX-License-Identifier: BSD-3-Clause
// Texts that nobody may see.
#pragma once

#include <string>
#include <string_view>
#include <utility>

namespace quorate {

/// A password or a token on its way. It cannot be printed by accident (there is no formatter and no stream operator for it), and
/// its bytes are overwritten when it goes.
class secret_text {
public:
  secret_text() = default;
  explicit secret_text(std::string text) : text_(std::move(text)) {}
  secret_text(const secret_text&) = default;
  secret_text(secret_text&& other) noexcept : text_(std::move(other.text_)) { other.wipe(); }
  secret_text& operator=(secret_text other) noexcept {
    wipe();
    text_ = std::move(other.text_);
    return *this;
  }
  ~secret_text() { wipe(); }

  /// For whoever has to compare or to hash it.
  [[nodiscard]] std::string_view reveal() const { return text_; }
  [[nodiscard]] bool empty() const { return text_.empty(); }

private:
  void wipe();

  std::string text_;
};

}  // namespace quorate
