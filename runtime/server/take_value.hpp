// SPDX-License-Identifier: BSD-3-Clause
// Unpacks a result that is a value or a failure.
// Internal header: it may change in any release.
#pragma once

#include "actors/errors.hpp"

#include <variant>

namespace quorate {

/// Moves the value of `result` into `out`, or returns its failure.
template <class T>
[[nodiscard]] status take_value(std::variant<T, failure> result, T& out) {
  if (auto* failed = std::get_if<failure>(&result))
    return std::move(*failed);
  out = std::get<T>(std::move(result));
  return std::nullopt;
}

}  // namespace quorate
