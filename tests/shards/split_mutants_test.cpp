// SPDX-License-Identifier: BSD-3-Clause
// Each rule of a split is broken on purpose, and a check catches that.
#include "actors/machine_wrapper.hpp"
#include "protocols/messages.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "runtime/shards/keyspace_messages.hpp"
#include "runtime/shards/shard_view.hpp"
#include "runtime/state/store_keys.hpp"
#include "tests/harness/sim/shrink.hpp"
#include "tests/known_seeds.hpp"
#include "tests/shards/split_scenarios.hpp"

namespace quorate::testing::live_split {

namespace {

/// Turns each seal in the batch into a cancellation of the same step, which changes nothing.
void defuse_seals(batch& value) {
  std::string bytes{value.body.view()};
  for (const auto& one : decode_commands(value.body.view()).value_or(std::vector<command_view>{}))
    if (wire::Change seal; one.kind == command_kind::change_cluster &&
                           seal.ParseFromString(std::string{one.body}) && seal.kind() == wire::Change::SEAL) {
      seal.set_kind(wire::Change::CANCEL_SPLIT);
      bytes.replace(static_cast<std::size_t>(one.body.data() - value.body.view().data()), one.body.size(),
                    seal.SerializeAsString());
    }
  value.body = payload{std::move(bytes)};
}

/// n1 goes on executing commands and ticks.
void executes_after_seal(options& how) {
  how.without = {"state", "execution", "epochs", "note"};  // they would see the changed batch first
  plant(how, role_kind::replica, [](const role_identity& who) {
    return defect{nullptr, [deaf = who.self.node == node_id{1}](node_id&, box& message) {
                    if (deaf)
                      change<delivered>(message, [](delivered& next) { defuse_seals(next.value); });
                    return true;
                  }};
  });
}

/// A replica reports the seal as soon as its row names children.
void clones_before_seal(options& how) {
  plant(how, role_kind::replica, [](const role_identity& who) {
    const auto last = std::make_shared<shard_progress>();
    const auto child = std::make_shared<std::uint32_t>();
    return defect{[last, child, who](std::vector<effect>& list) {
                    change<shard_progress>(list, [&](const shard_progress& now) { *last = now; });
                    if (*child == 0 || last->first_child != group_id{0})
                      return;
                    last->first_child = group_id{*child};
                    list.emplace_back(send_effect{{who.self.node}, box::of(shard_progress{*last}), true});
                  },
                  [child](node_id&, box& message) {
                    if (const auto* assigned = message.get<shard_assignment>())
                      *child = assigned->row->first_child();
                    return true;
                  }};
  });
}

/// The child records where the parent's replica stood when it was cloned.
void clone_depends_on_moment(options& how) {
  how.mutants.edit_clone = [](const store_view& parent, store_batch& changes) {
    changes.put("z", parent.get(store_keys::applied).value_or(""));
  };
}

void clone_keeps_sessions(options& how) {
  how.mutants.edit_clone = [](const store_view& parent, store_batch& changes) {
    parent.scan(store_keys::session, store_keys::end_of(store_keys::session),
                [&](std::string_view key, std::string_view value) {
                  changes.put(std::string{key}, std::string{value});
                  return true;
                });
  };
}

void clone_forgets_idempotency_keys(options& how) {
  plant(how, role_kind::router, [](const role_identity&) {
    return defect{nullptr, [](node_id&, box& message) {
                    change<keyspace_requests>(message, [](keyspace_requests& requests) {
                      for (auto& one : requests.list)
                        if (one.kind == request_kind::write)
                          one.idempotency = std::to_string(one.id.value);
                    });
                    return true;
                  }};
  });
  how.mutants.edit_clone = [](const store_view&, store_batch& changes) {
    for (const auto rows : {store_keys::idempotent, store_keys::idempotent_order})
      changes.erase_range(std::string{rows}, store_keys::end_of(rows));
  };
}

void boot_clones_again(options& how) {
  how.mutants.clones_again = true;
}

void erases_parent_at_seal(options& how) {
  plant(how, role_kind::reconciler, [](const role_identity& who) {
    const auto sealed = std::make_shared<std::vector<group_id>>();
    return defect{[sealed, who](std::vector<effect>& list) {
                    for (const auto group : std::exchange(*sealed, {}))
                      list.emplace_back(send_effect{{who.self.node}, box::of(erase_shard{group}), true});
                  },
                  nullptr,
                  [sealed](const role_address& sender, const box& message) {
                    if (const auto* progress = message.get<shard_progress>();
                        progress != nullptr && progress->first_child != group_id{0})
                      sealed->push_back(sender.group);
                  }};
  });
}

void accepts_any_count(options& how) {
  plant(how, role_kind::router, [](const role_identity&) {
    return defect{nullptr, [count = std::uint32_t{0}](node_id&, box& message) mutable {
                    if (const auto* told = message.get<router_view>();
                        told != nullptr && told->view->map->find("k") != nullptr)
                      count = told->view->map->find("k")->settings.shards();
                    change<keyspace_requests>(message, [&](keyspace_requests& requests) {
                      for (auto& one : requests.list)
                        if (one.shards.part == shard_selector::scope::shard)
                          one.shards.shards = count;
                    });
                    return true;
                  }};
  });
}

/// A child keeps its parent's whole state, and so shows the other child's keys.
void shows_foreign_keys(options& how) {
  how.mutants.edit_clone = [](const store_view& parent, store_batch& changes) {
    parent.scan(store_keys::machine, store_keys::end_of(store_keys::machine),
                [&](std::string_view key, std::string_view value) {
                  changes.put(std::string{key}, std::string{value});
                  return true;
                });
  };
}

void clone_loses_data(options& how) {
  how.mutants.edit_clone = [](const store_view&, store_batch& changes) {
    changes.erase_range(std::string{store_keys::machine}, store_keys::end_of(store_keys::machine));
  };
}

class prunes_by_writing final : public machine_wrapper {
public:
  using machine_wrapper::machine_wrapper;
  void prune(machine_state& state) const override {
    machine_wrapper::prune(state);
    const auto body = kvs::put("pruned", "1");
    command_view command;
    command.body = body;
    std::vector<machine_answer> answers;
    workload_of("key_value")->make_machine()()->apply(log_index{0}, {&command, 1}, state, answers);
  }
};

void pruning_makes_a_revision(options& how) {
  how.mutants.replace_machine = [](std::unique_ptr<state_machine> whole,
                                   node_id) -> std::unique_ptr<state_machine> {
    return std::make_unique<prunes_by_writing>(std::move(whole));
  };
}

/// Requests reach the parent around its seal, and n2 restarts when its children have truncated their logs.
scenario busy_split(std::uint64_t seed) {
  auto plan = quiet_split(seed, 1, 2);
  plan.clients.think_max = 15ms;
  plan.clients.window = 4;
  plan.sync_max = 10ms;
  plan.log.entries_max = 2;
  plan.timings.flush_every = 50ms;
  plan.subscribers = 0;
  add_fault(plan, 2300ms, fault_kind::crash, {2}, 20ms);
  return plan;
}

struct split_mutant {
  std::string name;
  std::set<std::string, std::less<>> checks;  ///< one of which must catch it
  void (*plant)(options&);
};

}  // namespace

TEST_CASE("every mutant of a split is caught") {
  if (run_options_of_environment().one_run())
    return;
  const std::vector<split_mutant> mutants{
      {"a sealed parent executes", {"placement"}, executes_after_seal},
      {"a member clones before the seal", {"split"}, clones_before_seal},
      {"a clone depends on its moment", {"state"}, clone_depends_on_moment},
      {"a clone keeps the sessions", {"split"}, clone_keeps_sessions},
      {"a clone forgets the idempotency keys", {"split"}, clone_forgets_idempotency_keys},
      {"a boot clones a started child", {"restart", "state", "note", "ensure"}, boot_clones_again},
      {"a parent is erased at its seal", {"split"}, erases_parent_at_seal},
      {"a request may name any count", {"routing"}, accepts_any_count},
      {"a child shows foreign keys", {"routing", "key value"}, shows_foreign_keys},
      {"a clone loses its data", {"key value"}, clone_loses_data},
      {"pruning makes a revision", {"split"}, pruning_makes_a_revision}};
  std::set<std::uint64_t> catching_seeds;
  for (const auto& mutant : mutants) {
    auto how = traced();
    how.verify_every = 0;  // a check must see it, not the role's own invariants
    mutant.plant(how);
    std::uint64_t last = 0;
    const auto caught = any_seed("split: " + mutant.name, 30, [&](std::uint64_t seed) {
      const auto result = run(busy_split(seed), protocol_of(seed), how);
      if (!result.ok)
        std::printf("%-40s %4llu  %.150s\n", mutant.name.c_str(), static_cast<unsigned long long>(seed),
                    result.failure.substr(0, result.failure.find('\n')).c_str());
      last = seed;
      return mutant.checks.contains(check_of(result.failure));
    });
    CHECK_MESSAGE(caught, "not caught: " << mutant.name);
    catching_seeds.insert(last);
  }
  // The failures must come from the mutants.
  for (const auto seed : catching_seeds) {
    const auto sound = run(busy_split(seed), protocol_of(seed), traced());
    CHECK_MESSAGE(sound.ok, "seed " << seed << ": " << sound.failure);
  }
}

}  // namespace quorate::testing::live_split
