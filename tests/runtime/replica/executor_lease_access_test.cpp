// SPDX-License-Identifier: BSD-3-Clause
// Permissions that depend on the state, and idempotent access changes, at each feature level.
#include "actors/bytes.hpp"
#include "actors/memory/memory_store.hpp"
#include "runtime/machines/kv/key_value.hpp"
#include "runtime/machines/kv/needs.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/replica/executor.hpp"
#include "tests/runtime/machines/tally_machine.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::executor_lease_access_test {

namespace {

wire::Epoch record_at(std::uint32_t level) {
  auto record = founding_epoch({{node_id{1}, "n1", disk_id{1}}}, "mencius", {});
  record.set_users(true);
  record.set_level(level);
  return record;
}

/// A key-value store in which alice may write the keys under "a", and owns lease 7.
struct tenant_store {
  explicit tenant_store(std::uint32_t level) : run{machine, state, {}, record_at(level)} {
    REQUIRE(!run.load());
    const auto opened = run.apply(encode_commands({open_command(1)}).view(), epoch_id{0}, cursor{1});
    session = session_id{byte_reader{opened[0].body.view()}.little<std::uint64_t>()};
    access::Change role;
    role.mutable_set_role()->set_name("tenant");
    auto& grant = *role.mutable_set_role()->mutable_role()->add_grants();
    grant.add_verbs(static_cast<std::uint32_t>(access_verb::write));
    grant.set_from("a");
    grant.set_to("b");
    REQUIRE(apply({change(role), give_role("tenant")}) == codes{errc::ok, errc::ok});
    kvs::msg::Command lease;
    lease.mutable_grant()->set_id(7);
    lease.mutable_grant()->set_ttl(60);
    REQUIRE(apply({from("alice", lease.SerializeAsString())}) == codes{errc::ok});
  }

  using codes = std::vector<errc>;
  codes apply(const std::vector<command>& commands) {
    codes out;
    for (const auto& one :
         run.apply(encode_commands(commands).view(), epoch_id{0}, cursor{run.point().next.value + 1}))
      out.push_back(one.code);
    return out;
  }
  command from(const std::string& user, std::string body) {
    auto c = count_command(session, next++, "", 0, std::move(body));
    c.who = *run.access()->recognize("user/" + user);
    return c;
  }
  command change(const access::Change& what, std::string idempotency = {}) {
    auto c = from("admin", what.SerializeAsString());
    c.kind = command_kind::access;
    c.idempotency = std::move(idempotency);
    return c;
  }
  command give_role(const std::string& role, std::string idempotency = {}) {
    access::Change user;
    user.mutable_set_user()->set_name("alice");
    user.mutable_set_user()->set_set_roles(true);
    user.mutable_set_user()->add_roles(role);
    return change(user, std::move(idempotency));
  }
  command put(const std::string& key, std::int64_t lease) {
    kvs::msg::Command c;
    c.mutable_put()->set_key(key);
    c.mutable_put()->set_lease(lease);
    return from("admin", c.SerializeAsString());
  }
  command renew() {
    kvs::msg::Command c;
    c.mutable_keep_alive()->add_ids(7);
    return from("alice", c.SerializeAsString());
  }
  command revoke(const std::string& bytes_before = {}) {
    kvs::msg::Command c;
    c.mutable_revoke()->set_id(7);
    return from("alice", bytes_before + c.SerializeAsString());
  }

  key_value machine;
  memory_store state;
  executor run;
  session_id session;
  std::uint64_t next = 0;
};

using codes = tenant_store::codes;
constexpr auto ok = errc::ok;
constexpr auto forbidden = errc::forbidden;

}  // namespace

TEST_CASE("a lease command is authorized against the keys that the lease has at its position in the batch") {
  tenant_store s{4};
  CHECK(s.apply({s.put("a1", 7), s.renew(), s.put("z", 7), s.renew(), s.revoke(), s.put("z", 0),
                 s.renew()}) == codes{ok, ok, ok, forbidden, forbidden, ok, ok});
  CHECK(s.apply({s.give_role("reader"), s.renew(), s.give_role("tenant"), s.revoke()}) ==
        codes{ok, forbidden, ok, ok});
}

TEST_CASE("below level 4 a lease command needs no permission, as in earlier releases") {
  tenant_store s{3};
  CHECK(s.apply({s.put("z", 7), s.give_role("reader"), s.renew(), s.revoke()}) == codes{ok, ok, ok, ok});
}

TEST_CASE("a revocation that follows another field of the command is still authorized") {
  tenant_store s{4};
  REQUIRE(s.apply({s.put("z", 7)}) == codes{ok});
  // An empty put, an unknown number, and an unknown fixed-size field.
  for (const auto& before : {std::string{"\x0a\x00", 2}, std::string{"\x78\x01"}, std::string{"\x7d----"}})
    CHECK(s.apply({s.revoke(before)}) == codes{forbidden});
}

TEST_CASE("a large lease is checked at both ends for a renewal, and completely for a revocation") {
  tenant_store s{4};
  std::vector<command> puts;
  for (std::size_t i = 0; i <= kvs::renewal_keys_checked_max; ++i)
    puts.push_back(s.put("a" + std::to_string(i), 7));
  s.apply(puts);
  CHECK(s.apply({s.renew(), s.put("z", 7), s.renew(), s.revoke()}) == codes{ok, ok, forbidden, forbidden});
}

TEST_CASE("an access change honours its idempotency key from level 4 on") {
  for (const auto level : {3U, 4U}) {
    tenant_store s{level};
    s.apply({s.give_role("admin", "k"), s.give_role("reader")});
    CHECK(s.apply({s.give_role("admin", "k")}) == codes{ok});
    CHECK(s.run.access()->find_user("alice")->roles(0) == (level == 4 ? "reader" : "admin"));
  }
  tenant_store s{4};
  auto put = s.put("a", 0);
  put.idempotency = "shared";
  CHECK(s.apply({put, s.give_role("admin", "shared")}) == codes{ok, errc::idempotency_mismatch});
}

}  // namespace quorate::testing::executor_lease_access_test
