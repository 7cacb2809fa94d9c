// SPDX-License-Identifier: BSD-3-Clause
// The permissions and limits of leases, which replicas of different releases must agree on below feature level 6.
#include "runtime/machines/kv/batch.hpp"
#include "runtime/replica/command_runner.hpp"
#include "tests/runtime/machines/kv/applied_store.hpp"

namespace quorate::testing::lease_access_test {

namespace {

using namespace kvs;

msg::Command grant_of(std::int64_t id) {
  msg::Command command;
  command.mutable_grant()->set_id(id);
  command.mutable_grant()->set_ttl(60);
  return command;
}

msg::Command put_with_lease(const std::string& key, std::int64_t id) {
  msg::Command command;
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_lease(id);
  return command;
}

}  // namespace

TEST_CASE("the permissions for leases change at feature level 6, and not below") {
  applied_store store;
  store.answer_to(grant_of(1));
  store.answer_to(put_with_lease("held", 1));
  store.who.name = "user/alice";
  store.answer_to(grant_of(2));
  using needs = std::vector<access_need>;
  const auto needs_at = [&](std::uint32_t level, const msg::Command& command) {
    const auto body = command.SerializeAsString();
    command_view view;
    view.body = body;
    view.who = store.who;
    auto all = needs_of_command(store.machine, view, level);
    const auto further = needs_in_state(
        store.machine, view, [&] { return &store; }, level);
    all.insert(all.end(), further.begin(), further.end());
    return all;
  };
  const access_need any{access_verb::write, 0, "a", "a"};
  const auto own = access_need::key(access_verb::write, "own");
  const auto held = access_need::key(access_verb::write, "held");
  msg::Command renewal;
  renewal.mutable_keep_alive()->add_ids(2);

  CHECK(needs_at(5, grant_of(3)) == needs{any});
  CHECK(needs_at(6, grant_of(3)).empty());
  CHECK(needs_at(5, renewal) == needs{any});
  CHECK(needs_at(6, renewal).empty());
  CHECK(needs_at(5, put_with_lease("own", 1)) == needs{own});
  CHECK(needs_at(6, put_with_lease("own", 1)) == needs{own, any, held});
  CHECK(needs_at(6, put_with_lease("own", 2)) == needs{own});
  renewal.mutable_keep_alive()->add_ids(1);
  CHECK(needs_at(6, renewal) == needs{any, held});
}

TEST_CASE("the last leases are kept for users who hold few") {
  applied_store store;
  store.who.name = "user/alice";
  for (std::int64_t id = 1; id <= static_cast<std::int64_t>(reserved_leases_of_user); ++id)
    store.answer_to(grant_of(id));
  auto crowded = kvs::head_of(store);
  crowded.leases = leases_max - reserved_leases - 1;
  store_batch others;
  others.put(std::string{head_key}, encode(crowded));
  store.write(others);

  CHECK(store.execute(grant_of(100)).code == errc::ok);
  CHECK(store.execute(grant_of(101)).code == errc::too_large);
  store.level = 5;
  CHECK(store.execute(grant_of(101)).code == errc::ok);
  store.level = 6;
  store.who.name = "user/bob";
  CHECK(store.execute(grant_of(102)).code == errc::ok);
}

}  // namespace quorate::testing::lease_access_test
