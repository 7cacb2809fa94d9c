// SPDX-License-Identifier: BSD-3-Clause
#include "protocols/mencius/acceptor.hpp"
#include "protocols/mencius/learner.hpp"
#include "protocols/mencius/proposer.hpp"
#include "protocols/mencius/shell/type_ids.hpp"
#include "protocols/paxos/acceptor.hpp"
#include "protocols/paxos/learner.hpp"
#include "protocols/paxos/proposer.hpp"
#include "protocols/paxos/shell/type_ids.hpp"
#include "protocols/raft/server.hpp"
#include "protocols/raft/shell/type_ids.hpp"
#include "protocols/registry.hpp"

#include <doctest/doctest.h>

#include <set>

namespace quorate::registry_test {

TEST_CASE("every registered protocol is found by its name, accepts its defaults and names a wrong option") {
  CHECK(!all_protocols().empty());
  for (const auto& p : all_protocols()) {
    CHECK(find_protocol(p.name) == &p);
    CHECK(!p.check_options({}));
    const auto wrong = p.check_options({{"colour", "red"}});
    REQUIRE(wrong);
    CHECK(wrong->code == errc::bad_config);
    CHECK(wrong->message.find("colour") != std::string::npos);
  }
  CHECK(find_protocol("paxos") != nullptr);
  CHECK(find_protocol("") == nullptr);
  CHECK(find_protocol("Paxos") == nullptr);
}

TEST_CASE("every registered protocol makes a proposer, an acceptor and a learner, for 1 to 9 members") {
  for (const auto& p : all_protocols())
    for (std::uint32_t n = 1; n <= 9; ++n) {
      protocol_context context{group_id{0}, epoch_id{0}, {}, node_id{n}, boot_id{1}, cursor{0}, {}};
      for (std::uint32_t i = 1; i <= n; ++i)
        context.members.push_back({node_id{i}, "n" + std::to_string(i), disk_id{i}});
      std::set<role_kind> places;
      for (const auto& role : p.make_roles(context))
        for (const auto kind : role->kinds())
          CHECK(places.insert(kind).second);
      CHECK(places == std::set{role_kind::proposer, role_kind::acceptor, role_kind::learner});
    }
}

namespace {

std::set<std::string> names_of(std::span<const message_type* const> types) {
  std::set<std::string> names;
  for (const auto* type : types)
    CHECK_MESSAGE(names.insert(type->name).second, type->name);
  return names;
}

/// What roles take of others like them: all but the contract's messages.
template <class... Roles>
std::set<std::string> taken_from_members() {
  std::set<std::string> names;
  const auto contract = names_of(types_of(
      messages<propose, withdraw_proposal, step_aside, fast_forward, forget, barrier, announce_commits>{}));
  const auto add = [&](std::span<const message_type* const> types) {
    for (const auto* type : types)
      if (!contract.contains(type->name))
        CHECK_MESSAGE(names.insert(type->name).second, type->name);
  };
  (add(types_of(typename Roles::handles{})), ...);
  return names;
}

}  // namespace

TEST_CASE("the wire messages of a row are what its roles take of one another, and what CAF knows of it") {
  CHECK(names_of(find_protocol("paxos")->wire_messages) ==
        taken_from_members<paxos::proposer, paxos::acceptor, paxos::learner>());
  CHECK(names_of(find_protocol("mencius")->wire_messages) ==
        taken_from_members<mencius::proposer, mencius::acceptor, mencius::learner>());
  CHECK(names_of(find_protocol("raft")->wire_messages) == taken_from_members<raft::server>());
  CHECK(find_protocol("raft")->wire_messages.size() ==
        caf::id_block::quorate_raft::end - caf::id_block::quorate_raft::begin);
  CHECK(find_protocol("paxos")->wire_messages.size() ==
        caf::id_block::quorate_paxos::end - caf::id_block::quorate_paxos::begin);
  CHECK(find_protocol("mencius")->wire_messages.size() ==
        caf::id_block::quorate_mencius::end - caf::id_block::quorate_mencius::begin);
}

}  // namespace quorate::registry_test
