// SPDX-License-Identifier: BSD-3-Clause
#include "etcd/node/etcd_module.hpp"

#include "runtime/server/native_start.hpp"

namespace quorate::etcd {

node_modules modules_of(const running_node_setup& setup) {
  node_modules modules{.mode = setup.etcd ? make_start_mode(setup.etcd) : native_start(),
                       .other_format = make_backup_format()};
  if (const auto* self = setup.spec.find(setup.node); setup.etcd || (self != nullptr && self->etcd_port != 0))
    modules.ports.push_back(make_client_port());
  return modules;
}

}  // namespace quorate::etcd
