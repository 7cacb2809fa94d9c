// SPDX-License-Identifier: BSD-3-Clause
// Makes every local_cluster of the program read its arguments as the first release did.
#pragma once

#include "runtime/embed/local_cluster.hpp"
#include "runtime/machines/plain_map.hpp"

namespace quorate::detail {

inline std::unique_ptr<state_machine> make_plain_map() {
  return std::make_unique<plain_map>();
}

/// The machine and protocol in `options` override the names in `spec`, and "key_value" means plain_map.
inline void adapt_to_first_release(cluster_spec& spec, local_options& options) {
  if (!options.make_machine && spec.machine == "key_value")
    options.make_machine = make_plain_map;
  if (options.make_machine)
    if (const auto machine = options.make_machine())
      spec.machine = machine->name();
  if (options.ordering != nullptr)
    spec.protocol = options.ordering->name;
}

inline const bool local_defaults_restored = [] {
  adapt_local_cluster = &adapt_to_first_release;
  return true;
}();

}  // namespace quorate::detail
