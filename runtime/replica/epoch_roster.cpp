// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/epoch_roster.hpp"

#include "runtime/members/epoch_record.hpp"

#include <set>

namespace quorate {

epoch_roster make_roster(node_id self, const wire::Epoch& record, std::uint64_t version,
                         const epoch_lifecycle& epochs, const std::vector<member>& known) {
  epoch_roster roster{std::make_shared<const wire::Epoch>(record), version, members_of(record), {}, {}};
  std::set<node_id> all;
  for (const auto& m : roster.members)
    all.insert(m.id);
  if (is_member(record, self)) {
    for (const auto& o : record.observers())
      all.insert(node_id{o.node().id()});
    for (const auto& [number, own] : epochs.own())
      for (const auto& m : own.record.members())
        all.insert(node_id{m.id()});
  }
  for (const auto& m : known)
    all.insert(m.id);
  all.erase(self);
  roster.recipients.assign(all.begin(), all.end());
  for (const auto& o : record.observers())
    all.erase(node_id{o.node().id()});
  roster.prompt_recipients.assign(all.begin(), all.end());
  return roster;
}

}  // namespace quorate
