// SPDX-License-Identifier: BSD-3-Clause
#include "actors/plugin_table.hpp"

#include <caf/detail/meta_object.hpp>
#include <caf/intrusive_ptr.hpp>
#include <caf/ref_counted.hpp>
#include <caf/span.hpp>

namespace quorate {

std::string add_plugin_types(void (*register_messages)()) noexcept {
  // CAF holds one reference, and each actor system more. Before main there may be none.
  if (const auto guard = caf::detail::global_meta_objects_guard(); guard && guard->get_reference_count() > 2)
    return "an actor system exists, so CAF takes no more message types; register plug-ins at the start of "
           "main";
  const auto take_table = [] {
    const auto table = caf::detail::global_meta_objects();
    std::vector<caf::detail::meta_object> copy(table.begin(), table.end());
    caf::detail::clear_global_meta_objects();
    return copy;
  };
  // CAF aborts on a collision, so the plug-in registers into an empty table.
  auto before = take_table();
  register_messages();
  auto merged = take_table();
  merged.resize(std::max(merged.size(), before.size()));
  std::string why;
  for (std::size_t id = 0; id < before.size() && why.empty(); ++id) {
    // Names alone do not tell: CAF looks them up by ID, so the linker may give both types the same one.
    if (merged[id].type_name.empty())
      merged[id] = before[id];
    else if (!before[id].type_name.empty() &&
             (before[id].type_name != merged[id].type_name || before[id].save != merged[id].save))
      why = "the CAF type ID " + std::to_string(id) + " (" + caf::to_string(before[id].type_name) +
            ") is used twice; move its CAF_BEGIN_TYPE_ID_BLOCK to unused IDs";
  }
  if (const auto& table = why.empty() ? merged : before; !table.empty())
    caf::detail::set_global_meta_objects(0, caf::make_span(table));
  return why;
}

}  // namespace quorate
