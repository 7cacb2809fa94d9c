// SPDX-License-Identifier: BSD-3-Clause
// The first release's key-value machine. It cannot share a source file with runtime/machines/kv/key_value.hpp.
#pragma once

#include "runtime/machines/plain_map.hpp"

namespace quorate {
// The namespace keeps the linker from confusing this class with the current key_value.
inline namespace first_release {

class key_value : public plain_map {
public:
  [[nodiscard]] std::string_view name() const override { return "key_value"; }
};

}  // namespace first_release
}  // namespace quorate
