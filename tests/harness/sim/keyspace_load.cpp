// SPDX-License-Identifier: BSD-3-Clause
#include "tests/harness/sim/keyspace_load.hpp"

#include "runtime/shards/shard_scope.hpp"
#include "tests/harness/checks/shard_checks.hpp"

#include <stdexcept>

namespace quorate::testing {

keyspace_load::keyspace_load(const scenario& plan, workload& group_0,
                             const std::function<std::unique_ptr<workload>()>& own)
    : plan_(plan), group_0_(group_0) {
  for (const auto& k : plan.keyspaces) {
    if (own && k.machine == group_0.machine())
      workloads_[k.name] = own();
    else if (k.machine == "key_value")
      workloads_[k.name] = sharded_key_value_workload();
    else if (k.machine == "append_log")
      workloads_[k.name] = append_workload();
    else
      throw std::invalid_argument{"keyspace " + k.name + " has the machine " + quoted(k.machine) +
                                  ", for which there is no workload: set options::work"};
    workloads_[k.name]->run_in(k);
  }
}

std::uint32_t keyspace_load::shards_of(const keyspace_spec& keyspace) const {
  const auto* found = checks_ != nullptr ? checks_->map()->find(keyspace.name) : nullptr;
  return found != nullptr ? found->settings.shards() : keyspace.shards;
}

client_call keyspace_load::draw(bool read, prng& random, std::uint64_t number, std::uint64_t bytes_max) {
  if (random.chance(plan_.shards.group_0_calls))
    return read ? group_0_.read(random) : group_0_.write(random, number, bytes_max);
  const auto& keyspace = plan_.keyspaces[random.below(plan_.keyspaces.size())];
  auto& work = of(keyspace.name);
  auto call = read ? work.read(random) : work.write(random, number, bytes_max);
  call.shards.keyspace = keyspace.name;
  if (read && call.key.empty()) {
    call.shards.part = random.chance(50) ? shard_selector::scope::every : shard_selector::scope::shard;
    call.shards.merged =
        checks_ != nullptr && call.shards.part == shard_selector::scope::every && random.chance(70);
    // Some clients have not learned of a split, and name the first count or none.
    if (checks_ != nullptr && call.shards.part == shard_selector::scope::shard)
      call.shards.shards = random.chance(60) ? shards_of(keyspace) : random.chance(60) ? keyspace.shards : 0;
    call.shards.shard =
        static_cast<std::uint32_t>(random.below(std::max(call.shards.shards, keyspace.shards)));
  }
  return call;
}

std::optional<client_call> keyspace_load::probe(const keyspace_spec& keyspace, std::uint32_t shard, bool read,
                                                prng& random, std::uint64_t number) {
  constexpr std::uint64_t value_bytes = 16;
  auto& work = of(keyspace.name);
  const auto shards = shards_of(keyspace);
  for (auto draws = read ? 1 : 20 * shards; draws > 0; --draws) {
    auto call = read ? work.read_all() : work.write(random, number, value_bytes);
    const auto whole = read && call.key.empty();
    call.shards = {keyspace.name, whole ? shard_selector::scope::shard : shard_selector::scope::key, shard};
    call.shards.shards = whole && checks_ != nullptr ? shards : 0;
    if (whole || shard_of(call.key, shards) == shard)
      return call;
  }
  return std::nullopt;
}

}  // namespace quorate::testing
