// SPDX-License-Identifier: BSD-3-Clause
// Users are allowed and forbidden to write while everything fails: each replica executes exactly what may be executed at its place in
// the log. The model is tests/harness/checks/access_model.hpp.
#include "actors/machine_wrapper.hpp"
#include "actors/sanitized.hpp"
#include "protocols/messages.hpp"
#include "protocols/registry.hpp"
#include "tests/harness/sim/explore.hpp"
#include "tests/harness/sim/faulty_role.hpp"
#include "tests/tier.hpp"

#include <doctest/doctest.h>

#include <cstdio>

using namespace quorate;
using namespace quorate::testing;

namespace users_test {

namespace {

void with_users(scenario& s) {
  s.users = 3;
  s.subscribers = 0;
  s.clients.operations_max = std::max<std::uint64_t>(s.clients.operations_max, 60);
}

findings explored(const protocol& p, const options& how, std::uint64_t seeds) {
  exploration what;
  what.seeds = seeds;
  what.members = 0;
  what.shape = with_users;
  return explore(what, p, how);
}

/// Tells nobody what a command needs: then only edges judge, by what they knew when it came.
class careless_machine : public machine_wrapper {
public:
  using machine_wrapper::machine_wrapper;
  [[nodiscard]] std::vector<access_need> needs(const command_view&) const override { return {}; }
};

/// Whoever has sent a command counts as the admin when it is executed.
defect takes_all_for_the_admin() {
  return {nullptr, [](node_id&, box& message) {
            const auto* m = message.get<delivered>();
            const auto ordered = m == nullptr ? std::nullopt : decode_commands(m->value.body.view());
            if (!ordered)
              return true;
            std::vector<command> all;
            for (const auto& c : *ordered)
              all.push_back({c.id, c.done_below, c.kind, std::string{c.key}, payload{std::string{c.body}},
                             std::string{c.idempotency},
                             c.who.name.empty() ? principal{} : principal{"user/admin"}});
            auto changed = *m;
            changed.value.body = encode_commands(all);
            message = box::of(std::move(changed));
            return true;
          }};
}

}  // namespace

TEST_CASE("what is forbidden in the log is executed by nobody, and what is allowed by everybody") {
  const auto wanted = run_options_of_environment();
  for (const auto& p : wanted.protocols()) {
    const auto found = explored(p, {}, seeds_for_tier(wanted.seeds / 4, 50));
    std::printf("%s, with users: %s\n", p.name.c_str(), text(found).c_str());
    for (const auto& f : found.failures)
      FAIL_CHECK(p.name << ", seed " << f.seed << ": " << f.failure);
  }
}

TEST_CASE("a cluster in which only edges judge, or everybody counts as the admin, is caught" *
          doctest::skip(sanitized)) {
  options edges;
  edges.mutants.replace_machine = [](std::unique_ptr<state_machine> whole, node_id) {
    return std::make_unique<careless_machine>(std::move(whole));
  };
  options anybody;
  anybody.mutants.replace_role = [](std::unique_ptr<any_role> whole,
                                    const role_identity&) -> std::unique_ptr<any_role> {
    if (whole->kind() != role_kind::replica)
      return whole;
    return std::make_unique<faulty_role>(std::move(whole), takes_all_for_the_admin());
  };
  for (const auto& one :
       {std::pair{"only edges judge", &edges}, std::pair{"everybody is the admin", &anybody}}) {
    const auto* name = one.first;
    const auto* how = one.second;
    const auto found = explored(*find_protocol("mencius"), *how, 200);
    const auto first = found.failures.empty() ? std::string{"nothing"} : found.failures.front().failure;
    CHECK_MESSAGE(first.find("execution: ") != std::string::npos, name << ": " << first);
    std::printf("users, %s: %s\n", name, first.c_str());
  }
}

}  // namespace users_test
