// SPDX-License-Identifier: BSD-3-Clause
#include "quorate/messages.hpp"

#include "quorate/builtin.hpp"
#include "quorate/schedule.hpp"
#include "runtime/client/network_session.hpp"

#include <caf/init_global_meta_objects.hpp>

#include <cstdio>
#include <cstdlib>

namespace quorate::detail {

bool register_builtin_types() noexcept {
  static const bool done = [] {
    register_network_messages();
    caf::init_global_meta_objects<caf::id_block::quorate_errors>();
    caf::init_global_meta_objects<caf::id_block::quorate_builtin>();
    caf::init_global_meta_objects<caf::id_block::quorate_workflows>();
    caf::init_global_meta_objects<caf::id_block::quorate_schedules>();
    return true;
  }();
  return done;
}

void register_types(int block, std::initializer_list<caf::detail::meta_object> types) noexcept {
  register_builtin_types();
  std::size_t id = first_type_id(block);
  for (const auto& type : types) {
    const auto table = caf::detail::global_meta_objects();
    if (id < table.size() && !table[id].type_name.empty() && table[id].type_name != type.type_name) {
      std::fprintf(stderr,
                   "quorate: %s and %s have the same place in message block %d; list all types in one "
                   "QUORATE_MESSAGES, or give one list its own QUORATE_MESSAGE_BLOCK\n",
                   table[id].type_name.data(), type.type_name.data(), block);
      std::_Exit(EXIT_FAILURE);
    }
    caf::detail::set_global_meta_objects(static_cast<caf::type_id_t>(id++), caf::make_span(&type, 1));
  }
}

}  // namespace quorate::detail
