// SPDX-License-Identifier: BSD-3-Clause
// What makes actors of the role and a plug-in of the protocol.
#include "plug.hpp"

#include "member.hpp"
#include "type_ids.hpp"

#include <quorate/plugins.hpp>

#include <caf/init_global_meta_objects.hpp>

QUORATE_ACTOR_OF(afternoon::member)

namespace afternoon {

namespace {

quorate::status check_options(const std::map<std::string, std::string>& from) {
  quorate::duration ignored{};
  return read_options(from, ignored);
}

void register_messages() {
  caf::init_global_meta_objects<caf::id_block::afternoon>();
}

}  // namespace

quorate::protocol plug() {
  return {"afternoon",        true,
          &check_options,     &quorate::roles_of<member>,
          &register_messages, quorate::types_of(ports::all{})};
}

}  // namespace afternoon
