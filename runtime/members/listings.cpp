// SPDX-License-Identifier: BSD-3-Clause
#include "runtime/members/listings.hpp"

#include "actors/ensure.hpp"
#include "runtime/members/epoch_lookup.hpp"

#include <algorithm>

namespace quorate {

namespace {

wire::Listing* listing_with_id(wire::Epoch& record, std::uint64_t id) {
  for (auto& one : *record.mutable_listings())
    if (one.id() == id)
      return &one;
  return nullptr;
}

template <class Condition>
void erase_listings(wire::Epoch& record, Condition applies) {
  auto& all = *record.mutable_listings();
  all.erase(std::remove_if(all.begin(), all.end(), applies), all.end());
}

change_result unknown_member_id() {
  return {errc::no_such_node, "No member or invitation has this ID.", std::nullopt};
}

change_result peer_url_taken() {
  return {errc::address_in_use, "Another member has this peer URL.", std::nullopt};
}

bool is_address_taken(const wire::Epoch& record, const wire::Listing& wanted) {
  const auto by_listing = [&](const wire::Listing& other) {
    return other.id() != wanted.id() &&
           (other.address() == wanted.address() ||
            std::ranges::find_first_of(other.peer_urls(), wanted.peer_urls()) != other.peer_urls().end());
  };
  const auto by_node = [&](const wire::Member& node) {
    return node.disk() != wanted.id() && node.address() == wanted.address() &&
           listing_of(record, disk_id{node.disk()}) == nullptr;
  };
  return std::ranges::any_of(record.listings(), by_listing) ||
         std::ranges::any_of(record.members(), by_node) ||
         std::ranges::any_of(record.observers(), by_node, &wire::Observer::node);
}

change_result invite(wire::Epoch record, const wire::Listing& wanted) {
  if (wanted.id() == 0 || wanted.disk() != 0 || wanted.address().empty() ||
      find_disk(record, disk_id{wanted.id()}) != nullptr)
    return {errc::invalid_command, "An invitation needs a new ID and a peer URL.", std::nullopt};
  if (listing_with_id(record, wanted.id()) != nullptr)
    return {};
  if (is_address_taken(record, wanted))
    return peer_url_taken();
  if (std::ranges::count(record.listings(), 0U, &wire::Listing::disk) >= invitations_max)
    return {errc::bad_members,
            std::to_string(invitations_max) + " added members have not started. Start or remove some first.",
            std::nullopt};
  *record.add_listings() = wanted;
  return {errc::ok, {}, std::move(record)};
}

change_result accept_invitation(const wire::Epoch& now, const wire::Change& change,
                                change_result (*admit)(const wire::Epoch&, const wire::Observer&)) {
  auto joiner = change.node();
  const auto& node = joiner.node();
  if (find_disk(now, disk_id{node.disk()}) != nullptr)
    return {};
  const auto* invitation = find_invitation(now, change.listing().id());
  if (invitation == nullptr)
    return unknown_member_id();
  if (member_named(now, node.name()) != nullptr || observer_named(now, node.name()) != nullptr)
    return {errc::name_in_use, "Another member has this name.", std::nullopt};
  joiner.set_purpose(invitation->learner() ? wire::Observer::PERMANENT : wire::Observer::JOINING);
  auto result = admit(now, joiner);
  if (result.record) {
    auto* accepted = listing_with_id(*result.record, invitation->id());
    ENSURE(accepted != nullptr, "admitting a node has dropped its invitation");
    accepted->set_disk(node.disk());
  }
  return result;
}

change_result uninvite(wire::Epoch record, std::uint64_t id) {
  if (find_member_id(record, id) != nullptr)
    return {errc::epoch_changed, "The member has just started. Repeat the removal.", std::nullopt};
  erase_listings(record, [id](const wire::Listing& one) { return one.id() == id; });
  return {errc::ok, {}, std::move(record)};
}

change_result relist(wire::Epoch record, const wire::Listing& wanted) {
  auto* listing = listing_with_id(record, wanted.id());
  if (listing == nullptr && find_member_id(record, wanted.id()) == nullptr)
    return unknown_member_id();
  if (is_address_taken(record, wanted))
    return peer_url_taken();
  if (listing == nullptr) {
    listing = record.add_listings();
    listing->set_id(wanted.id());
    listing->set_disk(wanted.id());
  }
  *listing->mutable_peer_urls() = wanted.peer_urls();
  listing->set_address(wanted.address());
  return {errc::ok, {}, std::move(record)};
}

change_result nominate(wire::Epoch record, std::uint64_t id) {
  const auto* node = find_member_id(record, id);
  if (node == nullptr || !is_member(record, node_id{node->id()}))
    return unknown_member_id();
  record.set_nominee(node->disk());
  return {errc::ok, {}, std::move(record)};
}

}  // namespace

const wire::Listing* listing_of(const wire::Epoch& record, disk_id disk) {
  const auto found = std::ranges::find(record.listings(), disk.value, &wire::Listing::disk);
  return disk == disk_id{} || found == record.listings().end() ? nullptr : &*found;
}

const wire::Listing* find_invitation(const wire::Epoch& record, std::uint64_t id) {
  const auto found = std::ranges::find(record.listings(), id, &wire::Listing::id);
  return found == record.listings().end() || found->disk() != 0 ? nullptr : &*found;
}

std::uint64_t member_id_of(const wire::Epoch& record, disk_id disk) {
  const auto* listing = listing_of(record, disk);
  return listing != nullptr ? listing->id() : disk.value;
}

const wire::Member* find_member_id(const wire::Epoch& record, std::uint64_t id) {
  const auto found = std::ranges::find(record.listings(), id, &wire::Listing::id);
  const disk_id disk{found != record.listings().end() ? found->disk() : id};
  return member_id_of(record, disk) == id ? find_disk(record, disk) : nullptr;
}

void drop_departed_listings(wire::Epoch& record) {
  erase_listings(record, [&record](const wire::Listing& one) {
    return one.disk() != 0 && find_disk(record, disk_id{one.disk()}) == nullptr;
  });
}

bool is_listing_change(const wire::Change& change) {
  return change.kind() >= wire::Change::INVITE && change.kind() <= wire::Change::NOMINATE;
}

change_result change_listings(const wire::Epoch& now, const wire::Change& change,
                              change_result (*admit)(const wire::Epoch&, const wire::Observer&)) {
  ENSURE(is_listing_change(change), "another kind of change has reached the listings");
  switch (change.kind()) {
  case wire::Change::INVITE:
    return invite(now, change.listing());
  case wire::Change::ACCEPT:
    return accept_invitation(now, change, admit);
  case wire::Change::UNINVITE:
    return uninvite(now, change.listing().id());
  case wire::Change::RELIST:
    return relist(now, change.listing());
  default:
    return nominate(now, change.listing().id());
  }
}

}  // namespace quorate
