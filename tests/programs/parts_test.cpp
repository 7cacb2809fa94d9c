// SPDX-License-Identifier: BSD-3-Clause
// Crash notes, records, the inquiry and the gate, each by itself.
#include "runtime/framework/replicated/query_guard.hpp"
#include "runtime/messages/local_messages.hpp"
#include "runtime/replica/batch_guard.hpp"
#include "runtime/replica/confirmation_gate.hpp"
#include "runtime/replica/dispute_inquiry.hpp"
#include "runtime/replica/hash_witnesses.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::program_parts {

namespace {

/// The memory of a node's notes, across its processes.
class noted_node {
public:
  noted_node() { start(); }

  /// Runs `work` in a slot, and starts a new process on what that has left while it was still in use.
  template <class Work>
  void die_in(bool is_query, Work work) {
    const auto live = memory_;
    crash_notes::slot slot{&*notes, group_id{7}, log_index{9},
                           is_query ? crash_notes::slot_use::query : crash_notes::slot_use::batch};
    work(slot);
    memory_.reset(new crash_notes::word[crash_notes::word_count]);
    for (std::size_t i = 0; i < crash_notes::word_count; ++i)
      memory_.get()[i] = live.get()[i].load();
    start();
  }
  /// The error of a query.
  std::optional<std::string> ask(const guarded_call& call) { return query_guard{&*notes, 1}.enter(call, {}); }
  void start(std::uint64_t program = 1) { notes.emplace(memory_, program); }

  std::optional<crash_notes> notes;

private:
  std::shared_ptr<crash_notes::word[]> memory_{new crash_notes::word[crash_notes::word_count]};
};

constexpr guarded_call deposit{"bank", "Deposit", "ada", 5};

wire::ResultExchange digests(std::initializer_list<std::uint64_t> outputs) {
  wire::ResultExchange msg;
  std::uint64_t input = 1;
  for (const auto output : outputs) {
    auto& result = *msg.add_results();
    result.set_index(static_cast<std::uint64_t>(msg.results_size() - 1));
    result.set_input(std::exchange(input, output));
    result.set_output(output);
  }
  return msg;
}

std::optional<node_id> winner_for(std::uint32_t self, const std::vector<wire::ResultExchange>& reports) {
  dispute_inquiry inquiry{node_id{self}, log_index{0}};
  for (std::uint32_t i = 0; i < reports.size(); ++i)
    inquiry.heard(node_id{i + 1}, reports[i], {node_id{1}, node_id{2}, node_id{3}});
  return inquiry.winner();
}

}  // namespace

TEST_CASE("a call has crashed after one fatal signal, or after two deaths") {
  noted_node node;
  const auto inside = [](crash_notes::slot& slot) { slot.enter_handler(deposit); };
  node.die_in(false, inside);
  CHECK(node.notes->crashes().empty());
  SUBCASE("a second death") {
    node.die_in(false, inside);
  }
  SUBCASE("a signal, after which the note stays") {
    node.die_in(false, [](crash_notes::slot& slot) {
      slot.enter_handler(deposit);
      slot.mark_crash();
      slot.enter_handler({"bank", "Other", "", 6});
    });
  }
  node.start();
  REQUIRE(node.notes->crashes().size() == 1);
  CHECK(node.notes->crashes()[0].is(deposit));
  CHECK(node.notes->has_crash(group_id{7}, log_index{9}));
  node.notes->forget(group_id{7}, log_index{9});
  CHECK(node.notes->has_crash(group_id{7}, log_index{9}));
  node.notes->forget(group_id{7}, log_index{10});
  node.start();
  CHECK(node.notes->crashes().empty());
}

TEST_CASE("a death outside a call, a death in a query, and a crash of another program blame nothing") {
  noted_node node;
  for (auto round = 0; round < 3; ++round) {
    node.die_in(false, [](crash_notes::slot& slot) {
      slot.enter_machine(1);
      slot.leave_machine();
      slot.mark_crash();
    });
    node.die_in(true, [](crash_notes::slot& slot) { slot.enter_handler(deposit); });
  }
  CHECK(node.notes->crashes().empty());
  node.die_in(false, [](crash_notes::slot& slot) {
    slot.enter_handler({"bank", std::string(300, 'm'), std::string(4'000, 'k'), 5});
    slot.mark_crash();
  });
  CHECK(node.notes->crashes().at(0).is({"bank", std::string(300, 'm'), std::string(4'000, 'k'), 5}));
  node.start(2);
  CHECK(node.notes->crashes().empty());
}

TEST_CASE("a death with a known culprit blames no other call, and neither does one in a probe") {
  noted_node node;
  for (auto round = 0; round < 3; ++round) {
    node.die_in(false, [&](crash_notes::slot& slot) {
      slot.enter_handler(deposit);
      crash_notes::slot other{&*node.notes, group_id{8}, log_index{1}, crash_notes::slot_use::batch};
      other.enter_handler({"bank", "Other", std::to_string(round)});
      other.mark_crash();
    });
    node.die_in(false, [](crash_notes::slot& slot) { slot.enter_probe(deposit); });
  }
  CHECK(!node.notes->has_crash(group_id{7}, log_index{9}));
  CHECK(!node.notes->crashes_of_type(deposit, false));
  CHECK(node.notes->crashes_of_type({"bank", "Other", "any"}, false) == 3);
}

TEST_CASE("a type stays suspect across restarts, but not with another program") {
  noted_node node;
  node.notes->add_suspect("bank", "Deposit");
  node.start();
  CHECK(node.notes->crashes_of_type(deposit, false) == 0);
  CHECK(!node.notes->crashes_of_type(deposit, true));
  CHECK(!node.notes->crashes_of_type({"bank", "Other", ""}, false));
  CHECK(node.notes->crashes_of_type({"bank", "Other", "", 0, true, true}, false));
  node.start(2);
  CHECK(!node.notes->has_suspect_commands());
}

TEST_CASE("slow queries of one type become suspect after two deaths") {
  noted_node node;
  for (const auto* key : {"ada", "bob"}) {
    CHECK(node.notes->suspects().empty());
    node.die_in(true, [&](crash_notes::slot& slot) {
      slot.enter_handler({"bank", "Get", key});
      node.notes->age_queries(std::chrono::milliseconds{100});
    });
  }
  CHECK(node.notes->crashes_of_type({"bank", "Get", "cy"}, true) == 0);
  CHECK(!node.ask({"bank", "Get", "ada"}));
}

TEST_CASE("aborting a call in a probe does not end the node") {
  noted_node node;
  crash_notes::slot slot{&*node.notes, group_id{7}, log_index{9}, crash_notes::slot_use::batch};
  slot.enter_probe(deposit);
  CHECK(!node.notes->mark_running(group_id{7}));
  CHECK(slot.is_probe_aborted());
  slot.enter_probe(deposit);
  CHECK(!slot.is_probe_aborted());
}

TEST_CASE("members confirm a state at different indices, also before this replica has it") {
  const std::vector<member> members{{node_id{1}, {}, {}}, {node_id{2}, {}, {}}, {node_id{3}, {}, {}}};
  hash_witnesses witnesses;
  witnesses.matches(node_id{1}, log_index{9});
  witnesses.matches(node_id{4}, log_index{9});
  CHECK(witnesses.confirmed(members) == log_index{0});
  witnesses.matches(node_id{2}, log_index{4});
  CHECK(witnesses.confirmed(members) == log_index{4});
  witnesses.ahead(node_id{3}, log_index{10}, 77);
  witnesses.ahead(node_id{3}, log_index{11}, 78);
  witnesses.reached(log_index{10}, 1);
  CHECK(witnesses.confirmed(members) == log_index{4});
  witnesses.reached(log_index{11}, 78);
  CHECK(witnesses.confirmed(members) == log_index{9});
}

TEST_CASE("a query that has crashed is refused for its key, and after three keys for all") {
  noted_node node;
  for (const auto* key : {"ada", "bob", "cy"}) {
    CHECK(!node.ask({"bank", "Get", "dan"}));
    node.die_in(true, [key](crash_notes::slot& slot) {
      slot.enter_handler({"bank", "Get", key});
      slot.mark_crash();
    });
    CHECK(node.ask({"bank", "Get", key}));
  }
  CHECK(node.ask({"bank", "Get", "dan"}));
  CHECK(!node.ask({"bank", "List", "ada"}));
  node.notes->forget_queries();
  CHECK(!node.ask({"bank", "Get", "ada"}));
}

TEST_CASE("a query that hangs can be counted as crashed, and the next one in its slot is young") {
  using std::chrono::seconds;
  noted_node node;
  node.die_in(true, [&node](crash_notes::slot& slot) {
    slot.enter_handler({"bank", "Get", "ada"});
    {
      query_guard earlier{&*node.notes, 1};
      CHECK(!earlier.enter_request());
      node.notes->age_queries(seconds{6});
      CHECK(node.notes->queries_older_than(seconds{5}).size() == 2);
    }
    query_guard later{&*node.notes, 1};
    CHECK(!later.enter_request());
    node.notes->age_queries(seconds{1});
    const auto marked = node.notes->mark_queries_older_than(seconds{5});
    REQUIRE(marked.size() == 1);
    CHECK(marked[0].running_for == seconds{7});
  });
  CHECK(node.ask({"bank", "Get", "ada"}));
  CHECK(!query_guard{&*node.notes, 1}.enter_request());
}

TEST_CASE("a crash while the programs differ suspends its call, unless another program has crashed") {
  wire::Epoch record;
  record.set_level(programs_level);
  shared_programs programs;
  const auto execute = [&](const wire::ProgramCommand& command) {
    programs = after_program_command(programs, command.SerializeAsString(), record);
  };
  for (std::uint32_t node = 1; node <= 3; ++node)
    record.add_members()->set_id(node);
  for (std::uint32_t node = 1; node <= 3; ++node) {
    wire::ProgramCommand command;
    command.mutable_announce()->set_node(node);
    command.mutable_announce()->set_program(node == 3 ? 7 : 8);
    execute(command);
  }
  wire::ProgramCommand command;
  command.mutable_crash()->set_node(3);
  command.mutable_crash()->set_program(7);
  execute(command);
  CHECK(!lists_faults(*programs));
  command.mutable_crash()->set_node(1);
  command.mutable_crash()->set_program(8);
  execute(command);
  CHECK(programs->suspensions_size() == 1);
  CHECK(programs->crashes().empty());
}

TEST_CASE("a record is read back, and one that is cut within an entry is refused") {
  record_writer writer{SIZE_MAX, 0};
  store_batch writes;
  writes.put("mkey", "value");
  writes.erase_range("ma", "mb");
  writer.add_denial(3, true, "no");
  writer.add_results({{{{errc::not_founded, "body", "shown", true}, true}}, 1});
  writer.add_writes(writes.ops());
  const auto bytes = writer.finish();
  const auto record = batch_record::parse(bytes.view());
  REQUIRE(record);
  CHECK(record.value().denial_of(3, true) == "no");
  CHECK(!record.value().denial_of(3, false));
  CHECK(record.value().run.results.at(0).answer.shown == "shown");
  CHECK(record.value().run.thrown == 1);
  CHECK(record.value().writes.ops().at(1).value == "mb");
  auto readable = 0;
  for (std::size_t size = 0; size < bytes.size(); ++size)
    readable += batch_record::parse(bytes.view().substr(0, size)) ? 1 : 0;
  CHECK(readable == 4);  // at the start of each entry
}

TEST_CASE("a record cannot write outside the state machine's rows, and a large one is given up") {
  store_batch writes;
  writes.put("u", std::string(100, 'x'));
  record_writer writer{SIZE_MAX, 0};
  writer.add_writes(writes.ops());
  CHECK(!batch_record::parse(writer.finish().view()));
  record_writer small{50, 0};
  small.add_writes(writes.ops());
  CHECK(small.finish().empty());
}

TEST_CASE(
    "the first member wins a dispute only at the first differing batch, and only if all have reported") {
  CHECK(winner_for(2, {digests({5, 6}), digests({5, 7}), digests({5, 8})}) == node_id{1});
  CHECK(winner_for(1, {digests({5, 6}), digests({5, 7}), digests({5, 8})}) == node_id{1});
  CHECK(!winner_for(2, {digests({5, 6}), digests({5, 7})}));
  CHECK(!winner_for(2, {digests({5, 6}), digests({5, 7}), digests({5})}));
  // Two members have agreed on the first batch, and may have sent its messages.
  const std::vector later{digests({4, 6}), digests({5, 7}), digests({5, 8})};
  CHECK(winner_for(1, later) == node_id{2});
  CHECK(winner_for(3, later) == node_id{2});
}

TEST_CASE("the gate holds messages until their state is confirmed, and keeps their order") {
  confirmation_gate gate;
  outbox<> o;
  const auto sent = [&o] {
    std::string numbers;
    for (const auto& e : std::exchange(o.list(), {}))
      numbers += std::to_string(std::get<send_effect>(e).message.get<replica_load>()->waiting);
    return numbers;
  };
  const auto send = [&](std::uint64_t number) {
    gate.send(
        node_id{1}, box::of(replica_load{number}),
        [](const box&, const payload&) { return box::of(replica_load{9}); }, {}, o);
  };
  send(1);
  CHECK(sent() == "1");
  gate.require(log_index{5});
  send(2);
  gate.require(log_index{8});
  send(3);
  gate.confirm(log_index{4}, o);
  CHECK(sent().empty());
  gate.confirm(log_index{7}, o);
  CHECK(sent() == "2");
  gate.give_up_before(time_point::max(), {}, o);
  CHECK(sent() == "9");
  CHECK(!gate.is_open());
}

}  // namespace quorate::testing::program_parts
