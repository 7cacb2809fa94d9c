// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/base/secrets/secret_text.hpp"

#include <sodium.h>

namespace quorate {

void secret_text::wipe() {
  // Also what lies behind the end: a text that was moved from may have left its bytes there.
  text_.resize(text_.capacity());
  sodium_memzero(text_.data(), text_.size());
  text_.clear();
}

}  // namespace quorate
