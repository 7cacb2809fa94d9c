// SPDX-License-Identifier: BSD-3-Clause
#include "actors/shell/wire_sizes.hpp"

#include <map>
#include <mutex>

namespace quorate {

namespace {

struct wire_size_table {
  std::mutex mutex;
  std::map<caf::type_id_t, detail::size_of_content> by_type;
};

// Filled during static initialization.
wire_size_table& known_wire_sizes() {
  static wire_size_table table;
  return table;
}

}  // namespace

void detail::register_wire_size(caf::type_id_t type, size_of_content size) {
  auto& table = known_wire_sizes();
  const std::lock_guard lock{table.mutex};
  table.by_type.emplace(type, size);
}

std::size_t content_wire_size(const caf::message& content) {
  if (content.size() != 2)
    return 0;
  auto& table = known_wire_sizes();
  const std::lock_guard lock{table.mutex};
  const auto found = table.by_type.find(content.type_at(1));
  return found == table.by_type.end() ? 0 : found->second(content);
}

}  // namespace quorate
