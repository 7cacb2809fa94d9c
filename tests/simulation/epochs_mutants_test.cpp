// SPDX-License-Identifier: BSD-3-Clause
// Planted bugs in what changes members and protocol.
#include "actors/sanitized.hpp"
#include "protocols/registry.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/replica.hpp"
#include "tests/harness/sim/mutants.hpp"
#include "tests/simulation/replay_mutants.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdio>
#include <map>

using namespace quorate;
using namespace quorate::testing;

namespace epochs_mutants_test {

namespace {

using namespace std::chrono_literals;

void with_changes(scenario& s) {
  draw_changes(s, all_protocols().size());
}
/// Who comes is behind, and the change has to find that out.
void with_late_comers(scenario& s) {
  with_changes(s);
  s.memory.set("replica.lag_max", 2);
  s.clients.operations_max = std::max<std::uint64_t>(s.clients.operations_max, 100);
}

const epoch_began* began_in(const effect& e) {
  const auto* sent = std::get_if<send_effect>(&e);
  return sent == nullptr ? nullptr : sent->message.get<epoch_began>();
}

/// The new epoch's roles run before the old one's end is durable.
void begins_at_once(std::vector<effect>& list) {
  for (auto& e : list)
    if (began_in(e) != nullptr)
      std::get<send_effect>(e).now = true;
}

/// The old epoch's roles end as soon as this node has got past its end.
void retires_at_the_seal(std::vector<effect>& list) {
  std::vector<effect> more;
  for (const auto& e : list)
    if (const auto* began = began_in(e)) {
      auto retired = std::get<send_effect>(e);
      retired.message = box::of(epochs_retired{epoch_id{began->record.number()}});
      more.emplace_back(std::move(retired));
    }
  std::move(more.begin(), more.end(), std::back_inserter(list));
}

/// That somebody has begun an epoch is taken for a proof that the one before is closed.
bool believes_hearsay(node_id&, box& message) {
  change<wire::Applied>(message, [](wire::Applied& m) { m.set_closed(std::max(m.closed(), m.epoch())); });
  return true;
}

/// Which epochs are over is forgotten with the next crash, and their votes are gone.
void forgets_retirement(std::vector<effect>& list) {
  std::erase_if(list, [](const effect& e) {
    const auto* save = std::get_if<save_effect>(&e);
    return save != nullptr && save->key == "x";
  });
}

/// All that joins is said to have everything.
void vouches_for_everybody(std::vector<effect>& list) {
  quorate::testing::change<propose>(list, [](propose& m) {
    for (auto& c : m.commands) {
      wire::Change asked;
      if (c.kind != command_kind::change_cluster || !asked.ParseFromString(std::string{c.body.view()}))
        continue;
      for (auto& seat : *asked.mutable_seats())
        seat.set_durable(1'000'000);
      c.body = payload{asked.SerializeAsString()};
    }
  });
}

/// What waits at the end of an epoch is not proposed in the next one, and nobody is told.
defect keeps_what_waits() {
  return {[](std::vector<effect>& list) {
            const auto opens = std::ranges::any_of(list, [](const effect& e) {
              const auto* sent = std::get_if<send_effect>(&e);
              return sent != nullptr && sent->message.get<ready>() != nullptr;
            });
            if (opens)
              drop<propose>(list, [](const propose&) { return true; });
          },
          nullptr};
}

/// Which epoch a replica stands in, by what it says.
class newest_epoch {
public:
  void look(const std::vector<effect>& list) {
    for (const auto& e : list) {
      const auto* sent = std::get_if<send_effect>(&e);
      const auto* figures = sent == nullptr ? nullptr : sent->message.get<replica_stats>();
      if (const auto* began = began_in(e))
        record_ = began->record;
      else if (figures != nullptr && figures->epoch)
        record_ = *figures->epoch;
    }
  }
  [[nodiscard]] const wire::Epoch& record() const { return record_; }

private:
  wire::Epoch record_;
};

/// What an epoch's roles say behind its end counts as if those of the newest one had said it.
template <class M>
defect believes_the_old_epoch() {
  auto now = std::make_shared<newest_epoch>();
  return {.out = [now](std::vector<effect>& list) { now->look(list); },
          .from =
              [now](role_address& sender, const box& message) {
                if (message.get<M>() != nullptr)
                  sender.epoch = epoch_id{now->record().number()};
              }};
}

/// What is applied is said to be durable.
void vouches_for_memory(std::vector<effect>& list) {
  for (auto& e : list)
    if (auto* sent = std::get_if<send_effect>(&e);
        sent != nullptr && sent->message.get<wire::Applied>() != nullptr)
      sent->now = true;
}

/// The roles of an epoch end, and what they had saved is erased, before it is saved that they may.
defect ends_before_it_is_saved() {
  struct state {
    std::vector<effect> held;
    int calls = 0;
  };
  auto s = std::make_shared<state>();
  return {[s](std::vector<effect>& list) {
            constexpr int calls_later = 50;
            const auto due = ++s->calls % calls_later == 0;
            auto before = due ? std::exchange(s->held, {}) : std::vector<effect>{};
            for (auto i = list.begin(); i != list.end();)
              if (const auto* save = std::get_if<save_effect>(&*i); save != nullptr && save->key == "x") {
                s->held.push_back(std::move(*i));
                i = list.erase(i);
              } else {
                ++i;
              }
            std::move(before.begin(), before.end(), std::back_inserter(list));
          },
          nullptr};
}

/// What waits is proposed in the next epoch as if it were new.
void renames_what_waits(std::vector<effect>& list) {
  if (std::ranges::any_of(list, [](const effect& e) {
        const auto* sent = std::get_if<send_effect>(&e);
        return sent != nullptr && sent->message.get<ready>() != nullptr;
      }))
    quorate::testing::change<propose>(list, [](propose& m) {
      for (auto& c : m.commands)
        c.id.number.value += 1'000'000;
    });
}

/// Whoever has no vote counts where members are counted.
defect counts_observers() {
  auto now = std::make_shared<newest_epoch>();
  return {[now](std::vector<effect>& list) { now->look(list); },
          [now](node_id& from, box& message) {
            const auto& record = now->record();
            if (message.get<wire::Applied>() != nullptr && record.members_size() > 0 &&
                !is_member(record, from))
              from = node_id{record.members(record.members_size() - 1).id()};
            return true;
          }};
}

/// The end of an epoch that comes by sync is executed like any other batch, and nothing else happens.
defect passes_the_end_by() {
  auto by_sync = std::make_shared<bool>(false);
  return {[by_sync](std::vector<effect>& list) {
            if (*by_sync)
              std::erase_if(list, [](const effect& e) { return began_in(e) != nullptr; });
          },
          [by_sync](node_id&, box& message) {
            *by_sync = message.get<apply_entries>() != nullptr || message.get<other_whole>() != nullptr;
            return true;
          }};
}

/// A change that was made for an epoch that is over changes the next one.
defect takes_every_change() {
  auto now = std::make_shared<newest_epoch>();
  const auto renew = [now](batch& value) {
    const auto views = decode_commands(value.body.view());
    if (!views)
      return;
    std::vector<command> all;
    auto found = false;
    for (const auto& c : *views) {
      auto& one = all.emplace_back(
          command{c.id, c.done_below, c.kind, std::string{c.key}, payload{std::string{c.body}}});
      wire::Change asked;
      if (c.kind != command_kind::change_cluster || !asked.ParseFromString(std::string{c.body}) ||
          asked.kind() != wire::Change::RECONFIGURE)
        continue;
      found = true;
      asked.set_expect(now->record().number());
      one.body = payload{asked.SerializeAsString()};
    }
    if (found)
      value.body = encode_commands(all);
  };
  return {[now](std::vector<effect>& list) { now->look(list); },
          [renew](node_id&, box& message) {
            change<delivered>(message, [&](delivered& m) { renew(m.value); });
            change<apply_entries>(message, [&](apply_entries& m) {
              for (auto& e : m.entries)
                renew(e.value);
            });
            return true;
          }};
}

/// The old roles run for ever.
void ends_nothing(std::vector<effect>& list) {
  drop<epochs_retired>(list, [](const epochs_retired&) { return true; });
}

/// Who was removed once hears nothing of the others any more.
defect never_follows_again() {
  auto left = std::make_shared<bool>(false);
  return {[left](std::vector<effect>& list) {
            for (const auto& e : list)
              if (const auto* sent = std::get_if<send_effect>(&e))
                if (const auto* moved = sent->message.get<not_a_member>();
                    moved != nullptr && !moved->follows)
                  *left = true;
          },
          [left](node_id&, box& message) { return !*left || message.get<wire::Applied>() == nullptr; }};
}

/// "Moved" is said as soon as a newer epoch is heard of: before its end has been executed here.
defect turns_away_on_hearsay() {
  struct state {
    newest_epoch now;
    std::map<command_id, node_id> waiting;
    bool heard = false;
  };
  auto s = std::make_shared<state>();
  return {[s](std::vector<effect>& list) {
            s->now.look(list);
            if (!std::exchange(s->heard, false))
              return;
            for (const auto& [id, from] : std::exchange(s->waiting, {}))
              list.emplace_back(send_effect{{from}, box::of(outcomes{{{id, errc::moved, {}}}}), true, {}});
          },
          [s](node_id& from, box& message) {
            if (const auto* asked = message.get<submission>())
              for (const auto& c : asked->commands)
                if (c.kind == command_kind::machine)
                  s->waiting[c.id] = from;
            if (const auto* applied = message.get<wire::Applied>())
              s->heard = applied->epoch() > s->now.record().number();
            return true;
          }};
}

/// "Moved" is believed of a command that another node has a copy of.
defect believes_moved() {
  auto heard = std::make_shared<bool>(false);
  return {[heard](std::vector<effect>& list) {
            if (*heard)
              change<client_replies>(list, [](client_replies& m) {
                for (auto& r : m.list)
                  if (r.code == errc::unknown_outcome)
                    r.code = errc::moved;
              });
          },
          [heard](node_id&, box& message) {
            if (const auto* m = message.get<outcomes>())
              *heard =
                  *heard || std::ranges::any_of(m->list, [](const auto& o) { return o.code == errc::moved; });
            *heard = *heard || message.get<not_a_member>() != nullptr;
            return true;
          }};
}

void spread(scenario& s) {
  with_changes(s);
  s.balancer = "least_connections";
}

/// Batches are counted from 1 in every epoch.
void count_anew(protocol& p) {
  p.make_roles = [](const protocol_context& context) {
    auto other = context;
    other.epoch = epoch_id{0};
    return find_protocol("paxos")->make_roles(other);
  };
}

/// Of five members n2 and n3 leave. In the moment in which all have voted for that, n4 and n5 are not heard by the others any more:
/// these two know that the epoch is over, and write on in the next one. The other three, a majority of the old one, hear one
/// another late, and a client reads at n1, whose disk is slow as well.
void read_across_a_seal(scenario& s) {
  prng random{s.seed + 77};
  s.spares = 1;
  s.faults.clear();
  s.network = {};
  s.network.delay_min = 200us;
  s.network.delay_max = 600us;
  s.sync_min = 100us;
  s.sync_max = 300us;
  s.clients.operations_max = 150;
  s.clients.window = 4;
  s.clients.think_max = 10ms;
  s.clients.reads = 50;
  s.clients.local_reads = 0;
  s.faults_for = 1000ms;
  s.balancer = "local";
  constexpr auto at = 600ms;
  constexpr auto lasts = 200ms;
  const node_id n1{1}, n2{2}, n3{3}, n4{4}, n5{5};
  for (const auto& link : {std::vector{n1, n2}, {n1, n3}, {n2, n3}})
    s.faults.push_back({at - 50ms, lasts, fault_kind::slow_link, link, 20});
  s.faults.push_back({at - 50ms, lasts, fault_kind::slow_disk, {n1}, 10});
  s.faults.push_back({at, {}, fault_kind::set_members, {n1, n4, n5}, 0});
  const auto cut = at + std::chrono::microseconds(random.between(1'000, 5'000));
  for (const auto from : {n4, n5})
    for (const auto to : {n1, n2, n3})
      s.faults.push_back({cut, lasts, fault_kind::one_way, {from, to}, 0});
}

constexpr mutant planted[] = {
    {.name = "an epoch that begins before the end of the last is durable",
     .expected = "epochs",
     .role = role_kind::replica,
     .defects = defect_of_output<begins_at_once>,
     .shape = with_changes},
    {.name = "roles that end at their epoch's end",
     .expected = "epochs",
     .role = role_kind::replica,
     .defects = defect_of_output<retires_at_the_seal>,
     .shape = with_changes},
    {.name = "an epoch that is closed by hearsay",
     .expected = "epochs",
     .role = role_kind::replica,
     .defects = defect_of_input<believes_hearsay>,
     .shape = with_changes},
    {.name = "a retirement that is not remembered",
     .expected = "epochs",
     .role = role_kind::replica,
     .defects = defect_of_output<forgets_retirement>,
     .shape = with_changes},
    {.name = "members that have not caught up",
     .expected = "epochs",
     .role = role_kind::replica,
     .defects = defect_of_output<vouches_for_everybody>,
     .shape = with_late_comers},
    {.name = "commands that a new epoch does not get",
     .role = role_kind::replica,
     .defects = keeps_what_waits,
     .shape = with_changes},
    {.name = "durable that is only applied",
     .role = role_kind::replica,
     .defects = defect_of_output<vouches_for_memory>,
     .shape = with_changes},
    {.name = "votes that are erased before it is saved that they may be",
     .expected = "epochs",
     .role = role_kind::replica,
     .defects = ends_before_it_is_saved,
     .shape = with_changes},
    {.name = "what an epoch orders behind its end",
     .role = role_kind::replica,
     .defects = believes_the_old_epoch<delivered>,
     .shape = with_changes},
    {.name = "an old epoch's barrier",
     .expected = "barrier",
     .role = role_kind::replica,
     .defects = believes_the_old_epoch<reached>,
     .shape = read_across_a_seal,
     .members = 5,
     .first = 110},
    {.name = "commands that get new ids in the next epoch",
     .role = role_kind::replica,
     .defects = defect_of_output<renames_what_waits>,
     .shape = with_changes},
    {.name = "observers that count in a majority",
     .role = role_kind::replica,
     .defects = counts_observers,
     .shape = with_changes},
    {.name = "an epoch's end that sync passes by",
     .role = role_kind::replica,
     .defects = passes_the_end_by,
     .shape = with_changes},
    {.name = "a change that was made for an earlier epoch",
     .role = role_kind::replica,
     .defects = takes_every_change,
     .shape = with_changes},
    {.name = "roles that nobody ends",
     .expected = "termination",
     .role = role_kind::replica,
     .defects = defect_of_output<ends_nothing>,
     .shape = with_changes},
    {.name = "a node that was removed, is listed again, and does not follow",
     .expected = "termination",
     .role = role_kind::replica,
     .defects = never_follows_again,
     .shape = with_changes},
    {.name = "moved, before the end of the epoch is executed",
     .expected = "refusal",
     .role = role_kind::replica,
     .defects = turns_away_on_hearsay,
     .shape = with_changes},
    {.name = "moved, where another node has a copy",
     .expected = "refusal",
     .role = role_kind::edge,
     .defects = believes_moved,
     .shape = spread},
    {.name = "batches that are counted anew in every epoch", .replace = count_anew, .shape = with_changes},
    {.name = "messages whose epoch nobody looks at",
     .plant = [](options& how) { how.mutants.any_epoch = how.mutants.trust_everyone = true; },
     .shape = with_changes},
};

}  // namespace

TEST_CASE("each bug planted in what changes the cluster is caught by its check" * doctest::skip(sanitized)) {
  for (const auto& c : replay_mutants(planted, *find_protocol("paxos"), 2'000)) {
    std::printf("%s\n", text(c).c_str());
    CHECK_MESSAGE(c.as_expected(), text(c));
  }
}

TEST_CASE("where late comers join, and where an epoch ends unheard, nothing fails when nothing is planted") {
  for (const auto& m : planted)
    if (m.shape == with_late_comers || m.shape == read_across_a_seal)
      for (const auto& f : false_alarms(m, *find_protocol("paxos"), seeds_for_tier(100)))
        FAIL_CHECK(m.name << ", seed " << f.seed << ": " << f.failure);
}

}  // namespace epochs_mutants_test
