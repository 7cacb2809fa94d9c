// SPDX-License-Identifier: BSD-3-Clause
// Planted bugs in the roles that every node has whatever its protocol, in its journal and in its gates.
#include "actors/crc32c.hpp"
#include "actors/machine_wrapper.hpp"
#include "actors/sanitized.hpp"
#include "protocols/registry.hpp"
#include "runtime/members/founding.hpp"
#include "runtime/replica/replica.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/harness/sim/mutants.hpp"
#include "tests/simulation/replay_mutants.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <set>

using namespace quorate;
using namespace quorate::testing;

namespace mutants_test {

namespace {

using namespace std::chrono_literals;

// --- replica, executor ---------------------------------------------------------------------------

/// Executes what it is asked for at once, and has nobody order it.
defect executes_before_commit() {
  auto asked = std::make_shared<std::uint64_t>(0);
  return {nullptr, [asked](node_id&, box& message) {
            const auto* m = message.get<submission>();
            if (m == nullptr || m->commands.empty() || m->commands.front().kind != command_kind::machine)
              return true;
            const batch now{{node_id{9}, boot_id{1}, ++*asked}, encode_commands(m->commands)};
            message = box::of(delivered{now, cursor{1'000'000 + *asked}, 0});
            return true;
          }};
}

/// Forgets whatever it has applied itself.
defect forgets_alone() {
  auto last = std::make_shared<cursor>();
  return {[last](std::vector<effect>& list) {
            change<forget>(list, [&](forget& m) { m.at = std::max(m.at, *last); });
          },
          [last](node_id&, box& message) {
            if (const auto* m = message.get<delivered>())
              *last = m->at;
            return true;
          }};
}

/// Says "durable" without a save that makes it so.
void durable_unsaved(std::vector<effect>& list) {
  std::erase_if(list, [](const effect& e) {
    const auto* s = std::get_if<save_effect>(&e);
    return s != nullptr && !s->lazy;
  });
}

/// Runs reads where it happens to stand.
bool reads_at_once(node_id&, box& message) {
  change<queries>(message, [](queries& m) {
    for (auto& q : m.list)
      q.linearizable = false;
  });
  return true;
}

/// Applies what its learner delivered before a fast-forward, too.
defect takes_old_deliveries() {
  auto newest = std::make_shared<fast_forward>();
  return {[newest](std::vector<effect>& list) {
            change<fast_forward>(list, [&](fast_forward& m) { *newest = m; });
          },
          [newest](node_id&, box& message) {
            // The cursor gets it past the replica's own check.
            change<delivered>(message, [&](delivered& m) {
              m = {m.value, std::max(m.at, newest->at.next()), newest->generation};
            });
            return true;
          }};
}

/// Tells clients that commands were not ordered that may well be.
defect withdraws_everything() {
  auto asked = std::make_shared<std::map<token, std::vector<command_id>>>();
  return {[asked](std::vector<effect>& list) {
            change<withdrawn>(list, [&](withdrawn& m) { m.ids = (*asked)[m.id]; });
          },
          [asked](node_id&, box& message) {
            if (const auto* m = message.get<withdraw>())
              (*asked)[m->id] = m->ids;
            return true;
          }};
}

/// Forgets now and then who waits for a command.
defect loses_outcomes() {
  auto count = std::make_shared<std::uint64_t>(0);
  return {[count](std::vector<effect>& list) {
            drop<outcomes>(list, [&](const outcomes&) { return ++*count % 10 == 0; });
          },
          nullptr};
}

/// A view whose batches and applied point are of two moments: the point is one behind.
class torn_view : public store_view {
public:
  torn_view(std::shared_ptr<const store_view> whole, std::string point)
      : whole_(std::move(whole)), point_(std::move(point)) {}
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return key == store_keys::applied ? point_ : whole_->get(key);
  }
  void scan(std::string_view from, std::string_view to,
            const std::function<bool(std::string_view, std::string_view)>& pair) const override {
    whole_->scan(from, to, [&](std::string_view key, std::string_view value) {
      return pair(key, key == store_keys::applied ? std::string_view{point_} : value);
    });
  }
  [[nodiscard]] std::optional<std::pair<std::string, std::string>>
  last(std::string_view from, std::string_view upto) const override {
    return whole_->last(from, upto);
  }

private:
  std::shared_ptr<const store_view> whole_;
  std::string point_;
};

void snapshot_between_write_and_index(std::vector<effect>& list) {
  change<log_gone>(list, [](log_gone& m) {
    auto point = decode_applied_point(m.view->get(store_keys::applied).value_or(""));
    if (!point)
      return;
    --m.at.value;
    point->next = m.at;
    m.view = std::make_shared<torn_view>(m.view, encode(*point));
  });
}

bool snapshot_without_sessions(node_id&, box& message) {
  if (const auto* m = message.get<other_whole>()) {
    store_batch changes;
    changes.erase_range(std::string{store_keys::session}, store_keys::end_of(store_keys::session));
    static_cast<void>(m->other->write(changes, m->at));
  }
  return true;
}

/// A state machine that does not depend on its commands alone.
class moody_log : public machine_wrapper {
public:
  using machine_wrapper::machine_wrapper;
  [[nodiscard]] bool is_built_in() const override { return false; }
  void apply(log_index index, std::span<const command_view> commands, machine_state& state,
             std::vector<machine_answer>& answers) override {
    machine_wrapper::apply(index, commands, state, answers);
    state.put("applied since the start", std::to_string(++count_));
  }

private:
  std::uint64_t count_ = 0;
};

/// The append log's workload with another state machine.
class moody_work : public workload {
public:
  [[nodiscard]] machine_factory make_machine() const override {
    return [make = whole_->make_machine()]() -> std::unique_ptr<state_machine> {
      return std::make_unique<moody_log>(make());
    };
  }
  [[nodiscard]] std::string machine() const override { return whole_->machine(); }
  [[nodiscard]] client_call write(prng& random, std::uint64_t number, std::uint64_t bytes_max) override {
    return whole_->write(random, number, bytes_max);
  }
  [[nodiscard]] client_call read(prng& random) override { return whole_->read(random); }
  [[nodiscard]] client_call read_all() override { return whole_->read_all(); }
  [[nodiscard]] std::unique_ptr<check> make_check(verdict& result) override {
    return whole_->make_check(result);
  }

private:
  std::unique_ptr<workload> whole_ = append_workload();
};

void moody_machine(options& how) {
  how.work = []() -> std::unique_ptr<workload> { return std::make_unique<moody_work>(); };
}
void longer_window(options& how) {
  how.mutants.session_window_longer = 1;
}

// --- edge ----------------------------------------------------------------------------------------

void refuses_what_it_does_not_know(std::vector<effect>& list) {
  change<client_replies>(list, [](client_replies& m) {
    for (auto& reply : m.list)
      if (reply.code == errc::unknown_outcome)
        reply.code = errc::no_quorum;
  });
}
void answers_twice(std::vector<effect>& list) {
  change<client_replies>(list, [](client_replies& m) { m.list.push_back(m.list.back()); });
}
/// A client's command under two names: its session cannot know them for one.
void submits_under_two_names(std::vector<effect>& list) {
  change<submission>(list, [](submission& m) {
    auto again = m.commands.back();
    again.id.number.value += 1;
    if (again.kind == command_kind::machine)
      m.commands.push_back(again);
  });
}
/// No bug, but what brings the bounds of a session's window to light: sequences with gaps, the newest first,
/// that are all said to be still open. The replicas must refuse some of them.
defect numbers_with_gaps() {
  static constexpr std::uint64_t gap = 4;
  return {[](std::vector<effect>& list) {
            change<submission>(list, [](submission& m) {
              for (auto& c : m.commands)
                if (c.kind == command_kind::machine) {
                  c.id.number.value *= gap;
                  c.done_below = 0;
                }
              std::reverse(m.commands.begin(), m.commands.end());
            });
            change<withdraw>(list, [](withdraw& m) {
              for (auto& id : m.ids)
                id.number.value *= gap;
            });
          },
          [](node_id&, box& message) {
            change<outcomes>(message, [](outcomes& m) {
              for (auto& o : m.list)
                if (o.id.session != session_id{0})
                  o.id.number.value /= gap;
            });
            change<withdrawn>(message, [](withdrawn& m) {
              for (auto& id : m.ids)
                id.number.value /= gap;
            });
            return true;
          }};
}
void lets_outcomes_go_too_soon(std::vector<effect>& list) {
  change<submission>(list, [](submission& m) {
    for (auto& c : m.commands)
      c.done_below = c.id.number.value + 1;
  });
}
void believes_local_reads(std::vector<effect>& list) {
  change<queries>(list, [](queries& m) {
    for (auto& q : m.list)
      q.linearizable = false;
  });
}
/// The answers of two clients change places.
void mixes_answers_up(std::vector<effect>& list) {
  change<client_replies>(list, [](client_replies& m) {
    if (m.list.size() > 1)
      std::swap(m.list.front().id, m.list.back().id);
  });
}

// --- sync ----------------------------------------------------------------------------------------

void applies_a_gap(std::vector<effect>& list) {
  change<apply_entries>(list, [](apply_entries& m) {
    if (m.entries.size() > 1)
      m.entries.erase(m.entries.begin());
  });
}
void forwards_too_far(std::vector<effect>& list) {
  change<apply_entries>(list, [](apply_entries& m) {
    if (!m.entries.empty())
      m.entries.back().at.value += 1;
  });
}
void has_nothing_for_laggards(std::vector<effect>& list) {
  drop<with_payload<sync::wire::SnapshotPart>>(list, [](const auto&) { return true; });
}
void stages_half(std::vector<effect>& list) {
  change<other_whole>(list, [](other_whole& m) {
    store_batch changes;
    auto keep = false;
    m.other->scan(store_keys::machine, {}, [&](std::string_view key, std::string_view) {
      if (keep = !keep; !keep)
        changes.erase(std::string{key});
      return true;
    });
    static_cast<void>(m.other->write(changes, m.at));
  });
}

/// Where a part of an answer was lost, it goes on with the next one.
defect resumes_one_too_late() {
  struct place {
    std::uint64_t token = 0;
    std::uint32_t question = 0;
    std::uint64_t wanted = 0;  ///< part, as the peer counts them
    std::uint64_t missed = 0;
  };
  const auto at = std::make_shared<place>();
  return {nullptr, [at](node_id&, box& message) {
            change<with_payload<sync::wire::SnapshotPart>>(message, [&](auto& m) {
              if (m.head.token() != at->token || m.head.question() != at->question)
                *at = {m.head.token(), m.head.question(), 0, 0};
              if (m.head.part() > at->wanted) {
                at->missed += m.head.part() - at->wanted;
                at->wanted = m.head.part();
              }
              at->wanted += m.head.part() == at->wanted ? 1 : 0;
              m.head.set_part(m.head.part() - std::min(m.head.part(), at->missed));
            });
            return true;
          }};
}
/// What a peer's view holds is written as if it were whole, though its hash differs.
bool believes_any_part(node_id&, box& message) {
  // The last byte of each part is another one, and the checksum fits.
  change<with_payload<sync::wire::SnapshotPart>>(message, [](auto& m) {
    if (m.body.empty())
      return;
    std::string bytes{m.body.view()};
    bytes.back() = static_cast<char>(bytes.back() ^ 1);
    m.head.set_checksum(crc32c(bytes));
    m.body = payload{std::move(bytes)};
  });
  return true;
}
void gives_no_credits_back(std::vector<effect>& list) {
  drop<sync::wire::Credit>(list, [](const auto&) { return true; });
}

// --- the feed ------------------------------------------------------------------------------------

/// Between what it has read from the state and what comes live a row is missing, or comes twice.
void loses_a_row(std::vector<effect>& list) {
  change<feed_parts>(list, [](feed_parts& m) {
    for (auto& part : m.list)
      if (part.rows.size() > 2)
        part.rows.erase(part.rows.begin() + 1);
  });
}
void repeats_a_row(std::vector<effect>& list) {
  change<feed_parts>(list, [](feed_parts& m) {
    for (auto& part : m.list)
      if (part.rows.size() > 1)
        part.rows.push_back(part.rows.back());
  });
}

// --- states that are compared ----------------------------------------------------------------------

/// Takes the hash of one index for that of another.
bool compares_other_indices(node_id&, box& message) {
  change<quorate::wire::Applied>(message, [](quorate::wire::Applied& m) {
    for (auto& at : *m.mutable_summed())
      ++at;
  });
  return true;
}

// --- founding ------------------------------------------------------------------------------------

/// Founds with whatever disk it likes for the last member.
void founds_with_a_wrong_disk(std::vector<effect>& list) {
  change<founded>(list, [](founded& m) { ++m.members.back().disk.value; });
}
/// The last member has the others in another order.
defect founded_in_another_order() {
  auto own = std::make_shared<std::uint64_t>(0);
  return {[own](std::vector<effect>& list) {
            change<quorate::wire::Hello>(list, [&](quorate::wire::Hello& m) { *own = m.disk(); });
            change<founded>(list, [&](founded& m) {
              if (m.members.back().disk.value == *own)
                std::swap(m.members[0], m.members[1]);
            });
          },
          nullptr};
}
bool hears_no_confirmation(node_id&, box& message) {
  const auto* m = message.get<quorate::wire::Hello>();
  return m == nullptr || m->phase() == quorate::wire::Hello::BLANK;
}

// --- journal, gate, origins ----------------------------------------------------------------------

void one_acknowledgement_too_many(options& how) {
  how.mutants.acknowledge_one_more = true;
}
void torn_writes(options& how) {
  how.mutants.torn_writes = true;
}
void failed_writes_pass(options& how) {
  how.mutants.deaf_to_disk = true;
}
void everybody_counts(options& how) {
  how.mutants.trust_everyone = true;
}
void forgetful_replica(options& how) {
  how.mutants.forgetful = role_kind::replica;
}

// --- scenarios in which they have a chance -------------------------------------------------------

/// Several follow the log as a stream.
void subscribers(scenario& s) {
  s.machine = "append_log";
  s.subscribers = 3;
}
/// Several follow the key-value store.
void watchers_of_keys(scenario& s) {
  s.machine = "key_value";
  s.subscribers = 3;
}
/// Replicas hash their states all the time.
void hashes(scenario& s) {
  s.memory.set("replica.hash_every", 1);
  s.memory.reset("replica.hashes_max");
}

/// Somebody is always so far behind that only a snapshot helps.
void laggards(scenario& s) {
  s.log.entries_max = 2;
  s.timings.flush_every = 20ms;
  s.clients.operations_max = std::max<std::uint64_t>(s.clients.operations_max, 60);
  s.clients.think_max = 10ms;
}
/// The same, and its state comes in many parts, some of which are lost.
void small_parts(scenario& s) {
  laggards(s);
  s.memory.set("sync.part_bytes_max", 300);
  s.clients.value_bytes_max = 200;
  s.network.loss = std::max(s.network.loss, 10.0);
}
void small_windows(scenario& s) {
  s.balancer = "local";  // the bug is in what an edge hands to its own replica
  s.sessions.window = 16;
  s.clients.window = s.clients.burst = 16;
  s.clients.operations_max = std::max<std::uint64_t>(s.clients.operations_max, 60);
}
/// A slow node loses its connections over and over: sync and protocol bring it up to date at the same time.
void slow_laggard(scenario& s) {
  laggards(s);
  s.clients.operations_max = 100;
  s.faults.push_back({100ms, s.faults_for, fault_kind::slow, {node_id{1}}, 100});
  for (auto at = 200ms; at < s.faults_for; at += 150ms)
    s.faults.push_back({at, 70ms, fault_kind::cut_off, {node_id{1}}, 0});
  std::stable_sort(s.faults.begin(), s.faults.end(),
                   [](const fault& a, const fault& b) { return a.at < b.at; });
}
/// Messages that are late, from processes that are no more.
void stragglers(scenario& s) {
  s.network.stray = 20;
  s.network.stray_max = 500ms;
  s.network.reorder = true;
}

constexpr mutant planted[] = {
    {.name = "execution before commit",
     .expected = "execution",
     .role = role_kind::replica,
     .defects = executes_before_commit},
    {.name = "forgetting that waits for nobody",
     .expected = "forget",
     .role = role_kind::replica,
     .defects = forgets_alone,
     .shape = laggards},
    {.name = "told to be durable without a save",
     .expected = "restart",
     .role = role_kind::replica,
     .defects = defect_of_output<durable_unsaved>,
     .shape = laggards},
    {.name = "a read that waits for no barrier",
     .expected = "barrier",
     .role = role_kind::replica,
     .defects = defect_of_input<reads_at_once>},
    {.name = "deliveries from before a fast-forward",
     .expected = "execution",
     .role = role_kind::replica,
     .defects = takes_old_deliveries,
     .shape = slow_laggard},
    {.name = "an ordered command withdrawn all the same",
     .expected = "refusal",
     .role = role_kind::replica,
     .defects = withdraws_everything},
    {.name = "an outcome that is kept from its edge",
     .expected = "",
     .role = role_kind::replica,
     .defects = loses_outcomes},
    {.name = "a snapshot taken between write and index",
     .expected = "state",
     .role = role_kind::replica,
     .defects = defect_of_output<snapshot_between_write_and_index>,
     .shape = laggards},
    {.name = "the session table left out of a snapshot",
     .expected = "state",
     .role = role_kind::replica,
     .defects = defect_of_input<snapshot_without_sessions>,
     .shape = laggards},
    {.name = "a log that is lost with each restart", .plant = forgetful_replica},
    {.name = "a state machine with a memory of its own", .expected = "state", .plant = moody_machine},
    {.name = "a session window off by one",
     .expected = "execution",
     .role = role_kind::edge,
     .defects = numbers_with_gaps,
     .plant = longer_window,
     .shape = small_windows},
    {.name = "an unknown outcome answered as refused",
     .expected = "refusal",
     .role = role_kind::edge,
     .defects = defect_of_output<refuses_what_it_does_not_know>},
    {.name = "a request answered twice",
     .expected = "client",
     .role = role_kind::edge,
     .defects = defect_of_output<answers_twice>},
    {.name = "a command submitted under two names",
     .role = role_kind::edge,
     .defects = defect_of_output<submits_under_two_names>},
    {.name = "outcomes let go before they are known",
     .role = role_kind::edge,
     .defects = defect_of_output<lets_outcomes_go_too_soon>},
    {.name = "a linearizable read made local",
     .role = role_kind::edge,
     .defects = defect_of_output<believes_local_reads>},
    {.name = "answers that change places",
     .role = role_kind::edge,
     .defects = defect_of_output<mixes_answers_up>},
    {.name = "sync that applies a gap",
     .expected = "execution",
     .role = role_kind::sync,
     .defects = defect_of_output<applies_a_gap>},
    {.name = "sync that forwards the protocol too far",
     .role = role_kind::sync,
     .defects = defect_of_output<forwards_too_far>},
    {.name = "sync that has nothing for laggards",
     .expected = "termination",
     .role = role_kind::sync,
     .defects = defect_of_output<has_nothing_for_laggards>,
     .shape = laggards},
    {.name = "half of a snapshot",
     .role = role_kind::sync,
     .defects = defect_of_output<stages_half>,
     .shape = laggards},
    {.name = "an answer that goes on one part too late",
     .role = role_kind::sync,
     .defects = resumes_one_too_late,
     .shape = small_parts},
    {.name = "a part that is damaged, and believed",
     .role = role_kind::sync,
     .defects = defect_of_input<believes_any_part>,
     .shape = laggards},
    {.name = "credits that are not given back",
     .expected = "termination",
     .role = role_kind::sync,
     .defects = defect_of_output<gives_no_credits_back>,
     .shape = small_parts},
    {.name = "a stream with a row missing",
     .expected = "feed",
     .role = role_kind::feed,
     .defects = defect_of_output<loses_a_row>,
     .shape = subscribers},
    {.name = "a stream with a row twice",
     .expected = "feed",
     .role = role_kind::feed,
     .defects = defect_of_output<repeats_a_row>,
     .shape = subscribers},
    {.name = "a watch with changes missing",
     .expected = "feed",
     .role = role_kind::feed,
     .defects = defect_of_output<loses_a_row>,
     .shape = watchers_of_keys},
    {.name = "a watch with changes twice",
     .expected = "feed",
     .role = role_kind::feed,
     .defects = defect_of_output<repeats_a_row>,
     .shape = watchers_of_keys},
    {.name = "hashes of states compared at other indices",
     .role = role_kind::replica,
     .defects = defect_of_input<compares_other_indices>,
     .shape = hashes},
    {.name = "a member founded with a wrong disk",
     .expected = "origin",
     .role = role_kind::founding,
     .defects = defect_of_output<founds_with_a_wrong_disk>},
    {.name = "a node founded with the members in another order",
     .expected = "origin",
     .role = role_kind::founding,
     .defects = founded_in_another_order},
    {.name = "founding that hears no confirmation",
     .expected = "termination",
     .role = role_kind::founding,
     .defects = defect_of_input<hears_no_confirmation>},
    {.name = "gating off by one effect",
     .expected = "save before send",
     .plant = one_acknowledgement_too_many},
    {.name = "a write of several rows that is torn", .plant = torn_writes, .shape = laggards},
    {.name = "a failed write that passes for a good one", .plant = failed_writes_pass},
    {.name = "a stale boot accepted", .expected = "origin", .plant = everybody_counts, .shape = stragglers},
};

}  // namespace

TEST_CASE("each bug planted in what every node has is caught by its check" * doctest::skip(sanitized)) {
  for (const auto& c : replay_mutants(planted, *find_protocol("paxos"))) {
    std::printf("%s\n", text(c).c_str());
    CHECK_MESSAGE(c.as_expected(), text(c));
  }
}

TEST_CASE("a client that steps over the bounds of its session's window is refused, and no more" *
          doctest::skip(sanitized)) {
  constexpr mutant greedy{.name = "sequences with gaps",
                          .role = role_kind::edge,
                          .defects = numbers_with_gaps,
                          .shape = small_windows};
  const auto c = hunt({&greedy, 1}, *find_protocol("paxos"), seeds_for_tier(200)).front();
  CHECK_MESSAGE(!c.caught, text(c));
}

TEST_CASE("in the scenarios of planted bugs nothing fails where none is planted") {
  std::set<void (*)(scenario&)> seen;
  for (const auto& m : planted)
    if (m.shape != nullptr && seen.insert(m.shape).second)
      for (const auto& f : false_alarms(m, *find_protocol("paxos"), seeds_for_tier(100)))
        FAIL_CHECK(m.name << ", seed " << f.seed << ": " << f.failure);
}

}  // namespace mutants_test
