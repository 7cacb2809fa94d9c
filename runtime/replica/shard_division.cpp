// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/shard_division.hpp"

#include "actors/hash.hpp"
#include "actors/machine_wrapper.hpp"
#include "runtime/replica/executor.hpp"
#include "runtime/shards/map_editor.hpp"
#include "runtime/shards/map_identity.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/state/machine_view.hpp"

namespace quorate {

namespace {

/// The parent's record, if its store has a state that was sealed in favour of `child`.
std::optional<wire::Epoch> record_sealed_for(const store_view& parent, const shards::Shard& child) {
  wire::Epoch record;
  // A placeholder has the record too, but no applied point.
  if (!parent.get(store_keys::applied) || !record.ParseFromString(parent.get(store_keys::epoch).value_or("")))
    return std::nullopt;
  const auto first_child = record.split().first_child();
  if (first_child == 0 || child.group() != first_child + child.shard() % 2 || child.shards() % 2 != 0 ||
      child.shard() >= child.shards())
    return std::nullopt;
  return record;
}

wire::Epoch first_record_of_child(wire::Epoch record, group_id child) {
  record.set_number(first_epoch_of_child);
  record.set_start(record.split().sealed_at());
  record.set_sessions_from(first_session_of(child));
  record.clear_ended();
  record.clear_split();
  return record;
}

}  // namespace

std::variant<store_batch, failure> divide_shard(const machine_factory& make_machine,
                                                const store_view& ancestor, std::uint32_t earlier_shards,
                                                const shard_descendant& descendant) {
  ENSURE(descendant.shards > earlier_shards && descends_from(descendant.shards, earlier_shards) &&
             descendant.shard < descendant.shards,
         "a shard is divided into one that does not descend from it");
  machine_wrapper machine{make_machine()};
  machine.set_shard(descendant.keyspace, descendant.shard);
  machine.run_in_shard(descendant.shards);
  const machine_view rows{ancestor};
  batch_state state{&rows, shard_split_level};
  const std::string lead = "the keyspace cannot get more shards: ";
  try {
    if (const auto refusal = machine.check_split(rows))
      return failure{errc::invalid_command, lead + refusal->message};
    machine.inherit(state, earlier_shards);
  } catch (const std::exception& e) {
    return failure{errc::invalid_command, lead + "its state machine has thrown: " + e.what()};
  }
  store_batch changes;
  state.keep(changes, store_keys::machine);
  return changes;
}

std::variant<child_state, failure> state_of_child(const machine_factory& make_machine,
                                                  const store_view& parent, const shards::Shard& child) {
  const auto sealed = record_sealed_for(parent, child);
  if (!sealed)
    return failure{errc::precondition_failed, "group " + std::to_string(child.parent()) +
                                                  " has no state here that is sealed for this shard"};
  const auto record = first_record_of_child(*sealed, group_id{child.group()});
  child_state result{{}, log_index{record.start()}};
  auto& changes = result.changes;
  // These rows and the applied point are the only ones that change after the seal.
  for (const auto prefix : {store_keys::session, store_keys::outcome})
    changes.erase_range(std::string{prefix}, store_keys::end_of(prefix));
  changes.erase(std::string{store_keys::cut});
  for (const auto key : {store_keys::epoch, store_keys::first_epoch})
    changes.put(std::string{key}, record.SerializeAsString());

  const machine_view rows{parent};
  batch_state state{&rows, record.level()};
  try {
    machine_wrapper machine{make_machine()};
    machine.set_shard(keyspace_of_machine(child), child.shard());
    machine.run_in_shard(child.shards());
    machine.inherit(state, child.shards() / 2);
  } catch (const std::exception& e) {
    return failure{errc::invalid_command, std::string{"its state machine has thrown: "} + e.what()};
  }
  state.keep(changes, store_keys::machine);

  // The parent's hash depends on the batches after the seal, so the child begins a new chain.
  std::uint64_t hash = child.group();
  for (const auto& op : changes.ops())
    hash = hash_bytes(hash_bytes(hash, op.key), op.value);
  changes.put(std::string{store_keys::applied}, encode(applied_point{result.next, {}, {}, hash}));
  return result;
}

}  // namespace quorate
