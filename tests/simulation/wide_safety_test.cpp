// SPDX-License-Identifier: BSD-3-Clause
// Mencius across regions under every fault, and the mutants of its paced lanes and bounded reads.
#include "protocols/mencius/pace.hpp"
#include "protocols/registry.hpp"
#include "tests/harness/core/wide_scenario.hpp"
#include "tests/harness/suites/replay.hpp"
#include "tests/known_seeds.hpp"
#include "tests/simulation/mencius_mutants.hpp"
#include "tests/tier.hpp"

#include <set>

using namespace quorate;
using namespace quorate::testing;

namespace wide_safety_test {

namespace {

using namespace std::chrono_literals;

/// Every other seed also changes members and protocol.
void wide_with_changes(scenario& s) {
  if (s.seed % 2 == 0)
    draw_changes(s, all_protocols().size());
  draw_wide(s);
}

options checked(std::size_t members) {
  options how;
  how.checks = checks_of("mencius", members);
  return how;
}

/// Replaces what was drawn by a short run without faults. The seed still decides when requests come.
void scripted(scenario& s, const delay_matrix& distances) {
  const auto seed = s.seed;
  s = calm_wide_scenario(distances, 20, 1700ms);
  s.seed = seed;
  s.settle = 1s;
  s.clients.timeout_min = s.clients.timeout_max = 400ms;
  // A member catches up batch by batch, so that a barrier with too low a target is reached on the way.
  s.memory.set("learner.answer_batches_max", 1);
}

// --- the pace ------------------------------------------------------------------------------------

me::slot slot_at_pace(std::uint64_t position) {
  return position * all_members.size();
}

/// While the ceiling is being saved, the lane stands still and the pace passes it.
void small_ceilings(scenario& s) {
  scripted(s, delay_matrix::named("unequal"));
  s.sync_min = s.sync_max = 8ms;
  s.memory.set("blocks.ceiling", 100);
}
void beat_ignores_ceiling(std::vector<effect>& list) {
  change<me::OwnClaim>(list, [](auto& m) {
    if (m.has_pace() && m.claim().upto() > 0)
      m.mutable_claim()->set_upto(std::max(m.claim().upto(), slot_at_pace(m.pace())));
  });
}

/// Site 1's majority is far away while site 2 is cut off, and near again afterwards.
void neighbour_returns(scenario& s) {
  scripted(s, delay_matrix::named("far"));
  s.faults = {{600ms, 700ms, fault_kind::cut_off, {node_id{2}}, 0}};
}
defect next_goes_back() {
  struct lead {
    std::uint64_t positions = 0;
    std::uint64_t lost = 0;
  };
  const auto known = std::make_shared<lead>();
  return {[known](std::vector<effect>& list) {
            change<with_payload<me::Suggest>>(list, [&](auto& m) {
              const auto back = slot_at_pace(std::exchange(known->lost, 0));
              m.head.set_slot(m.head.slot() - std::min(back, m.head.slot() - m.head.since()));
            });
          },
          [known](node_id&, box& message) {
            if (const auto* m = message.get<me::Pace>()) {
              const auto now =
                  me::pace::positions(duration{static_cast<std::int64_t>(m->quorum_round_trip() / 2)});
              known->lost += known->positions - std::min(known->positions, now);
              known->positions = now;
            }
            return true;
          }};
}

bool below_pace_is_skipped(node_id& from, box& message) {
  change<me::Votes>(message, [&](auto& m) {
    if (!m.has_pace() || !m.has_claim())
      return;
    m.mutable_claim()->set_lane(from.value % static_cast<std::uint32_t>(all_members.size()));
    m.mutable_claim()->set_from(slot_at_pace(m.pace()) - std::min<me::slot>(slot_at_pace(m.pace()), 100));
    m.mutable_claim()->set_upto(slot_at_pace(m.pace()));
  });
  return true;
}

// --- the bound of a read -------------------------------------------------------------------------

/// Site 1 is cut off and revoked, and takes reads while the others write far above its next slot.
void reader_left_behind(scenario& s) {
  scripted(s, delay_matrix::of_round_trips({12, 12, 12}));
  s.faults = {{500ms, 600ms, fault_kind::cut_off, {node_id{1}}, 0},
              {520ms, {}, fault_kind::clock, {node_id{2}}, 500}};
}
void reader_below_the_floor(scenario& s) {
  reader_left_behind(s);
  s.log.entries_max = 1;
  s.timings.flush_every = s.timings.applied_every = 20ms;
  // The revoked ranges are short, so that the floor passes them and their promises are erased.
  s.memory.set("blocks.reach", 4'000);
}
/// Sites 2, 4 and 5 revoke site 1. Then sites 3, 4 and 5 write, and site 1 comes to reach only sites 2 and 3:
/// one knows of the revocation and the other of the writes.
void witnesses_differ(scenario& s) {
  scripted(s, delay_matrix::of_round_trips(std::vector<int>(10, 12)));
  s.faults = {{500ms, 800ms, fault_kind::cut_off, {node_id{1}}, 0},
              {500ms, 200ms, fault_kind::cut_off, {node_id{3}}, 0}};
  for (const auto& [a, b] : {std::pair{1U, 4U}, {1U, 5U}, {2U, 3U}, {2U, 4U}, {2U, 5U}}) {
    s.faults.push_back({700ms, 1s, fault_kind::one_way, {node_id{a}, node_id{b}}, 0});
    s.faults.push_back({700ms, 1s, fault_kind::one_way, {node_id{b}, node_id{a}}, 0});
  }
}
/// The others decide the batches of site 1, which does not hear of it.
void deaf_reader(scenario& s) {
  scripted(s, delay_matrix::of_round_trips({12, 12, 12}));
  s.faults = {{500ms, 250ms, fault_kind::deaf, {node_id{1}}, 0},
              {1100ms, 450ms, fault_kind::deaf, {node_id{1}}, 0}};
}
/// Site 3 learns of writes long after they were acknowledged at the others.
void distant_reader(scenario& s) {
  scripted(s, delay_matrix::named("far"));
}

bool touched_ignored(node_id&, box& message) {
  change<me::BarrierReply>(message, [](auto& m) { m.set_untouched(true); });
  return true;
}

/// Responds as if the floor were 0.
defect floor_ignored() {
  struct seen {
    me::slot floor = 0;
    bool below_floor = false;
  };
  const auto known = std::make_shared<seen>();
  return {[known](std::vector<effect>& list) {
            change<me::BarrierReply>(list,
                                     [&](auto& m) { m.set_untouched(m.untouched() || known->below_floor); });
          },
          [known](node_id&, box& message) {
            if (const auto* m = message.get<forget>())
              known->floor = std::max(known->floor, m->at.value);
            if (const auto* m = message.get<me::BarrierQuery>())
              known->below_floor = m->has_bound() && m->bound() < known->floor;
            return true;
          }};
}

defect each_response_cut() {
  const auto bounds = std::make_shared<std::map<std::uint64_t, me::slot>>();
  return {nullptr, [bounds](node_id&, box& message) {
            if (const auto* m = message.get<me::NextSlot>())
              (*bounds)[m->token()] = m->slot();
            change<me::BarrierReply>(message, [&](auto& m) {
              if (const auto bound = bounds->find(m.token()); bound != bounds->end() && m.untouched())
                m.set_high(std::min(m.high(), bound->second));
            });
            return true;
          }};
}

/// For the learner, the own lane ends at the first suggestion that it does not know to be decided.
defect bound_from_the_learner() {
  const auto open = std::make_shared<std::set<me::slot>>();
  return {[open](std::vector<effect>& list) {
            change<with_payload<me::Suggest>>(list, [&](const auto& m) { open->insert(m.head.slot()); });
            change<me::NextSlot>(list,
                                 [&](auto& m) { m.set_slot(open->empty() ? m.slot() : *open->begin()); });
          },
          [open](node_id&, box& message) {
            if (const auto* m = message.get<me::Decided>())
              open->erase(m->slot());
            else if (const auto* gone = message.get<me::Voided>())
              open->erase(open->lower_bound(gone->from()), open->lower_bound(gone->to()));
            else if (const auto* over = message.get<me::Advanced>())
              open->erase(open->begin(), open->lower_bound(over->slot()));
            return true;
          }};
}

/// Every other query loses its bound, as at an older acceptor, and the response passes for untouched.
defect missing_field_is_untouched() {
  return {[](std::vector<effect>& list) {
            change<me::BarrierQuery>(list, [](auto& m) {
              if (m.token() % 2 == 0)
                m.clear_bound();
            });
          },
          [](node_id&, box& message) {
            change<me::BarrierReply>(message,
                                     [](auto& m) { m.set_untouched(m.untouched() || m.token() % 2 == 0); });
            return true;
          }};
}

defect barrier_frees_later_reads() {
  const auto newest = std::make_shared<token>();
  return {[newest](std::vector<effect>& list) {
            change<barrier>(list, [&](const barrier& m) { *newest = m.id; });
          },
          [newest](node_id&, box& message) {
            change<reached>(message, [&](reached& m) { m.id = *newest; });
            return true;
          }};
}

// A stale read fails the check "barrier" or "M8 barrier", whichever sees it first.
const mutant planted[] = {
    {.name = "a beat above the durable ceiling",
     .expected = "M4 claims",
     .role = role_kind::proposer,
     .defects = defect_of_output<beat_ignores_ceiling>,
     .shape = small_ceilings},
    {.name = "a next slot that goes back with the lead",
     .expected = "M4 claims",
     .role = role_kind::proposer,
     .defects = next_goes_back,
     .shape = neighbour_returns},
    {.name = "slots below the pace taken for skipped",
     .role = role_kind::learner,
     .defects = defect_of_input<below_pace_is_skipped>,
     .shape = distant_reader},
    {.name = "a touched bound ignored",
     .role = role_kind::learner,
     .defects = defect_of_input<touched_ignored>,
     .shape = reader_left_behind},
    {.name = "a bound below the floor taken for untouched",
     .role = role_kind::acceptor,
     .defects = floor_ignored,
     .shape = reader_below_the_floor},
    {.name = "each response cut to the bound by itself",
     .role = role_kind::learner,
     .defects = each_response_cut,
     .shape = witnesses_differ,
     .members = 5},
    {.name = "a bound from the learner",
     .role = role_kind::proposer,
     .defects = bound_from_the_learner,
     .shape = deaf_reader},
    {.name = "a missing field taken for untouched",
     .role = role_kind::learner,
     .defects = missing_field_is_untouched,
     .shape = reader_left_behind},
    {.name = "a barrier that frees a later read",
     .expected = "barrier",
     .role = role_kind::replica,
     .defects = barrier_frees_later_reads,
     .shape = distant_reader},
};

}  // namespace

TEST_CASE("wide clusters keep their promises under every fault") {
  const auto wanted = run_options_of_environment();
  const auto& mencius = *find_protocol("mencius");
  if (wanted.seed) {
    const auto seen = replay_if_asked(
        {}, mencius, [](std::string_view, std::size_t members) { return checked(members); }, ".",
        wide_with_changes);
    CHECK((!seen || seen->ok));
    return;
  }
  exploration what;
  what.first = wanted.first;
  what.seeds = seeds_for_tier(wanted.seeds, 250);
  what.members = wanted.members.value_or(0);
  what.workers = wanted.workers;
  what.stop_at_failure = !wanted.all;
  what.shape = wide_with_changes;
  wanted.limit(what, 0.04);
  const auto found = explore(what, mencius, checked);
  std::printf("mencius, wide: %s\n", text(found).c_str());
  for (const auto& f : found.failures)
    FAIL_CHECK("seed " << f.seed << ": " << f.failure << "\nreplay: QUORATE_SEED=" << f.seed
                       << " simulation_test -tc='wide clusters*'");
}

TEST_CASE("each bug planted in the paced lanes and bounded reads is caught" * doctest::skip(sanitized)) {
  catch_all(planted, *find_protocol("mencius"));
}

TEST_CASE("the scenarios of the wide mutants pass where nothing is planted" * doctest::skip(sanitized)) {
  for (auto one : planted) {
    one.first =
        known_seed("mencius " + std::string{to_string(one.role)} + ": " + std::string{one.name}).value_or(1);
    for (const auto& f : false_alarms(one, *find_protocol("mencius"), seeds_for_tier(50, 50)))
      FAIL_CHECK(one.name << ", seed " << f.seed << ": " << f.failure);
  }
}

}  // namespace wide_safety_test
