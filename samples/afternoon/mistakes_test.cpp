// SPDX-License-Identifier: BSD-3-Clause
// Plants typical mistakes in the protocol, and expects the conformance suite to catch each. Your own protocol needs no such test.
#include "mistaken_member.hpp"
#include "plug.hpp"

#include <quorate/conformance.hpp>
#include <quorate/plugins.hpp>

#include <caf/init_global_meta_objects.hpp>
#include <doctest/doctest.h>

#include <cstdlib>
#include <iostream>

namespace afternoon {

namespace {

using namespace quorate;
using promise = with_payload<Promise>;

/// With QUORATE_FULL this is the default run. Otherwise it is only the stage that finds the mistake soonest.
void expect_caught(const char* name, const std::string& check, mistake planted,
                   const char* stage = "contract", std::uint32_t members = 3) {
  SUBCASE(name) {
    mistaken_member::planted() = std::move(planted);
    auto broken = plug();
    broken.name = "mistaken";
    broken.make_roles = &roles_of<mistaken_member>;
    broken.register_messages = [] {
      plug().register_messages();
      caf::init_global_meta_objects<caf::id_block::afternoon_mistakes>();
    };
    testing::conformance_options how;
    const auto is_default_run = std::getenv("QUORATE_FULL") != nullptr;
    if (!is_default_run) {
      how.stages = {stage};
      how.members = {members};
      how.workers = 1;
      // The seeds of whole nodes change with every change of a node.
      how.simulated_seeds *= how.stages.front() == "contract" ? 1 : 10;
    }
    const auto failures = testing::conformance(broken, how);
    const auto first = failures.empty() ? "not caught" : failures.front();
    std::cout << name << ": " << first.substr(0, first.find(" Replay: ")) << "\n";
    CHECK((is_default_run || first.find(": " + check + ": ") != std::string::npos));
    CHECK(first.find(", seed ") != std::string::npos);
    CHECK(first.find("(docs/protocols.md#") != std::string::npos);
  }
}

/// Calls `alter(message, step)` before the member handles an M.
template <class M, class Alter>
mistake on_receipt(Alter alter) {
  return {.before = [alter](step& now) mutable {
    if (now.message.get<M>() == nullptr)
      return;
    auto copy = now.message.take<M>();
    alter(copy, now);
    now.message = box::of(std::move(copy));
  }};
}

/// Calls `alter(message, effect)` for each M that the member sends.
template <class M, class Alter>
mistake on_send(Alter alter) {
  return {.after = [alter](step& now) {
    for (auto& one : now.out.list())
      if (auto* send = std::get_if<send_effect>(&one); send != nullptr && send->message.get<M>() != nullptr) {
        auto copy = send->message.take<M>();
        alter(copy, *send);
        send->message = box::of(std::move(copy));
      }
  }};
}

template <class M>
mistake ignores() {
  return on_receipt<M>([](M&, step& now) { now.senders.clear(); });
}

template <class M>
mistake sends(bool at_once) {
  return on_send<M>([at_once](M&, send_effect& send) { send.now = at_once; });
}

template <class M>
mistake saves_lazily_on() {
  return {.after = [](step& now) {
    for (auto& one : now.out.list())
      if (auto* save = std::get_if<save_effect>(&one); save != nullptr && now.message.get<M>() != nullptr)
        save->lazy = true;
  }};
}

/// Takes each vote for one in the ballot of the member's latest Accept.
mistake counts_stale_votes() {
  return {.before = [own = ballot{}](step& now) mutable {
    if (const auto* call = now.message.get<with_payload<Accept>>();
        call != nullptr && now.senders.front() == now.context.self)
      own = from_wire(call->head.ballot());
    on_receipt<Accepted>([&](Accepted& m, step&) { to_wire(own, m.mutable_ballot()); }).before(now);
  }};
}

bool is_replay() {
  return std::getenv("QUORATE_STAGE") != nullptr;
}

}  // namespace

TEST_CASE("mistakes in durability are caught" * doctest::skip(is_replay())) {
  expect_caught("recovers nothing", "delivery", {.recovers = [](const journal_row&) { return false; }});
  expect_caught("recovers votes but not promises", "delivery",
                {.recovers = [](const journal_row& row) { return row.batch || row.key == "f"; }});
  expect_caught("does not recover its floor", "delivery",
                {.recovers = [](const journal_row& row) { return row.key != "f"; }});
  expect_caught("votes before the sync", "durability", sends<Accepted>(true));
  expect_caught("promises before the sync", "delivery", sends<promise>(true));
  expect_caught("saves votes lazily", "durability", saves_lazily_on<with_payload<Accept>>());
  expect_caught("saves promises lazily", "delivery", saves_lazily_on<Prepare>());
  expect_caught("does not save promises", "delivery", {.after = [](step& now) {
                  if (now.message.get<Prepare>() != nullptr)
                    std::erase_if(now.out.list(),
                                  [](const effect& one) { return std::holds_alternative<save_effect>(one); });
                }});
  expect_caught("lowers its saved floor", "delivery",
                on_receipt<forget>([](forget& m, step& now) { now.out.save("f", number_row(m.at.value)); }));
  expect_caught("never erases", "truncation", ignores<forget>(), "contract", 1);
  expect_caught("forgets one slot too many", "proposal",
                on_receipt<forget>([](forget& m, step&) { ++m.at.value; }));
}

TEST_CASE("mistakes in using the context are caught" * doctest::skip(is_replay())) {
  const mistake counts_from_zero{.context = [](protocol_context& c) { c.epoch = {}; }};
  expect_caught("counts batches from zero", "batch ids", counts_from_zero);
  expect_caught("counts batches from zero in whole nodes", "epochs", counts_from_zero, "changes");
  expect_caught("ignores the boot", "batch ids",
                {.context = [](protocol_context& c) { c.boot = boot_id{1}; }});
  expect_caught("delivers from the beginning after a restart", "delivery",
                {.context = [](protocol_context& c) { c.start = {}; }}, "simulator");
  expect_caught("numbers members from one", "members", {.context = [](protocol_context& c) {
                  for (std::uint32_t n = 0; auto& one : c.members)
                    one.id = node_id{++n};
                }});
  expect_caught("has its own random numbers", "determinism", {.before = [](step& now) {
                  static prng shared;
                  now.out.set_prng(shared);
                }});
  expect_caught("keeps a shard awake with alarms", "sleep",
                {.after =
                     [](step& now) {
                       for (auto& one : now.out.list())
                         if (auto* timer = std::get_if<timer_effect>(&one))
                           timer->is_alarm = true;
                     }},
                "keyspaces");
}

TEST_CASE("mistakes in voting are caught" * doctest::skip(is_replay())) {
  expect_caught("takes half for a majority", "delivery",
                {.before =
                     [](step& now) {
                       if (now.context.members.size() % 2 == 0 &&
                           (now.message.get<promise>() != nullptr || now.message.get<Accepted>() != nullptr))
                         now.senders.emplace_back(UINT32_MAX);
                     }},
                "contract", 4);
  expect_caught(
      "counts a duplicate vote", "durability",
      on_receipt<Accepted>([count = 0U](Accepted&, step& now) mutable { now.senders = {node_id{++count}}; }));
  expect_caught("counts a vote for an earlier ballot", "durability", counts_stale_votes());
  expect_caught("waits for every member", "proposal",
                on_receipt<Accepted>([votes = std::map<slot, vote_count>{}](Accepted& m, step& now) mutable {
                  auto& heard = votes[m.slot()];
                  heard.add(now.senders.front());
                  now.senders =
                      heard.size() == now.context.members.size() ? heard.voters() : std::vector<node_id>{};
                }));
  expect_caught("ignores earlier votes", "delivery",
                on_receipt<promise>([](promise& m, step&) { m.head.clear_voted(); }));
  expect_caught("adopts the first vote instead of the highest", "delivery",
                on_receipt<promise>([](promise& m, step&) {
                  if (from_wire(m.head.voted()) != ballot{})
                    to_wire(ballot{1, node_id{1}}, m.head.mutable_voted());
                }));
  expect_caught("omits a field in inspect", "serialization", {.after = [](step& now) {
                  for (auto& one : now.out.list())
                    if (auto* send = std::get_if<send_effect>(&one);
                        send != nullptr && send->message.get<promise>() != nullptr)
                      send->message = box::of(lossy_promise::of(send->message.take<promise>()));
                }});
}

TEST_CASE("mistakes in reads and delivery are caught" * doctest::skip(is_replay())) {
  expect_caught("reads without asking", "barrier", on_receipt<barrier>([](barrier& m, step& now) {
                  now.out.send(now.context.self, reached{m.id});
                  now.senders.clear();
                }));
  expect_caught("takes responses to an earlier boot", "barrier",
                on_receipt<Tell>([](Tell& m, step& now) { m.set_boot(now.context.boot.value); }));
  expect_caught("reaches a barrier one slot early", "barrier", on_send<Tell>([](Tell& m, send_effect&) {
                  if (m.number() != 0 && m.highest() > 0)
                    m.set_highest(m.highest() - 1);
                }));
  expect_caught("omits the generation", "fast-forward",
                on_send<delivered>([](delivered& m, send_effect&) { m.generation = 0; }));
  expect_caught("skips a slot after a fast-forward", "delivery",
                on_receipt<fast_forward>([](fast_forward& m, step&) { ++m.at.value; }));
  expect_caught("lets deliveries wait for the disk", "delivery", sends<delivered>(false), "simulator");
}

TEST_CASE("mistakes in handling commands are caught" * doctest::skip(is_replay())) {
  expect_caught("withdraws what has left", "refusal",
                on_receipt<withdraw_proposal>([](withdraw_proposal& m, step& now) {
                  now.out.send_now(now.context.self, proposal_withdrawn{m.ids, m.id});
                }));
  expect_caught("omits an empty withdrawal", "deadline",
                on_send<proposal_withdrawn>([](proposal_withdrawn& m, send_effect& send) {
                  if (m.ids.empty())
                    send.to.clear();
                }));
  expect_caught("drops a command that it has seen before", "proposal",
                on_receipt<propose>([seen = std::set<command_id>{}](propose& m, step&) mutable {
                  std::erase_if(m.commands, [&](const command& c) { return !seen.insert(c.id).second; });
                }));
  expect_caught("loses a command's time", "batches", on_receipt<propose>([](propose& m, step&) {
                  for (auto& one : m.commands)
                    one.time_ms = 0;
                }));
  expect_caught("does not step aside", "stopping", ignores<step_aside>());
  expect_caught("steps aside with another token", "stopping",
                on_send<stepped_aside>([](stepped_aside& m, send_effect&) { m.id = {}; }), "simulator");
}

}  // namespace afternoon
