// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/registry.hpp"

#include "actors/plugin_table.hpp"
#include "protocols/barriers.hpp"
#include "protocols/mencius/mencius.hpp"
#include "protocols/mencius/ports.hpp"
#include "protocols/paxos/paxos.hpp"
#include "protocols/paxos/ports.hpp"
#include "protocols/raft/ports.hpp"
#include "protocols/raft/raft.hpp"

#include <set>
#include <utility>
#include <vector>

namespace quorate {

namespace {

std::vector<protocol>& all() {
  static std::vector<protocol> protocols{
      protocol{"mencius", true, &mencius::check_options, &mencius::make_roles, &mencius::register_messages,
               types_of(mencius::wire_messages{}), open_barriers::overlapping_max, true},
      protocol{"paxos", true, &paxos::check_options, &paxos::make_roles, &paxos::register_messages,
               types_of(paxos::wire_messages{}), open_barriers::overlapping_max},
      protocol{"raft", false, &raft::check_options, &raft::make_roles, &raft::register_messages,
               types_of(raft::wire_messages{}), open_barriers::overlapping_max},
  };
  return protocols;
}

std::set<void (*)()>& done_registrations() {
  static std::set<void (*)()> done{nullptr};
  return done;
}

}  // namespace

std::span<const protocol> all_protocols() {
  return all();
}

status add_protocol(protocol own) {
  auto* const types = own.register_messages;
  auto failed = add_plugin(all(), std::move(own), "a protocol", [types] {
    return done_registrations().contains(types) ? std::string{} : add_plugin_types(types);
  });
  if (!failed)
    done_registrations().insert(types);
  return failed;
}

const protocol* find_protocol(std::string_view name) {
  return find_row(all_protocols(), name);
}

void register_protocol_messages() {
  for (const auto& one : all_protocols())
    register_messages_of(one);
}

void register_messages_of(const protocol& p) {
  if (done_registrations().insert(p.register_messages).second)
    p.register_messages();
}

}  // namespace quorate
