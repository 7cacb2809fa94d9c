// SPDX-License-Identifier: BSD-3-Clause
// Does the protocol keep its promises? And what does the suite say of one that makes the usual mistakes?
#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "member.hpp"
#include "plug.hpp"
#include "type_ids.hpp"

#include "actors/shell/spawn_role.hpp"
#include "protocols/roles_of.hpp"
#include "tests/harness/suites/conformance.hpp"
#include "tests/harness/suites/replay.hpp"

#include <doctest/doctest.h>

#include <cstdlib>
#include <iostream>

using namespace quorate;
using namespace quorate::testing;

namespace {

/// A member that does something else where `Mistake` says so: it sees each message first, and each effect last.
template <class Mistake>
class wrong_member : public afternoon::member {
public:
  using member::member;
  void recover(const journal_view& saved) {
    if constexpr (!Mistake::forgets)
      member::recover(saved);
  }
  template <class M>
  void on(node_id from, const M& msg, out& o) {
    if (!Mistake::instead(from, msg, o))
      member::on(from, msg, o);
    for (auto& e : o.list())
      Mistake::change(e);
  }
  void on(timer_tag tag, out& o) { member::on(tag, o); }
};

struct no_mistake {
  static constexpr bool forgets = false;
  template <class M>
  static bool instead(node_id, const M&, afternoon::member::out&) {
    return false;
  }
  static void change(effect&) {}
};

struct forgets_its_promises : no_mistake {
  static constexpr bool forgets = true;
};
struct answers_before_it_has_saved : no_mistake {
  static void change(effect& e) {
    if (auto* send = std::get_if<send_effect>(&e))
      send->now = true;
  }
};
struct reads_without_asking : no_mistake {
  using no_mistake::instead;
  static bool instead(node_id from, const barrier& msg, afternoon::member::out& o) {
    o.send(from, reached{msg.id});
    return true;
  }
};
struct takes_back_what_has_left : no_mistake {
  using no_mistake::instead;
  static bool instead(node_id from, const withdraw_proposal& msg, afternoon::member::out& o) {
    o.send(from, proposal_withdrawn{msg.ids, msg.id});
    return true;
  }
};

struct delivers_when_the_disk_is_ready : no_mistake {
  static void change(effect& e) {
    if (auto* send = std::get_if<send_effect>(&e); send != nullptr && send->message.get<delivered>())
      send->now = false;
  }
};

conformance_options simulated(std::uint64_t seeds) {
  conformance_options how;
  how.members = {3};
  how.simulated_seeds = seeds;
  how.local_seeds = 0;
  return how;
}

/// Which check has something to say, first of all.
template <class Mistake>
std::string seen_by() {
  auto wrong = afternoon::plug();
  wrong.make_roles = &roles_of<wrong_member<Mistake>>;
  const auto failures = conformance(wrong, simulated(3'000));
  if (failures.empty())
    return {};
  // "simulator, 3 members, seed 7: barrier: n1 ..."
  const auto& first = failures.front();
  std::cout << first << "\n";
  const auto begin = first.find(": ") + 2;
  return first.substr(begin, first.find(": ", begin) - begin);
}

}  // namespace

// QUORATE_SEED=11 QUORATE_MEMBERS=3 QUORATE_TRACE=steps afternoon_test
TEST_CASE("one run again, with every step of every role") {
  if (const auto seen = replay_if_asked({}, afternoon::plug())) {
    CHECK(seen->ok);
    std::exit(seen->ok ? 0 : 1);
  }
}

TEST_CASE("the protocol conforms, in the simulator and as actors") {
  const auto wanted = run_options_of_environment();
  const std::uint64_t seeds = std::getenv("QUORATE_FULL") != nullptr ? 100 : 20;
  auto how = simulated(wanted.counted ? wanted.seeds : seeds);
  how.first = wanted.first;
  how.members = {1, 3, 5};
  how.local_seeds = how.simulated_seeds;
  how.tell = [](const std::string& line) { std::cout << line << "\n"; };
  for (const auto& failure : conformance(afternoon::plug(), how))
    FAIL_CHECK(failure);
}

TEST_CASE("the usual mistakes are found") {
  CHECK(seen_by<forgets_its_promises>() == "delivery");
  CHECK(seen_by<answers_before_it_has_saved>() == "delivery");
  CHECK(seen_by<reads_without_asking>() == "barrier");
  CHECK(seen_by<takes_back_what_has_left>() == "refusal");
  CHECK(seen_by<delivers_when_the_disk_is_ready>() == "delivery");
}
