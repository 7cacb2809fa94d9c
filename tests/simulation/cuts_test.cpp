// SPDX-License-Identifier: BSD-3-Clause
// Parts of the network fail, in one direction or between some only. Where a majority can be reached by somebody, work goes on;
// except that a protocol with a leader needs one whose log lacks nothing.
// Source: "Raft does not guarantee liveness in the face of network faults" (2020), and what etcd makes of it.
#include "tests/simulation/cuts.hpp"

#include "actors/sanitized.hpp"
#include "tests/tier.hpp"

#include <cstdio>
#include <string_view>

using namespace quorate;
using namespace quorate::testing;

namespace cuts_test {

namespace {

using namespace std::chrono_literals;

constexpr duration election_timeout_max = 300ms;
const std::uint64_t seeds = seeds_for_tier(3);

void cut_between(cut_links& links, std::uint32_t a, std::uint32_t b) {
  links.emplace_back(a, b);
  links.emplace_back(b, a);
}

/// All hear the last node, and it hears all; nobody else hears anybody.
cut_links bridge(std::uint32_t members) {
  cut_links out;
  for (std::uint32_t a = 1; a < members; ++a)
    for (std::uint32_t b = a + 1; b < members; ++b)
      cut_between(out, a, b);
  return out;
}

/// The first hears the second only, which hears all.
cut_links leader_on_a_thread(std::uint32_t members) {
  cut_links out;
  for (std::uint32_t n = 3; n <= members; ++n)
    cut_between(out, 1, n);
  return out;
}

cut_links mute_leader(std::uint32_t members) {
  cut_links out;
  for (std::uint32_t n = 2; n <= members; ++n)
    out.emplace_back(1, n);
  return out;
}

/// Each hears the one before it and the one after it.
cut_links ring(std::uint32_t members) {
  cut_links out;
  for (std::uint32_t a = 1; a <= members; ++a)
    for (std::uint32_t b = a + 2; b <= members; ++b)
      if (a != 1 || b != members)
        cut_between(out, a, b);
  return out;
}

/// Each is heard by the one after it only through the ways that are left: a circle of one-way links beside full ones.
cut_links one_way_circle(std::uint32_t members) {
  cut_links out;
  for (std::uint32_t n = 1; n <= members; ++n)
    out.emplace_back(n, n % members + 1);
  return out;
}

}  // namespace

TEST_CASE("wherever one node reaches a majority both ways, work goes on within five election timeouts" *
          doctest::skip(sanitized)) {
  struct {
    std::string_view name;
    cut_links (*links)(std::uint32_t);
    std::vector<std::uint32_t> members;
  } const cuts[] = {
      {"only the last node hears a majority", bridge, {3, 5}},
      {"the leader hears one node only, which hears all", leader_on_a_thread, {3, 5}},
      {"the leader hears nobody, and all hear it", deaf_leader, {3, 5}},
      {"nobody hears the leader, and it hears all", mute_leader, {3, 5}},
      {"each hears its neighbours", ring, {5}},
      {"each does not hear the one before it", one_way_circle, {5}},
  };
  for (const auto& p : all_protocols())
    for (const auto& cut : cuts)
      for (const auto members : cut.members) {
        if (!full_run() && (members != cut.members.front() || (members > 3 && p.name == "paxos")))
          continue;
        duration longest{};
        for (std::uint64_t seed = 1; seed <= seeds; ++seed)
          longest = std::max(longest, longest_silence(with_cut(members, cut.links(members), seed), p));
        std::printf("%s, %u members, %s: longest silence %lld ms\n", p.name.c_str(), members,
                    std::string{cut.name}.c_str(), static_cast<long long>(longest / 1ms));
        CHECK(longest <= 5 * election_timeout_max);
      }
}

TEST_CASE(
    "who alone hears a majority, and lacks what others have, cannot lead; without leaders work goes on" *
    doctest::skip(sanitized)) {
  constexpr std::uint32_t members = 5;
  for (const auto& p : all_protocols()) {
    duration longest{};
    for (std::uint64_t seed = 1; seed <= (p.leaderless ? seeds_for_tier(5) : 5); ++seed) {
      auto s = with_cut(members, bridge(members), seed);
      s.clients.think_max = 10ms;
      // While the last one misses something, the others go on; then it is their only link, and their leader has died.
      s.faults.insert(s.faults.begin(), {{cut_at - 700ms, 750ms, fault_kind::cut_off, {node_id{members}}, 0},
                                         {cut_at - 1ms, cut_lasts, fault_kind::crash, {node_id{1}}, 0}});
      longest = std::max(longest, longest_silence(s, p));
      if (longest > cut_lasts - 500ms && !full_run())
        break;
    }
    std::printf("%s, the only link lacks what others have: longest silence %lld ms\n", p.name.c_str(),
                static_cast<long long>(longest / 1ms));
    // What was committed it gets by sync, and then it can lead. What the dead leader has left unfinished with the others it
    // cannot get: in some of the seeds there is such an entry.
    if (p.leaderless)
      CHECK(longest < 1'500ms);
    else
      CHECK(longest > cut_lasts - 500ms);
  }
}

}  // namespace cuts_test
