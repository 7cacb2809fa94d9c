// SPDX-License-Identifier: BSD-3-Clause
#include "tests/shards/shard_mutants.hpp"

#include "protocols/messages.hpp"
#include "runtime/placement/reconciler.pb.h"
#include "runtime/replica/replica.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "runtime/shards/shard_view.hpp"
#include "runtime/state/store_keys.hpp"
#include "sync/messages.hpp"
#include "tests/harness/sim/faulty_role.hpp"

#include <algorithm>
#include <utility>

namespace quorate::testing {

namespace {

using effect_list = std::vector<effect>;

/// Gives each start of a role of this kind a new defect. Of the roles that every group has, only the shards' get one.
void plant_in(options& how, role_kind kind, const std::function<defect(const role_identity&)>& make) {
  how.mutants.replace_role = [kind, make](std::unique_ptr<any_role> whole,
                                          const role_identity& who) -> std::unique_ptr<any_role> {
    if (whole->kind() != kind || (!lives_in_process(kind) && who.at.group == group_id{0}))
      return whole;
    return std::make_unique<faulty_role>(std::move(whole), make(who));
  };
}

/// Changes every M that the role sends.
template <class M, class F>
void rewrite_output(options& how, role_kind kind, F f) {
  plant_in(how, kind,
           [f](const role_identity&) { return defect{[f](effect_list& list) { change<M>(list, f); }}; });
}

/// Changes every M that the role takes.
template <class M, class F>
void rewrite_input(options& how, role_kind kind, F f) {
  plant_in(how, kind, [f](const role_identity&) {
    return defect{nullptr, [f](node_id&, box& message) {
                    change<M>(message, f);
                    return true;
                  }};
  });
}

template <class M>
void send_to_self(effect_list& list, const role_identity& who, M message) {
  list.emplace_back(send_effect{{who.self.node}, box::of(std::move(message)), true});
}

// --- the map -------------------------------------------------------------------------------------

/// The reconcilers see rows whose holders are only those that `stays` accepts.
void narrow_holders(options& how, bool (*stays)(const shards::Shard&, node_id)) {
  rewrite_input<cluster_changed>(how, role_kind::reconciler, [stays](cluster_changed& changed) {
    std::vector<keyspace_entry> keyspaces;
    for (const auto& [name, keyspace] : changed.map->keyspaces())
      for (auto& row : keyspaces.emplace_back(keyspace).shards) {
        auto narrow = *row;
        narrow.clear_holders();
        for (const auto& holder : row->holders())
          if (stays(*row, node_id{holder.id()}))
            *narrow.add_holders() = holder;
        row = std::make_shared<const shards::Shard>(std::move(narrow));
      }
    changed.map =
        std::make_shared<const shard_map>(shard_map::of(changed.map->version(), std::move(keyspaces)));
  });
}

void plan_removes_holders(options& how) {
  narrow_holders(how, is_target);
}

void new_plan_undoes_the_last(options& how) {
  narrow_holders(how, [](const shards::Shard& row, node_id node) {
    return is_target(row, node) || std::ranges::count(row.stable_members(), node.value) > 0;
  });
}

/// A report is relabelled with the newest plan that any node knows.
void any_report_counts(options& how) {
  auto newest = std::make_shared<shared_map>(std::make_shared<const shard_map>());
  plant_in(how, role_kind::planner, [newest](const role_identity&) {
    return defect{nullptr, [newest](node_id&, box& message) {
                    if (const auto* now = message.get<planner_view>();
                        now != nullptr && now->view->map->version() > (*newest)->version())
                      *newest = now->view->map;
                    change<shard_reports>(message, [&](shard_reports& due) {
                      for (auto& report : *due.reports.mutable_list())
                        if (const auto row = (*newest)->find(group_id{report.group()}))
                          report.set_plan(row->plan());
                    });
                    return true;
                  }};
  });
}

// --- the reconciler and the node -----------------------------------------------------------------

bool saves_map_version(const effect& one) {
  const auto* save = std::get_if<save_effect>(&one);
  return save != nullptr && save->key == "v";
}

bool saves_tombstone(const effect& one) {
  const auto* save = std::get_if<save_effect>(&one);
  shards::Assignment assignment;
  return save != nullptr && save->key.starts_with('g') && assignment.ParseFromString(save->value) &&
         assignment.phase() == shards::Assignment::ERASING;
}

void drop_saves(options& how, bool (*lost)(const effect&)) {
  plant_in(how, role_kind::reconciler, [lost](const role_identity&) {
    return defect{[lost](effect_list& list) { std::erase_if(list, lost); }};
  });
}

void old_rows_count(options& how) {
  drop_saves(how, saves_map_version);
}

void no_tombstone_first(options& how) {
  drop_saves(how, saves_tombstone);
}

void tombstone_without_version(options& how) {
  plant_in(how, role_kind::reconciler, [](const role_identity&) {
    return defect{[](effect_list& list) {
      if (std::ranges::any_of(list, saves_tombstone))
        std::erase_if(list, saves_map_version);
    }};
  });
}

void assignment_counts_unsaved(options& how) {
  plant_in(how, role_kind::reconciler, [](const role_identity&) {
    return defect{[](effect_list& list) {
      for (auto& one : list)
        if (auto* send = std::get_if<send_effect>(&one);
            send != nullptr &&
            (send->message.get<start_shard>() != nullptr || send->message.get<shard_assignment>() != nullptr))
          send->now = true;
    }};
  });
}

/// A replica is erased as soon as it has executed its own removal, while the node is still a holder.
void erases_when_no_member(options& how) {
  struct memberships {
    std::set<group_id> current;
    std::vector<group_id> ended;
  };
  plant_in(how, role_kind::reconciler, [](const role_identity& who) {
    auto seen = std::make_shared<memberships>();
    return defect{[seen, who](effect_list& list) {
                    for (const auto group : std::exchange(seen->ended, {}))
                      send_to_self(list, who, erase_shard{group});
                  },
                  nullptr,
                  [seen](const role_address& sender, const box& message) {
                    const auto* progress = message.get<shard_progress>();
                    if (progress != nullptr && progress->member)
                      seen->current.insert(sender.group);
                    else if (progress != nullptr && seen->current.erase(sender.group) > 0)
                      seen->ended.push_back(sender.group);
                  }};
  });
}

void restore_erases(options& how) {
  rewrite_output<erase_shard>(how, role_kind::reconciler,
                              [](erase_shard& erase) { erase.set_aside = false; });
}

void returns_without_bar(options& how) {
  rewrite_output<start_shard>(how, role_kind::reconciler,
                              [](start_shard& start) { start.retired_below = {}; });
}

void bar_one_too_low(options& how) {
  rewrite_output<start_shard>(how, role_kind::reconciler, [](start_shard& start) {
    start.retired_below.value -= std::min<std::uint64_t>(start.retired_below.value, 1);
  });
}

void never_erases(options& how) {
  plant_in(how, role_kind::reconciler, [](const role_identity&) {
    return defect{
        [](effect_list& list) { drop<erase_shard>(list, [](const erase_shard&) { return true; }); }};
  });
}

class keeps_sleepers final : public assembly {
public:
  explicit keeps_sleepers(std::unique_ptr<assembly> whole) : whole_(std::move(whole)) {}
  void start() override { whole_->start(); }
  void on(node_id from, const box& message) override {
    if (const auto* erase = message.get<erase_shard>(); erase == nullptr || !asleep_[erase->group])
      whole_->on(from, message);
  }
  void on_shard(group_id from, const box& message) override {
    if (const auto* sleeps = message.get<shard_sleeps>())
      asleep_[from] = sleeps->asleep;
    whole_->on_shard(from, message);
  }

private:
  std::unique_ptr<assembly> whole_;
  std::map<group_id, bool> asleep_;
};

void no_erasure_in_sleep(options& how) {
  how.make = [](const node_setup& setup, role_runner& runner) -> std::unique_ptr<assembly> {
    return std::make_unique<keeps_sleepers>(whole_node()(setup, runner));
  };
}

/// Two groups' batches with the same ID share their bytes in the journal.
void batches_without_group(options& how) {
  auto journals = std::make_shared<std::map<std::pair<node_id, batch_id>, payload>>();
  plant_in(how, role_kind::replica, [journals](const role_identity& who) {
    return defect{[journals, self = who.self.node](effect_list& list) {
      for (auto& one : list)
        if (auto* save = std::get_if<save_effect>(&one); save != nullptr && save->batch)
          save->batch->body = journals->try_emplace({self, save->batch->id}, save->batch->body).first->second;
    }};
  });
}

// --- a shard's replica ---------------------------------------------------------------------------

/// What a defect has seen its replica take and send.
struct replica_facts {
  std::shared_ptr<const wire::Epoch> record;
  bool member = false;
  shard_assignment assigned;
  std::optional<propose> first_change;
  bool held_asleep = false;  ///< by the defect, while the replica considers itself awake
  int clock_steps = 0;
};
using input_defect = bool (*)(replica_facts&, node_id from, const box&);
using output_defect = void (*)(replica_facts&, const role_identity&, effect_list&);

void plant_in_replica(options& how, input_defect in, output_defect out) {
  plant_in(how, role_kind::replica, [in, out](const role_identity& who) {
    auto facts = std::make_shared<replica_facts>();
    return defect{[facts, who, out](effect_list& list) {
                    change<replica_stats>(list, [&](const replica_stats& stats) {
                      facts->record = stats.epoch;
                      facts->member = stats.member;
                    });
                    if (out != nullptr)
                      out(*facts, who, list);
                  },
                  [facts, in](node_id& from, box& message) {
                    if (const auto* assigned = message.get<shard_assignment>())
                      facts->assigned = *assigned;
                    return in == nullptr || in(*facts, from, message);
                  }};
  });
}

void syncs_from_own_record(options& how) {
  plant_in_replica(
      how,
      [](replica_facts& facts, node_id from, const box& message) {
        const auto* applied = message.get<wire::Applied>();
        return applied == nullptr || facts.member || applied->epoch() <= facts.record->number() ||
               is_member(*facts.record, from);
      },
      nullptr);
}

/// The executor cannot be changed from outside, so the old change is proposed again with numbers that pass its tests.
void overtaken_plan_counts(options& how) {
  plant_in_replica(how, nullptr, [](replica_facts& facts, const role_identity& who, effect_list& list) {
    change<propose>(list, [&](const propose& asked) {
      if (!facts.first_change && asked.commands.front().kind == command_kind::change_cluster)
        facts.first_change = asked;
    });
    wire::Change old;
    if (!facts.first_change || !facts.member || !facts.assigned.row || !is_stable(*facts.assigned.row) ||
        !old.ParseFromString(std::string{facts.first_change->commands.front().body.view()}) ||
        facts.assigned.row->plan() <= old.plan())
      return;
    old.set_plan(facts.record->plan() + 1);
    old.set_expect(facts.record->number());
    auto again = *std::exchange(facts.first_change, std::nullopt);
    again.commands.front().body = payload{old.SerializeAsString()};
    list.emplace_back(send_effect{
        {who.self.node}, box::of(std::move(again)), true, {std::nullopt, epoch_id{facts.record->number()}}});
  });
}

void any_assignment_counts(options& how) {
  rewrite_input<wire::Applied>(how, role_kind::replica,
                               [](wire::Applied& told) { told.set_assigned(UINT64_MAX); });
}

void stable_before_closed(options& how) {
  rewrite_output<shard_progress>(how, role_kind::replica,
                                 [](shard_progress& progress) { progress.closed = true; });
}

void waits_for_all_holders(options& how) {
  plant_in_replica(how, nullptr, [](replica_facts& facts, const role_identity&, effect_list& list) {
    change<shard_progress>(list, [&](shard_progress& progress) {
      progress.closed = progress.closed && facts.assigned.unreachable.empty();
    });
  });
}

void sessions_stay_behind(options& how) {
  rewrite_input<other_whole>(how, role_kind::replica, [](const other_whole& copied) {
    store_batch sessions;
    for (const auto rows : {store_keys::session, store_keys::outcome})
      sessions.erase_range(std::string{rows}, store_keys::end_of(rows));
    static_cast<void>(copied.other->write(sessions, copied.at));
  });
}

void reads_without_barrier(options& how) {
  rewrite_input<queries>(how, role_kind::replica, [](queries& asked) {
    for (auto& one : asked.list)
      one.linearizable = false;
  });
}

void ends_without_mark(options& how) {
  plant_in_replica(how, nullptr, [](replica_facts& facts, const role_identity& who, effect_list& list) {
    if (!facts.assigned.row || !facts.assigned.row->dropping())
      return;
    drop<propose>(list, [](const propose& asked) {
      return asked.commands.front().kind == command_kind::change_cluster;
    });
    shard_progress ended;
    ended.member = ended.ended = true;
    send_to_self(list, who, ended);
  });
}

void dead_members_are_work(options& how) {
  rewrite_input<shard_assignment>(how, role_kind::replica,
                                  [](shard_assignment& assigned) { assigned.unreachable.clear(); });
}

/// The group does not wake while its row is unstable.
void sleeps_through_plans(options& how) {
  plant_in_replica(how, nullptr, [](replica_facts& facts, const role_identity& who, effect_list& list) {
    if (facts.assigned.row && !is_stable(*facts.assigned.row))
      drop<shard_sleeps>(list,
                         [&](const shard_sleeps& sleeps) { return facts.held_asleep = !sleeps.asleep; });
    else if (std::exchange(facts.held_asleep, false))
      send_to_self(list, who, shard_sleeps{false});
  });
}

/// The group sleeps when moving the clock is its only work, and wakes for anything that a client or the map brings.
void sleeps_with_ttl(options& how) {
  plant_in_replica(
      how,
      [](replica_facts& facts, node_id, const box& message) {
        const auto wakes = message.get<submission>() != nullptr || message.get<queries>() != nullptr ||
                           message.get<shard_assignment>() != nullptr;
        if (wakes)
          facts.clock_steps = 0;
        const auto* batch = message.get<delivered>();
        if (const auto commands = batch != nullptr ? decode_commands(batch->value.body.view()) : std::nullopt)
          facts.clock_steps = commands->front().kind == command_kind::node ? facts.clock_steps + 1 : 0;
        return true;
      },
      [](replica_facts& facts, const role_identity& who, effect_list& list) {
        const auto idle = facts.clock_steps >= 3;
        if (std::exchange(facts.held_asleep, idle) != idle)
          send_to_self(list, who, shard_sleeps{idle});
      });
}

// --- routing -------------------------------------------------------------------------------------

void retry_has_new_id(options& how) {
  auto copies = std::make_shared<std::map<std::pair<group_id, command_id>, std::uint64_t>>();
  plant_in(how, role_kind::replica, [copies](const role_identity& who) {
    return defect{nullptr, [copies, group = who.at.group](node_id&, box& message) {
                    change<submission>(message, [&](submission& given) {
                      for (auto& c : given.commands)
                        if (c.kind == command_kind::machine && (*copies)[{group, c.id}]++ == 1)
                          c.id.number.value += 1'000;
                    });
                    return true;
                  }};
  });
}

void doubt_is_refusal(options& how) {
  rewrite_output<client_replies>(how, role_kind::router, [](client_replies& replies) {
    for (auto& one : replies.list)
      if (one.code == errc::unknown_outcome)
        one.code = errc::no_quorum;
  });
}

/// The first shard's response takes the place of the last one's.
void scan_skips_a_shard(options& how) {
  plant_in(how, role_kind::router, [](const role_identity&) {
    auto scans = std::make_shared<std::set<token>>();
    return defect{[scans](effect_list& list) {
                    change<client_replies>(list, [&](client_replies& replies) {
                      for (auto& one : replies.list)
                        if (const auto parts = split_responses(one.body.view());
                            parts && one.code == errc::ok && scans->contains(one.id)) {
                          std::vector<payload> responses;
                          for (const auto part : *parts)
                            responses.emplace_back(std::string{part});
                          responses.back() = responses.front();
                          one.body = join_responses(responses);
                        }
                    });
                  },
                  [scans](node_id&, box& message) {
                    if (const auto* requests = message.get<keyspace_requests>())
                      for (const auto& one : requests->list)
                        if (one.shards.part == shard_selector::scope::every)
                          scans->insert(one.id);
                    return true;
                  }};
  });
}

void stream_loses_a_row(options& how) {
  rewrite_output<feed_parts>(how, role_kind::router, [](feed_parts& parts) {
    for (auto& part : parts.list)
      std::erase_if(part.rows, [](const feed_row& row) { return row.position() == 5; });
  });
}

void rules_never_expire(options& how) {
  how.make = [](node_setup setup, role_runner& runner) {
    setup.shards.rules_valid_for = std::chrono::hours{1};
    return whole_node()(setup, runner);
  };
}

}  // namespace

std::span<const shard_mutant> shard_mutants() {
  using namespace shard_shapes;
  static constexpr shard_mutant table[] = {
      {"a plan removes holders", "placement", plan_removes_holders, resizing},
      {"a new plan removes the holders of the last", "placement", new_plan_undoes_the_last,
       resizing_with_late_maps},
      {"a report of any plan counts", "placement", any_report_counts, resizing_with_late_maps},
      {"rows older than the assignment count", "placement", old_rows_count, resizing_with_crashes},
      {"erasure without a tombstone", "placement", no_tombstone_first, resizing_with_crashes},
      {"a tombstone has no version", "placement", tombstone_without_version, dropping_with_crashes},
      {"an assignment counts before it is saved", "placement", assignment_counts_unsaved,
       shrinking_on_slow_disks},
      {"a holder erases when it is no member", "placement", erases_when_no_member, shrinking_on_slow_disks},
      {"a restore erases the old replicas", "placement", restore_erases, restoring},
      {"a returning replica votes in old epochs", "placement", returns_without_bar, resizing},
      {"a tombstone bars one epoch too few", "placement", bar_one_too_low, resizing},
      {"a former holder keeps its replica", "moves", never_erases, moves_by_snapshot},
      {"a sleeping replica is not erased", "moves", no_erasure_in_sleep, moves_while_idle},
      {"batches are keyed without their group", "execution", batches_without_group, restarts},
      {"sync asks only the members of its own record", "moves", syncs_from_own_record, wandering_replica},
      {"an overtaken plan is executed", "placement", overtaken_plan_counts, resizing},
      {"a node is added without a current assignment", "placement", any_assignment_counts,
       resizing_with_late_maps},
      {"a plan is stable before its epoch is closed", "placement", stable_before_closed, resizing},
      {"a plan waits for all holders", "moves", waits_for_all_holders, dead_node_removed},
      {"sessions do not move with the state", "state", sessions_stay_behind, moves_by_snapshot},
      {"a read without a barrier", "barrier", reads_without_barrier, lossy_traffic},
      {"a name is freed before the end mark", "placement", ends_without_mark, dropping},
      {"a dead member is work", "sleep", dead_members_are_work, dead_node},
      {"an unstable row is no work", "moves", sleeps_through_plans, grows_while_idle},
      {"a pending TTL is no work", "sleep", sleeps_with_ttl, restarts},
      {"a retry has a new command ID", "refusal", retry_has_new_id, lossy_traffic},
      {"a write that has left the node is refused", "refusal", doubt_is_refusal, lossy_traffic},
      {"a scan skips a shard", "key value", scan_skips_a_shard, lossy_traffic},
      {"a stream loses a row", "feed", stream_loses_a_row, lossy_traffic},
      {"old access rules admit requests", "revocation", rules_never_expire, revoking},
  };
  return table;
}

}  // namespace quorate::testing
