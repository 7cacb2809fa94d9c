// SPDX-License-Identifier: BSD-3-Clause
// The size that flow control counts for a message whose type is known only at run time.
#pragma once

#include "actors/message.hpp"

#include <caf/message.hpp>

namespace quorate {

namespace detail {

using size_of_content = std::size_t (*)(const caf::message& content);
void register_wire_size(caf::type_id_t type, size_of_content size);

template <class M>
std::size_t size_behind_origin(const caf::message& content) {
  return wire_size(content.get_as<M>(1));
}

}  // namespace detail

/// Makes these types known to `content_wire_size`. Returns true. Thread-safe.
template <class... Ms>
bool register_wire_sizes(messages<Ms...>) noexcept {
  (detail::register_wire_size(caf::type_id_v<Ms>, &detail::size_behind_origin<Ms>), ...);
  return true;
}

/// The `wire_size` of what follows the origin in a role's message; 0 if no role of this program handles that type.
[[nodiscard]] std::size_t content_wire_size(const caf::message& content);

}  // namespace quorate
