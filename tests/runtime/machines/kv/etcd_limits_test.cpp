// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/machines/kv/large_requests.hpp"
#include "runtime/machines/kv/requests.hpp"
#include "tests/runtime/machines/kv/applied_store.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::etcd_limits_test {

TEST_CASE("kv: large requests count from level 6 on, and only with their field") {
  for (const auto level : {5U, 6U})
    for (const auto is_large : {false, true}) {
      applied_store store;
      store.level = level;
      kvs::msg::Command put;
      put.mutable_put()->set_key("k");
      put.mutable_put()->set_value(std::string(kvs::pair_bytes_max, 'v'));
      put.mutable_put()->set_large(is_large);
      kvs::msg::Command txn;
      txn.mutable_txn()->set_large(is_large);
      for (int i = 0; i <= kvs::txn_ops_max; ++i)
        txn.mutable_txn()->add_success()->mutable_put()->set_key(std::to_string(i));
      for (const auto& command : {put, txn})
        CHECK((store.execute(command).code == errc::ok) == (is_large && level == 6));
    }
}

TEST_CASE("kv: only a node sets the quota, from level 6 on, and it stops writes but not deletes") {
  for (const auto level : {5U, 6U})
    for (const auto kind : {command_kind::machine, command_kind::node}) {
      applied_store store;
      store.level = level;
      store.kind = kind;
      kvs::msg::Command limit;
      limit.mutable_keep_history()->set_revisions(INT64_MAX);
      limit.mutable_keep_history()->set_bytes(INT64_MAX);
      limit.mutable_keep_history()->set_quota_bytes(1'000);
      store.answer_to(limit);
      store.kind = command_kind::machine;
      const auto code_of = [&](const std::string& command) {
        return store.execute_batch({command}).front().code;
      };
      REQUIRE(code_of(kvs::put("a", std::string(2'000, 'v'))) == errc::ok);
      CHECK(code_of(kvs::put("b", "")) ==
            (level == 6 && kind == command_kind::node ? errc::disk_full : errc::ok));
      CHECK(code_of(kvs::erase("a")) == errc::ok);
    }
}

TEST_CASE("kv: after a compaction at the current revision, only live keys count for the quota") {
  applied_store store;
  store.kind = command_kind::node;
  kvs::msg::Command command;
  command.mutable_keep_history()->set_quota_bytes(1'000);
  store.answer_to(command);
  for (int round = 0; round < 3; ++round) {
    store.execute_batch({kvs::put("a", std::string(2'000, 'v'))});
    store.execute_batch({kvs::erase("a")});
    REQUIRE(kvs::head_of(store).is_over_quota());
    command.mutable_compact()->set_revision(static_cast<std::int64_t>(kvs::head_of(store).revision));
    store.answer_to(command);
    CHECK(kvs::head_of(store).used_bytes() == 0);
  }
}

}  // namespace quorate::testing::etcd_limits_test
