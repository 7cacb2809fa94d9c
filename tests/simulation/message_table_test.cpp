// SPDX-License-Identifier: BSD-3-Clause
// The table of all messages, docs/internals/messages.md: made from what roles say that they send and take, and from what they
// are seen to do. QUORATE_WRITE_TABLE=1 writes it anew.
#include "balancers/balancer.hpp"
#include "protocols/registry.hpp"
#include "protocols/role_messages.hpp"
#include "runtime/edges/edge.hpp"
#include "runtime/framework/pools/pool_router.hpp"
#include "runtime/framework/pools/pool_service.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/members/membership.hpp"
#include "runtime/placement/planner.hpp"
#include "runtime/placement/reconciler.hpp"
#include "runtime/replica/feed.hpp"
#include "runtime/replica/reader.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/replica/timekeeper.hpp"
#include "runtime/routing/router.hpp"
#include "runtime/routing/shard_service.hpp"
#include "sync/push_pull.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/harness/sim/simulator.hpp"
#include "tests/source_dir.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <map>
#include <set>
#include <sstream>

using namespace quorate;
using namespace quorate::testing;

namespace message_table_test {

namespace {

constexpr std::uint64_t seeds = 60;
constexpr std::uint64_t seeds_with_keyspaces = 4;  ///< in addition
constexpr std::uint64_t sampled_seeds = 6;         ///< of the default run, which adds one with keyspaces

/// What a role class says of itself.
struct described_role {
  std::string protocol;  ///< empty: of every one
  role_kind kind;
  std::span<const message_type* const> sends;
  std::span<const message_type* const> takes;
  std::set<role_kind> serves;  ///< `kind`, and the kinds in the class's `also`
  std::set<role_kind> stands_in_for = {};
};

template <class R>
described_role describe() {
  const auto lists = messages_of<R>();
  const auto kinds = kinds_of<R>();
  described_role role{{}, R::kind, lists.sends, lists.handles, {kinds.begin(), kinds.end()}};
  if constexpr (requires { R::stands_in_for; })
    role.stands_in_for.insert(R::stands_in_for.begin(), R::stands_in_for.end());
  return role;
}

/// The node's own roles, and those that each protocol creates.
std::vector<described_role> all_roles(std::span<const protocol> protocols = all_protocols()) {
  std::vector all{
      describe<edge>(),       describe<replica>(),     describe<reader>(),          describe<feed>(),
      describe<timekeeper>(), describe<balancer>(),    describe<sync::push_pull>(), describe<founding>(),
      describe<membership>(), describe<router>(),      describe<shard_service>(),   describe<planner>(),
      describe<reconciler>(), describe<pool_router>(), describe<pool_service>()};
  protocol_context context;
  context.self = node_id{1};
  context.members = {{node_id{1}, "n1", {}}, {node_id{2}, "n2", {}}, {node_id{3}, "n3", {}}};
  for (const auto& p : protocols)
    for (const auto& role : p.make_roles(context)) {
      const auto lists = find_messages_of(*role);
      REQUIRE_MESSAGE(lists.has_value(), p.name << " must create its roles with roles_of");
      const auto kinds = role->kinds();
      all.push_back({p.name, role->kind(), lists->sends, lists->handles, {kinds.begin(), kinds.end()}});
    }
  return all;
}

/// Ways in which a message was seen to leave: after what its role had saved, or at once.
struct ways {
  bool gated = false;
  bool at_once = false;
};
using seen_ways = std::map<std::pair<std::string, const message_type*>, ways>;

std::string sender_of(const std::string& protocol, role_kind kind) {
  return (protocol.empty() ? "" : protocol + " ") + std::string{to_string(kind)};
}

bool of_protocol(role_kind kind) {
  return kind == role_kind::proposer || kind == role_kind::acceptor || kind == role_kind::learner;
}

seen_ways watch(bool all_seeds) {
  seen_ways seen;
  for (const auto& p : all_protocols())
    for (std::uint64_t seed = 1; seed <= seeds + seeds_with_keyspaces; ++seed) {
      if (!all_seeds && seed > sampled_seeds && seed != seeds + 1)
        continue;
      options how;
      how.mutants.replace_role = [&](std::unique_ptr<any_role> role, const role_identity& who) {
        const auto from = sender_of(of_protocol(who.at.role) ? p.name : "", who.at.role);
        return std::unique_ptr<any_role>{std::make_unique<faulty_role>(
            std::move(role), defect{[&seen, from](std::vector<effect>& list) {
                                      for (const auto& one : list)
                                        if (const auto* s = std::get_if<send_effect>(&one)) {
                                          auto& w = seen[{from, &s->message.type()}];
                                          (s->now ? w.at_once : w.gated) = true;
                                        }
                                    },
                                    nullptr})};
      };
      auto plan = scenario::from_seed(seed, 3, p.name);
      if (seed > seeds)
        draw_shard_changes(plan);
      CHECK(run(plan, p, how).ok);
    }
  return seen;
}

std::string joined(const std::set<std::string>& words) {
  std::string out;
  for (const auto& word : words)
    out += (out.empty() ? "" : ", ") + word;
  return out.empty() ? "–" : out;
}

struct row {
  std::set<std::string> from;
  std::set<std::string> to;
  std::set<std::string> protocols;
  ways seen;
};

std::string saved_before(const ways& w) {
  if (w.gated && w.at_once)
    return "mostly";
  return w.gated ? "yes" : w.at_once ? "no" : "";
}

/// The rows of the table, by message. What nodes, gateways and external clients send and take has no role class; they stand
/// as what they are.
std::map<std::pair<std::string, std::string>, row>
rows(const seen_ways& seen, std::span<const protocol> protocols = all_protocols()) {
  std::map<std::pair<std::string, std::string>, row> out;
  for (const auto& role : all_roles(protocols)) {
    const auto name = sender_of(role.protocol, role.kind);
    const auto label = role.serves.size() > 1 ? std::string{"server"} : std::string{to_string(role.kind)};
    // The same message of two protocols is two messages.
    const auto at = [&](const message_type* type) -> row& {
      const auto own = std::ranges::any_of(protocols, [&](const protocol& p) {
        return std::ranges::find(p.wire_messages, type) != p.wire_messages.end();
      });
      auto& r = out[{type->name, own ? role.protocol : ""}];
      r.to.insert(std::string{to_string(type->to)});
      return r;
    };
    for (const auto* type : role.sends) {
      auto& r = at(type);
      r.from.insert(label);
      if (const auto found = seen.find({name, type}); found != seen.end()) {
        r.seen.gated = r.seen.gated || found->second.gated;
        r.seen.at_once = r.seen.at_once || found->second.at_once;
      }
    }
    for (const auto* type : role.takes)
      if (auto& r = at(type); role.stands_in_for.contains(type->to))
        r.to.insert(label);
  }
  return out;
}

std::string table(bool all_seeds) {
  std::ostringstream out;
  out << "# Messages\n\n"
         "Every message that a [role](architecture.md#roles-and-effects) sends or handles.\n"
         "`tests/simulation/message_table_test.cpp` generates this page from the roles' `out` and\n"
         "`handles` lists and from "
      << seeds + seeds_with_keyspaces
      << " simulated runs of each protocol. Do not edit it;\n"
         "[regenerate it](testing.md#generated-pages).\n\n"
         "- **From**: `–` is the node itself, a client port or the embedding program.\n"
         "  `server` is Raft's single role, which acts as proposer, acceptor and learner.\n"
         "- **To**: `shard_service` takes what a shard's roles send to the edge or the gateway.\n"
         "- **Waits for disk**: whether the message is held until the sender's earlier saves are durable.\n"
         "  \"mostly\" means that it leaves at once in cases where it reveals only durable state.\n"
         "  An empty cell means that no role sent the message in these runs.\n\n"
         "| message | protocol | from | to | waits for disk |\n"
         "|---|---|---|---|---|\n";
  for (const auto& [key, r] : rows(watch(all_seeds)))
    out << "| `" << key.first << "` | " << (key.second.empty() ? "all" : key.second) << " | "
        << joined(r.from) << " | " << joined(r.to) << " | " << saved_before(r.seen) << " |\n";
  return out.str();
}

/// Whether more seeds could turn the `sampled` line into the `written` one. They only add to the last column.
bool may_become(const std::string& sampled, const std::string& written) {
  if (!sampled.starts_with("| `"))
    return false;
  const auto last_cell = sampled.rfind(" | ") + 3;
  const auto others = sampled.substr(0, last_cell);
  const auto unseen = sampled.substr(last_cell) == " |";
  return written == others + "mostly |" ||
         (unseen && (written == others + "yes |" || written == others + "no |"));
}

}  // namespace

TEST_CASE("the table of messages is what the roles say and do") {
  const auto path = quorate::testing::source_dir() + "/docs/internals/messages.md";
  const auto writes = std::getenv("QUORATE_WRITE_TABLE") != nullptr;
  const auto all_seeds = writes || full_run();
  const auto wanted = table(all_seeds);
  if (writes)
    std::ofstream{path} << wanted;
  std::ifstream in{path};
  const std::string written{std::istreambuf_iterator<char>{in}, {}};
  // Not one of both whole texts: a line says more.
  std::istringstream a{written};
  std::istringstream b{wanted};
  std::string left;
  std::string right;
  while (std::getline(b, right)) {
    left.clear();
    std::getline(a, left);
    if (!all_seeds && may_become(right, left))
      continue;
    REQUIRE_MESSAGE(left == right,
                    "docs/internals/messages.md is out of date; rerun with QUORATE_WRITE_TABLE=1");
  }
  CHECK_FALSE(std::getline(a, left));
}

TEST_CASE("the table of messages covers every registered protocol") {
  const auto listed = rows({});
  for (const auto& p : all_protocols())
    for (const auto* type : p.wire_messages) {
      const std::pair<std::string, std::string> key{type->name, p.name};
      CHECK_MESSAGE(listed.contains(key), key.second << " " << key.first);
    }
}

TEST_CASE("a new registry row gets its rows in the table of messages") {
  auto added = *find_protocol("paxos");
  added.name = "added";
  const auto listed = rows({}, {&added, 1});
  const auto& prepare = listed.at({"Prepare", "added"});
  CHECK(joined(prepare.from) == "proposer");
  CHECK(joined(prepare.to) == "acceptor");
  CHECK_FALSE(listed.contains({"Prepare", "paxos"}));
}

TEST_CASE("every message that a role sends is taken by the role that it is for, and every one that is taken "
          "is sent") {
  // By what has no role class: the node's actor, its gateway and client service, and the journal.
  const std::set<role_kind> no_class{role_kind::node, role_kind::gateway, role_kind::client_service};
  std::set<const message_type*> taken;
  std::set<const message_type*> sent;
  for (const auto& role : all_roles()) {
    sent.insert(role.sends.begin(), role.sends.end());
    for (const auto* type : role.takes) {
      CHECK_MESSAGE((role.serves.contains(type->to) || role.stands_in_for.contains(type->to)), type->name);
      taken.insert(type);
    }
  }
  for (const auto* type : sent)
    CHECK_MESSAGE((taken.contains(type) || no_class.contains(type->to)), type->name);
  const std::set<std::string> from_outside{
      "pool_submission", "survey_pools",    "drain_pools",       "instance_reports",   "disk_measured",
      "change_requests", "client_requests", "client_submission", "client_withdrawal",  "feed_subscribe",
      "feed_credit",     "node_stops",      "batch_executed",    "disk_room",          "policy_change",
      "own_figures",     "traced_batches",  "keyspace_requests", "keyspace_subscribe", "keyspace_credit",
      "keyspace_admin",  "external_calls",  "external_gone",     "routes_request",     "shard_erased",
      "program_request", "client_backlog"};
  for (const auto* type : taken)
    CHECK_MESSAGE((sent.contains(type) || from_outside.contains(type->name)), type->name);
}

}  // namespace message_table_test
