// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/messages/shell/register_messages.hpp"

#include "protocols/registry.hpp"
#include "runtime/messages/shell/client_messages.hpp"
#include "runtime/messages/shell/type_ids.hpp"
#include "runtime/routing/shell/type_ids.hpp"

#include <caf/init_global_meta_objects.hpp>

namespace quorate {

void register_messages() {
  caf::core::init_global_meta_objects();
  caf::init_global_meta_objects<caf::id_block::quorate_actors>();
  caf::init_global_meta_objects<caf::id_block::quorate_sync>();
  caf::init_global_meta_objects<caf::id_block::quorate_balancers>();
  caf::init_global_meta_objects<caf::id_block::quorate_runtime>();
  caf::init_global_meta_objects<caf::id_block::quorate_epochs>();
  caf::init_global_meta_objects<caf::id_block::quorate_shards>();
  caf::init_global_meta_objects<caf::id_block::quorate_routing>();
  caf::init_global_meta_objects<caf::id_block::quorate_pools>();
  caf::init_global_meta_objects<caf::id_block::quorate_protocols>();
  caf::init_global_meta_objects<caf::id_block::quorate_protocols_more>();
  register_protocol_messages();
  caf::init_global_meta_objects<caf::id_block::quorate_client>();
  caf::init_global_meta_objects<caf::id_block::quorate_client_more>();
}

}  // namespace quorate
