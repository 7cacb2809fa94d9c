// SPDX-License-Identifier: BSD-3-Clause
#include "actors/prng.hpp"
#include "runtime/members/listings.hpp"

#include <doctest/doctest.h>

#include <set>

namespace quorate::testing::listings_test {

wire::Epoch one_member(std::uint32_t level) {
  auto record = founding_epoch({member{node_id{1}, "n1", disk_id{11}}}, "paxos", {});
  record.set_level(level);
  return record;
}

wire::Change random_change(prng& random) {
  using change = wire::Change;
  constexpr change::Kind kinds[] = {change::INVITE, change::ACCEPT,   change::ACCEPT, change::UNINVITE,
                                    change::RELIST, change::NOMINATE, change::DISMISS};
  change out;
  out.set_kind(kinds[random.below(std::size(kinds))]);
  auto& listing = *out.mutable_listing();
  listing.set_id(random.between(11, 15));
  listing.set_address("host:" + std::to_string(random.below(5)));
  listing.add_peer_urls("http://" + listing.address());
  listing.set_learner(random.chance(50));
  auto& node = *out.mutable_node()->mutable_node();
  node.set_name("n" + std::to_string(random.below(5)));
  node.set_disk(random.between(100, 106));
  if (out.kind() == change::DISMISS)
    node.set_id(static_cast<std::uint32_t>(random.between(1, 8)));
  return out;
}

std::string violation_in(const wire::Epoch& record) {
  if (members_of(record) != members_of(one_member(6)) || (record.nominee() != 0 && record.nominee() != 11))
    return "the voters have changed";
  for (const auto& node : observers_of(record)) {
    const auto* found = find_member_id(record, member_id_of(record, node.disk));
    if (listing_of(record, node.disk) == nullptr || found == nullptr || found->name() != node.name)
      return "a node has no invitation of its own";
  }
  std::set<std::string> addresses;
  for (const auto& listing : record.listings())
    if (!addresses.insert(listing.address()).second ||
        (listing.disk() != 0 && find_disk(record, disk_id{listing.disk()}) == nullptr))
      return "a listing is a duplicate or stale";
  return {};
}

/// Executes changes in any order, each twice. `mutate` changes the record before each.
std::string explore(void (*mutate)(wire::Epoch&, const wire::Change&)) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    prng random{seed};
    auto record = one_member(6);
    for (int step = 0; step < 100; ++step) {
      const auto change = random_change(random);
      auto seen = record;
      mutate(seen, change);
      record = execute_change(seen, change.SerializeAsString(), {}).record.value_or(record);
      if (auto violation = violation_in(record); !violation.empty())
        return violation;
      if (execute_change(record, change.SerializeAsString(), {})
              .record.value_or(record)
              .SerializeAsString() != record.SerializeAsString())
        return "a repeated change has an effect";
    }
  }
  return {};
}

TEST_CASE("listings: in any order of changes, an invitation admits one disk and the voters stay") {
  CHECK(explore([](wire::Epoch&, const wire::Change&) {}) == "");
}

TEST_CASE("listings: the check catches a mutant that accepts an invitation twice") {
  CHECK(explore([](wire::Epoch& record, const wire::Change& change) {
          for (auto& listing : *record.mutable_listings())
            if (change.kind() == wire::Change::ACCEPT && listing.id() == change.listing().id() &&
                listing.id() != 11)
              listing.clear_disk();
        }) == "a node has no invitation of its own");
}

TEST_CASE("listings: below level 6 they change nothing, as in the last release") {
  prng random{1};
  for (int step = 0; step < 100; ++step)
    CHECK_FALSE(
        execute_change(one_member(5), random_change(random).SerializeAsString(), {}).record.has_value());
}

}  // namespace quorate::testing::listings_test
