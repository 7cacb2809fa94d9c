// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/epoch_lookup.hpp"

namespace quorate {

const wire::Member* member_named(const wire::Epoch& record, const std::string& name) {
  for (const auto& m : record.members())
    if (m.name() == name)
      return &m;
  return nullptr;
}

const wire::Member* observer_named(const wire::Epoch& record, const std::string& name) {
  for (const auto& o : record.observers())
    if (o.node().name() == name)
      return &o.node();
  return nullptr;
}

const wire::Observer* observer_with_id(const wire::Epoch& record, node_id node) {
  for (const auto& o : record.observers())
    if (o.node().id() == node.value)
      return &o;
  return nullptr;
}

std::string name_in_epoch(const wire::Epoch& record, std::uint32_t id) {
  for (const auto& m : record.members())
    if (m.id() == id)
      return m.name();
  const auto* observer = observer_with_id(record, node_id{id});
  return observer != nullptr ? observer->node().name() : "#" + std::to_string(id);
}

}  // namespace quorate
