// SPDX-License-Identifier: BSD-3-Clause
// Which clusters have the built-in user, and whom the certificate "admin" names.
#include "actors/memory/memory_store.hpp"
#include "runtime/etcd/files/auth_records.hpp"
#include "runtime/members/epoch_record.hpp"
#include "runtime/ports/auth/request_guard.hpp"
#include "runtime/replica/executor.hpp"
#include "tests/runtime/machines/tally_machine.hpp"

#include <doctest/doctest.h>

namespace quorate::testing::etcd_users_test {

namespace {

access_rules rules_in(const store_view& store, bool is_founded_with_users = false) {
  return std::get<access_rules>(access_rules::load(store, is_founded_with_users));
}

/// Whether the built-in user is left after the only member has changed its published flags.
bool keeps_admin(std::uint32_t level, const std::string& flags_before, const std::string& flags_after) {
  auto record = founding_epoch({{node_id{1}, "n1", disk_id{1}}}, "paxos", {});
  record.set_level(level);
  record.mutable_members(0)->set_etcd_member(flags_before);
  wire::Change change;
  change.set_kind(wire::Change::RENEW);
  (*change.mutable_node()->mutable_node() = record.members(0)).set_etcd_member(flags_after);
  std::vector<command> batch(1);
  batch[0].kind = command_kind::change_cluster;
  batch[0].body = payload{change.SerializeAsString()};
  tally machine;
  memory_store store;
  executor run{machine, store, {}, record};
  REQUIRE(!run.load());
  REQUIRE(run.apply(encode_commands(batch).view(), epoch_id{0}, cursor{1}).front().code == errc::ok);
  return rules_in(store).find_user("admin") != nullptr;
}

}  // namespace

TEST_CASE("etcd users: only a cluster that begins in etcd mode at level 7 lacks the built-in user") {
  CHECK(!keeps_admin(7, "", "flags"));
  CHECK(keeps_admin(6, "", "flags"));
  CHECK(keeps_admin(7, "older flags", "flags"));
  CHECK(keeps_admin(7, "", ""));
}

TEST_CASE("etcd users: access control never begins without an administrator") {
  access_rules rules;
  store_batch rows;
  rules.adopt_etcd_users(rows);
  access::Change enabling;
  enabling.set_judged(true);
  CHECK(rules.change({}, enabling.SerializeAsString(), log_index{1}, 2, rows, 7).code == errc::last_admin);
  memory_store store;
  REQUIRE(!store.write(rows, log_index{1}));
  CHECK(!rules_in(store).has_admin());
  CHECK(rules_in(store, true).has_admin());
}

TEST_CASE("etcd users: an import keeps a limited admin, and whether the role root exists") {
  for (const auto has_role : {false, true}) {
    etcd_files::records::Auth auth;
    auto& user = *auth.add_users();
    user.set_name("admin");
    user.mutable_options()->set_no_password(true);
    if (has_role)
      auth.add_roles()->set_name("root");
    else
      user.add_roles("root");
    memory_store store;
    REQUIRE(!store.write(etcd_files::rows_of(auth, 0, true), log_index{1}));
    CHECK(etcd_files::auth_in(store, 0).SerializeAsString() == auth.SerializeAsString());
  }
}

TEST_CASE("etcd users: a certificate for etcd never names the built-in user") {
  for (const auto is_judged : {false, true}) {
    access_control control{{.rules = [=] { return std::make_shared<access_rules>(is_judged); }}};
    control.use_etcd_certificates();
    request_guard guard{control, {}, true};
    REQUIRE(guard.authenticate({.certificate = "user/admin"}));
    CHECK(guard.who().name.empty());
  }
}

}  // namespace quorate::testing::etcd_users_test
