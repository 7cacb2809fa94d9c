// SPDX-License-Identifier: BSD-3-Clause
// Leases in a keyspace: routing keys, owners, feature levels and splits.
#include "runtime/machines/kv/tagged_leases.hpp"

#include "runtime/machines/kv/requests.hpp"
#include "runtime/replica/command_runner.hpp"
#include "runtime/shards/shard_scope.hpp"
#include "tests/runtime/machines/kv/applied_store.hpp"

#include <set>

namespace quorate::testing::tagged_leases_test {

namespace {

using namespace kvs;
using ids = std::set<std::int64_t>;

msg::Command grant_for(const std::string& key, std::int64_t id, std::int64_t ttl_seconds = 60) {
  msg::Command command;
  command.mutable_grant()->set_id(id);
  command.mutable_grant()->set_ttl(ttl_seconds);
  command.set_lease_key(key);
  return command;
}

msg::Command revocation_for(const std::string& key, std::int64_t id) {
  auto command = grant_for(key, id);
  command.mutable_revoke()->set_id(id);
  return command;
}

msg::Command renewal_for(const std::string& key, std::int64_t id) {
  auto command = grant_for(key, id);
  command.mutable_keep_alive()->add_ids(id);
  return command;
}

msg::Command attachment(const std::string& key, std::int64_t id) {
  msg::Command command;
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_lease(id);
  return command;
}

msg::Query lease_query_for(const std::string& key, std::int64_t id = 0, const std::string& owner = {}) {
  msg::Query query;
  query.mutable_lease()->set_id(id);
  query.mutable_lease()->set_lease_key(key);
  query.mutable_lease()->set_owner(owner);
  return query;
}

/// A tag that belongs to this shard of two.
std::string tag_in(std::uint32_t shard) {
  for (int number = 0;; ++number)
    if (auto tag = "{" + std::to_string(number) + "}"; shard_of(tag, 2) == shard)
      return tag;
}

struct leasing_shard {
  explicit leasing_shard(std::uint32_t shard = 0, std::uint32_t shards = 1) {
    store.level = tagged_leases_level;
    store.machine.set_shard("k", shard);
    store.machine.run_in_shard(shards);
  }

  template <class Change>
  void change(const Change& apply) {
    batch_state state{&store, store.level};
    apply(state);
    store_batch changes;
    state.keep(changes);
    store.write(changes);
  }
  void inherit_from(const leasing_shard& parent) {
    store_batch rows;
    parent.store.scan("", "", [&](std::string_view key, std::string_view row) {
      rows.put(std::string{key}, std::string{row});
      return true;
    });
    store.write(rows);
    change([&](machine_state& state) { store.machine.inherit(state, 1); });
  }
  void act_as(std::string_view user, bool is_checked = true) {
    store.who.name = user;
    store.who.is_checked = is_checked;
    store.who.is_admin = user == "user/admin";
  }
  void pass_seconds(std::uint64_t seconds) {
    store.kind = command_kind::node;
    for (std::uint64_t passed = 0; passed < 1'000 * seconds; passed += step_ms) {
      const auto step = store.machine.move_clock(store.machine.clocks(store).front(), step_ms, node_id{1});
      REQUIRE(store.execute_batch({step}).front().code == errc::ok);
    }
    store.kind = command_kind::machine;
  }
  errc code_of(const msg::Command& command) { return store.execute(command).code; }
  bool renews(const std::string& key, std::int64_t id) {
    return store.answer_to(renewal_for(key, id)).leases().list(0).ttl_ms() > 0;
  }
  [[nodiscard]] bool has_key(const std::string& key) const {
    return value_in(store.machine.query(kvs::get(key), store).body).value_or(found{}).value.has_value();
  }
  [[nodiscard]] ids shown(const msg::Query& query) const {
    const auto result = store.machine.query(query.SerializeAsString(), store);
    msg::LeaseAnswers answer;
    REQUIRE_MESSAGE((result.code == errc::ok && answer.ParseFromString(result.body)), result.body);
    ids out;
    for (const auto& lease : answer.list())
      if (lease.ttl_ms() >= 0 || query.lease().id() == 0)
        out.insert(lease.id());
    return out;
  }
  [[nodiscard]] std::size_t rows_with(std::string_view prefix) const {
    std::size_t count = 0;
    store.scan(prefix, behind(prefix), [&](auto, auto) { return ++count > 0; });
    return count;
  }

  applied_store store;
};

}  // namespace

TEST_CASE("a lease in a keyspace exists only for its routing key") {
  leasing_shard one;
  one.store.answer_to(grant_for("{alice}/", 1, 3));
  one.store.answer_to(grant_for("plain", 2));
  CHECK(one.code_of(grant_for("{bob}/", 1)) == errc::lease_exists);
  for (const auto* key : {"{alice}/a", "x{alice}", "alice"})
    CHECK(one.code_of(attachment(key, 1)) == errc::ok);
  CHECK(one.code_of(attachment("plain", 2)) == errc::ok);
  for (const auto* key : {"{bob}/a", "{bob}{alice}", "{}{alice}", "alice/", "plain"}) {
    CAPTURE(key);
    msg::Command txn;
    *txn.mutable_txn()->add_success()->mutable_put() = attachment(key, 1).put();
    for (const auto& command : {attachment(key, 1), txn, revocation_for(key, 1)})
      CHECK(one.code_of(command) == errc::no_such_lease);
    CHECK(!one.renews(key, 1));
    CHECK(one.shown(lease_query_for(key, 1)).empty());
  }
  CHECK(one.shown(lease_query_for("alice")) == ids{1});
  CHECK(one.shown(lease_query_for("")) == ids{1, 2});

  one.pass_seconds(2);
  CHECK(one.renews("{alice}/other", 1));
  one.pass_seconds(3);
  CHECK(one.has_key("x{alice}"));
  one.pass_seconds(1);
  CHECK(!one.has_key("x{alice}"));
  CHECK(one.store.answer_to(revocation_for("{plain}", 2)).delete_range().deleted() == 1);
}

TEST_CASE("a shard refuses a lease without a key, or for a key of another shard") {
  leasing_shard one{0, 2};
  for (const auto& key : {std::string{}, tag_in(1)})
    for (const auto& command : {grant_for(key, 1), renewal_for(key, 1), revocation_for(key, 1)})
      CHECK(one.code_of(command) == errc::cross_shard);
  CHECK(one.code_of(grant_for(tag_in(0) + std::string(key_bytes_max, 'x'), 1)) == errc::invalid_command);
  CHECK(one.rows_with(lease_prefix) == 0);
}

TEST_CASE("below feature level 8 a lease's key changes neither results nor permissions") {
  leasing_shard one;
  one.store.level = tagged_leases_level - 1;
  CHECK(one.store.execute(grant_for("a", 1)).body == no_leases_in_keyspaces);

  applied_store outside;
  outside.answer_to(grant_for("a", 1));
  outside.answer_to(attachment("b", 1));
  CHECK(outside.get(lease_key(1)).value_or("").size() == 3 * sizeof(std::uint64_t));
  const auto needs_at = [&](std::uint32_t level, const std::string& key) {
    const auto body = revocation_for(key, 1).SerializeAsString();
    command_view view;
    view.body = body;
    return needs_in_state(
        outside.machine, view, [&] { return &outside; }, level);
  };
  for (std::uint32_t level = 4; level <= tagged_leases_level; ++level)
    CHECK(needs_at(level, "a") == needs_at(level, ""));
  outside.level = tagged_leases_level;
  CHECK(outside.execute(grant_for("a", 2)).code == errc::invalid_command);
  CHECK(outside.machine.query(lease_query_for("a").SerializeAsString(), outside).code ==
        errc::invalid_command);
}

TEST_CASE("with access control, only its owner and administrators can use a lease in a keyspace") {
  leasing_shard one;
  one.store.answer_to(grant_for("t", 1));
  one.act_as("user/alice", false);
  one.store.answer_to(grant_for("t", 2));
  one.act_as("user/bob", false);
  CHECK(one.renews("t", 2));

  one.act_as("user/bob");
  for (const auto id : {1, 2}) {
    CHECK(!one.renews("t", id));
    CHECK(one.code_of(attachment("t", id)) == errc::no_such_lease);
    CHECK(one.code_of(revocation_for("t", id)) == errc::no_such_lease);
    CHECK(one.shown(lease_query_for("t", id, "user/bob")).empty());
  }
  CHECK(one.shown(lease_query_for("", 0, "user/alice")) == ids{2});
  const auto alices = lease_query_for("t", 2, "user/alice").SerializeAsString();
  const auto alternative = [&] {
    return one.store.machine.alternative_needs_to_ask(alices, one.store.who, one.store);
  };
  CHECK(alternative() == std::vector{access_need{access_verb::read}});
  one.act_as("user/alice");
  CHECK(alternative() == std::vector{access_need::key(access_verb::write, "t")});
  CHECK(one.renews("t", 2));
  one.act_as("user/admin");
  for (const auto id : {1, 2})
    CHECK(one.code_of(revocation_for("t", id)) == errc::ok);
  CHECK(one.rows_with(owned_prefix) == 0);
}

TEST_CASE("a lease follows its tag through a split, and the other shard ends it without a revision") {
  leasing_shard parent;
  for (const std::uint32_t shard : {0U, 1U}) {
    parent.store.answer_to(grant_for(tag_in(shard), 1 + shard, 2 + 10 * shard));
    parent.store.answer_to(attachment(tag_in(shard), 1 + shard));
  }
  const auto revision = kvs::head_of(parent.store).revision;
  for (const std::uint32_t shard : {0U, 1U}) {
    CAPTURE(shard);
    leasing_shard child{shard, 2};
    child.inherit_from(parent);
    const std::int64_t own = 1 + shard;
    const std::int64_t foreign = 2 - shard;
    CHECK(child.shown(lease_query_for("")) == ids{own});
    CHECK(child.shown(lease_query_for(tag_in(1 - shard), foreign)).empty());
    CHECK(!child.renews(tag_in(shard), foreign));
    CHECK(child.renews(tag_in(shard), own));
    child.pass_seconds(3);
    CHECK(kvs::head_of(child.store).revision == revision + (shard == 0 ? 1 : 0));
    CHECK(child.has_key(tag_in(shard)) == (shard == 1));
    // The ID of the lease that has expired is free, and brings no keys with it.
    child.store.answer_to(grant_for(tag_in(shard), 1));
    CHECK(child.store.answer_to(revocation_for(tag_in(shard), 1)).delete_range().deleted() == 0);
  }
}

TEST_CASE("pruning erases all rows of foreign leases, in bounded steps") {
  leasing_shard parent;
  parent.act_as("user/alice");
  std::vector<std::string> commands;
  ids own;
  for (std::int64_t id = 1; id <= 2'500; ++id) {
    const auto key = std::to_string(id);
    commands.push_back(grant_for(key, id).SerializeAsString());
    commands.push_back(attachment(key, id).SerializeAsString());
    if (shard_of(key, 2) == 1)
      own.insert(id);
  }
  parent.store.execute_batch(commands);
  leasing_shard child{1, 2};
  child.inherit_from(parent);
  for (int steps = 0; child.store.machine.needs_pruning(child.store); ++steps) {
    REQUIRE(steps < 20);
    const auto before = child.rows_with(lease_prefix);
    child.change([&](machine_state& state) { child.store.machine.prune(state); });
    CHECK(before - child.rows_with(lease_prefix) <= 1'024);
    CHECK(child.shown(lease_query_for("")) == own);
  }
  for (const auto prefix : {lease_prefix, attached_prefix, due_prefix})
    CHECK(child.rows_with(prefix) == own.size());
  const auto pruned = kvs::head_of(child.store);
  CHECK(pruned.revision == kvs::head_of(parent.store).revision);
  CHECK((pruned.leases == own.size() && pruned.due == own.size()));
  for (const auto id : own)
    child.store.answer_to(revocation_for(std::to_string(id), id));
  CHECK(child.rows_with(owned_prefix) == 0);
}

TEST_CASE("a restored lease keeps its routing key, and has its whole TTL again") {
  leasing_shard one;
  one.store.answer_to(grant_for("t", 1, 3));
  one.store.answer_to(attachment("t", 1));
  one.pass_seconds(2);
  one.change([&](machine_state& state) { one.store.machine.skip_past(state, 0); });
  one.pass_seconds(3);
  CHECK(one.has_key("t"));
  CHECK(!one.renews("other", 1));
  CHECK(one.renews("t", 1));
}

}  // namespace quorate::testing::tagged_leases_test
