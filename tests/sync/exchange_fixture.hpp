// SPDX-License-Identifier: BSD-3-Clause
// Sync roles by hand: one, or one behind and one ahead with a replica each.
#pragma once

#include "sync/push_pull.hpp"
#include "tests/harness/core/lone_role.hpp"
#include "tests/harness/core/slow_account.hpp"
#include "tests/sync/toy_replica.hpp"

namespace quorate::testing {

namespace wire = sync::wire;
using sync::push_pull;
using namespace std::chrono_literals;
using chunk = with_payload<wire::Entries>;
using part = with_payload<wire::SnapshotPart>;

inline constexpr node_id n1{1};
inline constexpr node_id n2{2};
inline constexpr node_id n3{3};
inline constexpr std::size_t large = 400'000;  // three do not fit into one part

/// A sync role of three nodes.
struct sync_fixture : lone_role<push_pull> {
  explicit sync_fixture(node_id self, std::shared_ptr<slow_account> links = std::make_shared<slow_account>(),
                        std::shared_ptr<sync::intake> room = std::make_shared<sync::intake>())
      : lone_role{sync::sync_setup{{{n1, "n1", disk_id{1}}, {n2, "n2", disk_id{2}}, {n3, "n3", disk_id{3}}},
                                   self,
                                   boot_id{4},
                                   300ms,
                                   {},
                                   links,
                                   {},
                                   [room] { return *room; }}},
        account(std::move(links)), disk(std::move(room)) {
    start();
  }
  [[nodiscard]] wire::Pull pulled() const {
    const auto found = sent<wire::Pull>();
    REQUIRE(found.size() == 1);
    return found.front();
  }
  std::shared_ptr<slow_account> account;
  std::shared_ptr<sync::intake> disk;
};

inline constexpr std::uint64_t read_timer = 5;

/// Whether the last call has asked to continue reading a state.
[[nodiscard]] inline bool reads_on(const sync_fixture& d) {
  return std::ranges::any_of(d.wanted<timer_effect>(),
                             [](const timer_effect& t) { return t.tag.value == read_timer; });
}

/// One behind, n1, and one ahead, n2, that serves it.
struct pair_of_nodes {
  explicit pair_of_nodes(std::uint64_t ahead_by, std::uint64_t cut = 0) {
    replica.grow_to(ahead_by);
    replica.cut_to(cut);
  }

  /// What n2 sends when told this, its replica answering at once.
  template <class M>
  std::vector<chunk> entries(const M& msg) {
    std::vector<chunk> out;
    offered.clear();
    ahead.on(n1, msg);
    auto reads = false;
    while (true) {
      for (auto& c : ahead.sent<chunk>())
        out.push_back(c);
      for (auto& o : ahead.sent<part>())
        offered.push_back(o);
      reads = reads || reads_on(ahead);
      const auto fetch = ahead.sent<fetch_log>();
      const auto answer = fetch.empty() ? std::nullopt : replica.on(fetch.front());
      if (!answer && std::exchange(reads, false)) {
        ahead.tick(read_timer);
        continue;
      }
      if (!answer)
        return out;
      if (const auto* found = answer->get<log_part>())
        ahead.on(n2, *found);
      else
        ahead.on(n2, *answer->get<log_gone>());
    }
  }
  /// The parts of an answer about a state.
  template <class M>
  std::vector<part> parts(const M& msg) {
    entries(msg);
    return offered;
  }
  /// Asks for entries that are gone, and is left with the first question about the state.
  wire::Pull ask_about_state() {
    const auto offer = parts(ask());
    REQUIRE(offer.size() == 1);
    CHECK(offer[0].head.question() == 0);
    behind.on(n2, offer[0]);
    const auto begin = behind.sent<begin_other>();
    REQUIRE(begin.size() == 1);
    behind.on(n1, *own.on(begin[0]).get<other_begun>());
    return behind.pulled();
  }
  wire::Pull ask() {
    behind.on(n1, catch_up{own.next(), {n2}});
    return behind.pulled();
  }
  wire::Credit credit(const wire::Pull& pull) {
    wire::Credit msg;
    msg.set_token(pull.token());
    msg.set_chunks(1);
    return msg;
  }

  sync_fixture behind{n1};
  sync_fixture ahead{n2};
  toy_replica own{large};
  toy_replica replica{large};
  std::vector<part> offered;
};

}  // namespace quorate::testing
