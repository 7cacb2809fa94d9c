// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/replica/shard_division.hpp"

#include "actors/machine_wrapper.hpp"
#include "runtime/shards/shard_ancestry.hpp"
#include "runtime/state/machine_view.hpp"

namespace quorate {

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

}  // namespace quorate
