// SPDX-License-Identifier: BSD-3-Clause
// Compares what counts for the quota with the records that etcd would keep.
#include "actors/prng.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "tests/runtime/machines/kv/applied_store.hpp"

#include <doctest/doctest.h>

#include <map>

namespace quorate::testing::quota_test {

namespace {

std::string quota_of(std::uint64_t bytes) {
  kvs::msg::Command command;
  command.mutable_keep_history()->set_quota_bytes(bytes);
  return command.SerializeAsString();
}

struct modelled_store {
  struct record {
    std::uint64_t revision = 0;
    std::size_t bytes = 0;
    bool is_tombstone = false;
  };

  explicit modelled_store(std::uint64_t seed) : random(seed) { store.kind = command_kind::node; }

  void change_some(bool may_compact) {
    std::vector<std::string> batch;
    for (auto left = random.between(1, 40); left > 0; --left) {
      const std::string key(std::size_t{1} << random.below(13), 'k');
      auto& versions = records[key];
      const auto erases = !versions.empty() && !versions.back().is_tombstone && random.chance(30);
      const std::string value(erases ? 0 : random.below(500), 'v');
      batch.push_back(erases ? kvs::erase(key) : kvs::put(key, value));
      versions.push_back({++revision, key.size() + value.size(), erases});
    }
    if (may_compact && random.chance(30)) {
      compacted = random.chance(20) ? revision : random.between(compacted + 1, revision);
      kvs::msg::Command command;
      command.mutable_compact()->set_revision(static_cast<std::int64_t>(compacted));
      batch.push_back(command.SerializeAsString());
    }
    for (const auto& answer : store.execute_batch(batch))
      REQUIRE(answer.code == errc::ok);
  }

  std::uint64_t settled_bytes() {
    while (store.machine.awaits_conversion(0, store, store.level) || kvs::head_of(store).sweeping != 0)
      store.execute_batch({});
    return kvs::head_of(store).used_bytes();
  }

  [[nodiscard]] std::uint64_t expected_bytes() const {
    std::uint64_t total = 0;
    for (const auto& [key, versions] : records) {
      std::size_t at_compaction = 0;
      for (const auto& one : versions)
        if (one.revision > compacted)
          total += one.bytes + 32;
        else
          at_compaction = one.is_tombstone ? 0 : one.bytes;
      total += at_compaction;
    }
    return total;
  }

  prng random;
  applied_store store;
  std::map<std::string, std::vector<record>> records;
  std::uint64_t revision = 1;
  std::uint64_t compacted = 0;
};

}  // namespace

TEST_CASE("kv quota: from level 7 on each version counts once, also those of older levels") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    modelled_store model{seed};
    for (const auto level : {4U, 6U}) {
      model.store.level = level;
      model.store.execute_batch({quota_of(UINT32_MAX)});
      for (int i = 0; i < 10; ++i)
        model.change_some(true);
    }
    for (int i = 0; i < 150; ++i)
      model.change_some(false);
    CHECK(model.settled_bytes() > model.expected_bytes());
    model.store.level = 7;
    CHECK(model.store.machine.awaits_conversion(0, model.store, 7));
    model.change_some(true);
    CHECK(kvs::head_of(model.store).measure == kvs::history_measure::recounting);
    for (int i = 0; i < 30; ++i) {
      model.change_some(true);
      model.store.execute_batch({quota_of(model.random.chance(20) ? 0 : UINT32_MAX)});
      model.change_some(true);
      model.store.execute_batch({quota_of(UINT32_MAX)});
      REQUIRE(model.settled_bytes() == model.expected_bytes());
    }
  }
}

TEST_CASE("kv quota: a store that fits takes writes in the batch that sets its quota") {
  for (const auto level : {6U, 7U}) {
    applied_store store;
    store.kind = command_kind::node;
    const auto put = kvs::put("k", std::string(200, 'v'));
    store.execute_batch(std::vector(100, put));
    store.level = level;
    CHECK((store.execute_batch({quota_of(25'000), put}).back().code == errc::ok) == (level == 7));
    CHECK(store.execute_batch(std::vector(20, put)).back().code == errc::disk_full);
  }
}

TEST_CASE("kv quota: without one, the history is measured as it is stored") {
  applied_store store;
  store.level = 7;
  store.execute_batch(std::vector(100, kvs::put("k", std::string(200, 'v'))));
  CHECK(kvs::head_of(store).history_bytes > 40'000);
}

}  // namespace quorate::testing::quota_test
