// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/change_desk.hpp"

#include <doctest/doctest.h>

using namespace quorate;

namespace change_desk_test {

namespace {

using namespace std::chrono_literals;

change_request replace_n3(token id, bool force = false) {
  change_request request;
  request.id = id;
  request.timeout = 5s;
  request.what.what = cluster_wish::kind::replace;
  request.what.node.name = "n3";
  request.what.force = force;
  return request;
}

/// n1, n2 and n3, and another node that calls itself n3.
struct fixture {
  wire::Epoch record = founding_epoch(
      {{node_id{1}, "n1", disk_id{11}}, {node_id{2}, "n2", disk_id{12}}, {node_id{3}, "n3", disk_id{13}}},
      "paxos", {});
  peer_progress peers{node_id{1}, {node_id{1}, node_id{2}, node_id{3}}};
  change_desk desk{node_id{1}, boot_id{1}, {}};
  time_point now{};

  explicit fixture(bool force = false) {
    desk.look(record);
    desk.met({{}, "n3", disk_id{99}}, now);
    desk.ask(replace_n3(token{7}, force), now);
  }
  change_desk::steps turn(duration later = {}) {
    now += later;
    return desk.turn({record, epoch_id{0}, log_index{0}, peers, now});
  }
};

}  // namespace

TEST_CASE("a member that answers is not replaced by another node of its name") {
  fixture f;
  const auto asked = f.turn();
  REQUIRE(asked.questions.size() == 1);
  CHECK(asked.questions[0].to == std::vector{node_id{3}});
  CHECK(asked.commands.empty());
  wire::Applied answer;
  answer.set_answer(asked.questions[0].id.value);
  f.desk.answered(node_id{3}, answer);
  const auto told = f.turn(1ms);
  REQUIRE(told.replies.list.size() == 1);
  CHECK(told.replies.list[0].code == errc::name_in_use);
  CHECK(told.commands.empty());
  CHECK(f.desk.idle());
}

TEST_CASE("a removed node that is asked to add itself refers to the members") {
  fixture f;
  change_desk removed{node_id{4}, boot_id{1}, {}};
  change_request request;
  request.id = token{8};
  request.timeout = 5s;
  request.what.what = cluster_wish::kind::add;
  request.what.node.name = "n4";
  removed.ask(request, f.now);
  const auto told = removed.turn({f.record, epoch_id{0}, log_index{0}, f.peers, f.now});
  REQUIRE(told.replies.list.size() == 1);
  CHECK(told.replies.list[0].code == errc::moved);
  CHECK(removed.invited(f.now).empty());
}

TEST_CASE("a member that is silent is replaced, and one that answers where an operator insists") {
  fixture silent;
  static_cast<void>(silent.turn());
  CHECK(silent.turn(1s).commands.size() == 1);
  fixture insists{true};
  CHECK(insists.turn().commands.size() == 1);
}

TEST_CASE("a disk that has taken another one's place, and is lost too, does not pass for its own successor") {
  fixture f;
  while (!f.desk.idle())
    static_cast<void>(f.turn(1min));
  const auto before = f.record;
  f.record.mutable_members(2)->set_id(4);
  f.record.mutable_members(2)->set_disk(14);
  f.desk.changed(before, f.record);
  f.desk.look(f.record);
  const auto request = replace_n3(token{8});

  // It is there: this is the same request again, whose answer was lost.
  f.desk.ask(request, f.now);
  const auto asked = f.turn(1ms);
  REQUIRE(asked.questions.size() == 1);
  CHECK(asked.questions[0].to == std::vector{node_id{4}});
  CHECK(asked.replies.list.empty());
  wire::Applied answer;
  answer.set_answer(asked.questions[0].id.value);
  f.desk.answered(node_id{4}, answer);
  const auto told = f.turn(1ms);
  REQUIRE(told.replies.list.size() == 1);
  CHECK(told.replies.list[0].code == errc::ok);

  // It is silent, and no other one has come so far.
  f.desk.ask(request, f.now);
  CHECK(f.turn(1ms).replies.list.empty());
  const auto refused = f.turn(1s);
  REQUIRE(refused.replies.list.size() == 1);
  CHECK(refused.replies.list[0].code == errc::not_following);

  // It comes while the old one is being asked.
  f.desk.ask(request, f.now);
  CHECK(f.turn(1ms).commands.empty());
  f.desk.met({{}, "n3", disk_id{15}}, f.now);
  CHECK(f.turn(1s).commands.size() == 1);
}

TEST_CASE(
    "who has asked for a change stands behind its first command, and not behind those that complete it") {
  fixture f{true};
  auto request = replace_n3(token{8}, true);
  request.who = {"user/alice", 5};
  f.desk.ask(request, f.now);
  const auto first = f.turn(1ms);
  REQUIRE(!first.commands.empty());
  const auto& admission = first.commands.back();
  CHECK(admission.who == request.who);
  auto* joins = f.record.add_observers();
  *joins->mutable_node() = to_wire({node_id{4}, "n3", disk_id{99}});
  joins->set_purpose(wire::Observer::JOINING);
  f.desk.look(f.record);
  f.desk.executed({admission.id, errc::ok, {}});
  for (auto i = 0; i < 100; ++i) {
    for (const auto n : {2U, 4U})
      f.peers.heard_now(node_id{n}, f.now);
    const auto next = f.turn(100ms);
    if (next.commands.empty())
      continue;
    CHECK(next.commands.back().who == principal{});
    return;
  }
  FAIL("it was not completed");
}

TEST_CASE("a node that was admitted to join becomes a member also where whoever saw to it is gone") {
  fixture f;
  while (!f.desk.idle())
    static_cast<void>(f.turn(1min));
  auto* joins = f.record.add_observers();
  *joins->mutable_node() = to_wire({node_id{4}, "n4", disk_id{14}});
  joins->set_purpose(wire::Observer::JOINING);
  auto* stays = f.record.add_observers();
  *stays->mutable_node() = to_wire({node_id{5}, "n5", disk_id{15}});
  stays->set_purpose(wire::Observer::PERMANENT);
  f.desk.look(f.record);
  bool asked = false;
  bool proposed = false;
  for (auto i = 0; i < 100 && !proposed; ++i) {
    for (const auto n : {2U, 3U, 4U, 5U})
      f.peers.heard_now(node_id{n}, f.now);
    const auto steps = f.turn(100ms);
    for (const auto& q : steps.questions)
      for (const auto to : q.to) {
        asked = true;
        wire::Applied answer;
        answer.set_answer(q.id.value);
        f.desk.answered(to, answer);
      }
    for (const auto& c : steps.commands) {
      wire::Change change;
      REQUIRE(change.ParseFromString(std::string{c.body.view()}));
      CHECK(change.kind() == wire::Change::RECONFIGURE);
      CHECK(change.seats_size() == 4);
      CHECK(change.seats(3).id() == 4);
      proposed = true;
    }
  }
  CHECK(asked);
  CHECK(proposed);
  CHECK(f.now >= 2s);  // whoever saw to it had its time
}

}  // namespace change_desk_test
