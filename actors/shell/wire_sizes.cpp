// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/wire_sizes.hpp"

#include <array>
#include <atomic>
#include <limits>

namespace quorate {

namespace {

// Indexed by type ID, and filled during static initialization. Only the pages in use take memory.
constinit std::array<std::atomic<detail::size_of_content>, std::numeric_limits<caf::type_id_t>::max() + 1>
    known_wire_sizes{};

}  // namespace

void detail::register_wire_size(caf::type_id_t type, size_of_content size) {
  known_wire_sizes[type] = size;
}

std::size_t content_wire_size(const caf::message& content) {
  if (content.size() != 2)
    return 0;
  const auto size = known_wire_sizes[content.type_at(1)].load();
  return size == nullptr ? 0 : size(content);
}

}  // namespace quorate
